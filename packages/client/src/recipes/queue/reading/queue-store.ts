/**
 * The small part of the client's interface that listing jobs and retrying dead letters need. The dashboard implements
 * it over HTTP, and so can use the same code in a browser. Types only.
 */
import type { ClientClock } from '../../../base/deps.js';
import type { CallOptions } from '../../../kv/call-options.js';
import type { KeyList } from '../../../kv/key-list.js';
import type { ListOptions } from '../../../kv/list.js';
import type { Keys } from '../../keys.js';

type Range = Pick<ListOptions, 'prefix' | 'start' | 'end' | 'revision' | keyof CallOptions>;

export interface QueueStore {
  readonly kv: Pick<Keys, 'get' | 'getMany'> & {
    list(options: Range & Pick<ListOptions, 'limit' | 'keysOnly' | 'lifetimes'>): Pick<KeyList, 'toArray' | 'revision'>;
    count(options: Range): Promise<number>;
    txn(): {
      if(key: string, target: 'version' | 'modRevision', operator: '=' | '>', operand: number): unknown;
      set(key: string, value: string): unknown;
      delete(key: string): unknown;
      commit(options: CallOptions): Promise<{ readonly succeeded: boolean }>;
    };
  };
  /** Counts keys, but leaves out the keys with a further slash. */
  readonly countShallow: (options: { readonly prefix: string; readonly revision: number }) => Promise<number>;
  readonly clock: Pick<ClientClock, 'nowMs' | 'wallMs'>;
}
