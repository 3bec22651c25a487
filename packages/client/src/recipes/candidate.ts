/** One call that waits for a lock or a leadership. */
import { Deferred } from '../base/deferred.js';
import { Ending } from '../base/ending.js';
import type { Lease } from '../kv/leases.js';
import type { Registration } from './ownership-keys.js';

/** How the wait of a candidate ends. */
export type Outcome =
  | { readonly kind: 'owner'; readonly key: string; readonly token: number; readonly lease: Lease }
  /** The candidate's turn has come in a semaphore, but the candidate still shares its lease. */
  | { readonly kind: 'admitted' }
  /** The candidate's time is over, and a server has shown that another candidate is before it. */
  | { readonly kind: 'refused' }
  /** The candidate has lost its place, and may queue again. */
  | { readonly kind: 'lost' }
  | { readonly kind: 'failed'; readonly error: unknown };

/** One call of `lock` or `elect`. */
export class Candidate {
  readonly value: string;
  /** The key that this candidate takes over from an admitted candidate, instead of writing a new key. */
  readonly inherited: Registration | undefined;
  readonly outcome = new Deferred<Outcome>();
  readonly ownership = new Ending();
  /** Undefined until the candidate's key is written. */
  registration: Registration | undefined = undefined;
  /** This is set when the candidate leaves, and settles when the candidate's key is gone. */
  removal: Deferred<void> | undefined = undefined;

  constructor(value: string, inherited?: Registration) {
    this.value = value;
    this.inherited = inherited;
  }
}
