/** One call that waits for a lock or a leadership. */
import { Deferred } from '../base/deferred.js';
import { Ending } from '../base/ending.js';
import type { Lease } from '../kv/leases.js';
import type { Registration } from './ownership-keys.js';

/** How the wait of a candidate ends. */
export type Outcome =
  | { readonly kind: 'owner'; readonly key: string; readonly token: number; readonly lease: Lease }
  /** Its turn has come in a semaphore, but it shares its lease. */
  | { readonly kind: 'admitted' }
  /** Its time is over, and a server has shown that another candidate is before it. */
  | { readonly kind: 'refused' }
  /** It has lost its place, and may queue again. */
  | { readonly kind: 'lost' }
  | { readonly kind: 'failed'; readonly error: unknown };

/** One call of `lock` or `elect`. */
export class Candidate {
  readonly value: string;
  /** The key that it takes over from an admitted candidate, instead of writing a new one. */
  readonly inherited: Registration | undefined;
  readonly outcome = new Deferred<Outcome>();
  readonly ownership = new Ending();
  /** Undefined until its key is written. */
  registration: Registration | undefined = undefined;
  /** Set when it leaves. Settles when its key is gone. */
  removal: Deferred<void> | undefined = undefined;

  constructor(value: string, inherited?: Registration) {
    this.value = value;
    this.inherited = inherited;
  }
}
