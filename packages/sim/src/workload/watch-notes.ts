/** What a watching client received, for the checker, and where it continues. */

/** A change, as a watch reported it. */
export interface SeenEvent {
  readonly revision: number;
  readonly key: string;
  /** Undefined for a delete. */
  readonly value: string | undefined;
  /** The key was deleted because its time, or that of its lease, was over. */
  readonly isExpired: boolean;
}

/** Everything that one watching client received, in order. */
export interface WatchRecord {
  readonly prefix: string;
  /** The first requested revision. */
  readonly fromRevision: number;
  readonly steps: readonly WatchStep[];
}

export type WatchStep =
  /** A batch: everything up to `revision` was delivered. */
  | {
      readonly kind: 'batch';
      readonly revision: number;
      readonly events: readonly SeenEvent[];
      readonly receivedMs: number;
    }
  /** The client was told that it missed everything below this revision. */
  | { readonly kind: 'missed'; readonly compactRevision: number };

export class WatchNotes {
  readonly #prefix: string;
  readonly #log: (what: string) => void;
  readonly #steps: WatchStep[] = [];
  #fromRevision: number | undefined;
  #next = 0;

  constructor(prefix: string, log: (what: string) => void) {
    this.#prefix = prefix;
    this.#log = log;
  }

  get hasBegun(): boolean {
    return this.#fromRevision !== undefined;
  }

  /** The next revision to request; 0 before the first watch. */
  get next(): number {
    return this.#next;
  }

  get record(): WatchRecord {
    return { prefix: this.#prefix, fromRevision: this.#fromRevision ?? Number.POSITIVE_INFINITY, steps: this.#steps };
  }

  /** The first watch reports where it starts. */
  begin(fromRevision: number): void {
    this.#fromRevision = fromRevision;
    this.#next = fromRevision;
  }

  received(revision: number, events: readonly SeenEvent[], receivedMs: number): void {
    this.#steps.push({ kind: 'batch', revision, events, receivedMs });
    this.#next = Math.max(this.#next, revision + 1);
    this.#log(`told ${revision} ${events.map((event) => event.revision).join(',')}`);
  }

  missed(compactRevision: number): void {
    this.#steps.push({ kind: 'missed', compactRevision });
    this.#next = Math.max(this.#next, compactRevision);
  }
}
