/** One session in memory. While it is idle, its outcomes are packed: a thousand then take some hundred bytes. */
import { assert } from '../base/assert.js';
import type { WriteOutcome } from './outcome.js';
import { decodeSession, encodeSession, OUTCOME_BYTES, type SessionState } from './session-codec.js';

const RUN_MAX = 255;

export class Session implements SessionState {
  readonly id: number;
  readonly place: number;
  owner: number;
  firstUnacknowledged: number;
  usedAtMs: number;
  #outcomes: Map<number, WriteOutcome> | Uint8Array;
  #rowBytes = 0;

  constructor(state: SessionState & { readonly place: number }) {
    this.id = state.id;
    this.place = state.place;
    this.owner = state.owner;
    this.firstUnacknowledged = state.firstUnacknowledged;
    this.usedAtMs = state.usedAtMs;
    this.#outcomes = state.outcomes;
  }

  /** Unpacks them. */
  get outcomes(): Map<number, WriteOutcome> {
    if (this.#outcomes instanceof Map) return this.#outcomes;
    const state = decodeSession(unpackRow(this.#outcomes, this.#rowBytes));
    assert(state !== undefined, 'a packed session is valid');
    this.#outcomes = state.outcomes;
    return state.outcomes;
  }

  /** Returns the packed size. */
  pack(): number {
    const row = encodeSession(this);
    this.#rowBytes = row.length;
    this.#outcomes = packRow(row);
    return this.#outcomes.length;
  }
}

/** Sequences and revisions mostly rise evenly, so the two outcomes before a byte predict it. */
function predicted(row: Uint8Array, at: number): number {
  if (at < 2 * OUTCOME_BYTES) return 0;
  return (2 * (row[at - OUTCOME_BYTES] ?? 0) - (row[at - 2 * OUTCOME_BYTES] ?? 0)) & 0xff;
}

/** Pairs of bytes: how many bytes are as predicted, and the one after them. */
function packRow(row: Uint8Array): Uint8Array {
  const pairs: number[] = [];
  for (let at = 0, run = 0; at < row.length; at += 1) {
    if (run < RUN_MAX && at < row.length - 1 && row[at] === predicted(row, at)) run += 1;
    else {
      pairs.push(run, row[at] ?? 0);
      run = 0;
    }
  }
  return Uint8Array.from(pairs);
}

function unpackRow(pairs: Uint8Array, rowBytes: number): Uint8Array {
  const row = new Uint8Array(rowBytes);
  for (let pair = 0, at = 0; pair < pairs.length; pair += 2, at += 1) {
    for (const end = at + (pairs[pair] ?? 0); at < end; at += 1) row[at] = predicted(row, at);
    row[at] = pairs[pair + 1] ?? 0;
  }
  return row;
}
