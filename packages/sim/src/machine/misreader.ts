/**
 * A machine with faulty memory or code: it executes one put of the default keyspace with another value than in the log.
 * It does so again each time it applies that entry, as a bug would, so a restart does not repair it.
 */
import { misreadPut } from '@kvorum/server/internal/testing/misread.js';
import { DEFAULT_SHARD } from '@kvorum/server/internal/registry/placement.js';

export class Misreader {
  #state: { readonly mask: number; index: number | undefined } | undefined;
  readonly #onMisread: (index: number) => void;

  /** @param onMisread called with the entry's index when it is first executed wrongly */
  constructor(onMisread: (index: number) => void) {
    this.#onMisread = onMisread;
  }

  /** The next put will be wrong, or one already was. */
  get isArmed(): boolean {
    return this.#state !== undefined;
  }

  /** Whether an entry has been applied incorrectly. */
  get hasMisread(): boolean {
    return this.#state?.index !== undefined;
  }

  /** Arms the fault; `mask` selects the bits to flip. */
  arm(mask: number): void {
    this.#state ??= { mask, index: undefined };
  }

  /** Call when the machine becomes a new node, with new state. Returns a function that brings the fault back. */
  disarm(): () => void {
    const state = this.#state;
    this.#state = undefined;
    return () => {
      this.#state = state ?? this.#state;
    };
  }

  /** What the machine reads instead of the entry. */
  readonly read = (shard: number, entry: Uint8Array, index: number): Uint8Array => {
    const state = this.#state;
    if (state === undefined || shard !== DEFAULT_SHARD) return entry;
    if (state.index !== undefined && state.index !== index) return entry;
    const misread = misreadPut(entry, state.mask);
    if (misread === undefined) return entry;
    if (state.index === undefined) {
      state.index = index;
      this.#onMisread(index);
    }
    return misread;
  };
}
