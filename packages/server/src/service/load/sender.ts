/**
 * One caller on one connection: weighs its operations, and takes samples of them.
 *
 * Each operation is one unit of work. Rows and bytes add to that. Large operations always count, and so
 * do the first small ones of each period, which keeps the figures of quiet callers exact. Of the others, one in n counts
 * n times. An operation that is left out allocates nothing.
 *
 * It also tells the gate what the recent requests have cost, because the rows of a read are known only afterwards.
 */
import type { Caller } from '../../rights/caller.js';
import type { KeyValue } from '../kv-service.js';
import type { Counts } from './counters.js';
import { type Keys, oneKey } from './prefixes.js';

/** Work is in bytes, so that it is an integer. */
const OPERATION_WORK = 4_096;
const ROW_WORK = OPERATION_WORK / 16;
const REFUSAL_WORK = OPERATION_WORK / 4;
/** Without the operation itself. */
const LARGE_WORK = 4 * OPERATION_WORK;
/** n rises by 1 after every 2^this operations of a period. */
const STEP_BITS = 6;
const ONE_IN_MAX = 128;
/** The mean cost covers about this many requests. */
const RECENT_REQUESTS = 128;
/** One large read must not make the next requests wait for long. */
const COST_MAX = 64;

/** `more`: further rows or bytes of a read that is counted already. `refused`: such a write has found no room. */
export type Kind = 'read' | 'write' | 'more' | 'refused';

export interface SenderOwner {
  /** The number of the present one. */
  readonly period: number;
  isOneIn(n: number): boolean;
  add(caller: string, keyspace: string, keys: Keys | undefined, counts: Counts, factor: number): void;
}

export class Sender {
  readonly caller: Caller;
  readonly areRightsOn: boolean;
  /** It has granted or renewed one. */
  hasLeases = false;
  readonly #name: string;
  readonly #owner: SenderOwner;
  #period = 0;
  #operations = 0;
  /** Of the last sample with keys. */
  #keyspace = '';
  #text: string | undefined = undefined;
  #isKeyRepeated = false;
  #recentRequests = 0;
  #recentWork = 0;

  constructor(owner: SenderOwner, name: string, caller: Caller, areRightsOn: boolean) {
    this.#owner = owner;
    this.#name = name;
    this.caller = caller;
    this.areRightsOn = areRightsOn;
  }

  /** The expected cost of this number of requests, in operations. */
  costOf(requests: number): number {
    if (this.#recentRequests === 0) return requests;
    return Math.round((requests * this.#recentWork) / (this.#recentRequests * OPERATION_WORK));
  }

  /** @param operations what it costs without its rows and bytes */
  noteRequest(operations: number): void {
    if (this.#recentRequests === RECENT_REQUESTS) {
      this.#recentRequests >>= 1;
      this.#recentWork >>= 1;
    }
    this.#recentRequests += 1;
    this.#recentWork += operations * OPERATION_WORK;
  }

  noteWork(work: number): void {
    this.#recentWork = Math.min(this.#recentWork + work, this.#recentRequests * COST_MAX * OPERATION_WORK);
  }

  /** How many times an operation of this size counts; mostly 0. */
  sample(rows: number, bytes: number): number {
    this.noteWork(rows * ROW_WORK + bytes);
    return this.factorOf(rows, bytes);
  }

  /** The same for what is not the work of a request. */
  factorOf(rows: number, bytes: number): number {
    if (rows * ROW_WORK + bytes >= LARGE_WORK) return 1;
    if (this.#period !== this.#owner.period) this.#operations = 0;
    this.#period = this.#owner.period;
    const n = Math.min(1 + (this.#operations >> STEP_BITS), ONE_IN_MAX);
    this.#operations += 1;
    return this.#owner.isOneIn(n) ? n : 0;
  }

  /** @param factor from `sample`, if that was asked before */
  count(
    kind: Kind,
    keyspace: string,
    keys: Keys | Uint8Array | undefined,
    rows: number,
    bytes: number,
    factor = this.sample(rows, bytes),
  ): void {
    if (factor === 0) return;
    const named = keys instanceof Uint8Array ? oneKey(keys) : keys;
    const isNew = kind === 'read' || kind === 'write';
    const work = (isNew ? OPERATION_WORK : 0) + rows * ROW_WORK + bytes;
    const refused = kind === 'refused' ? 1 : 0;
    const counts = { reads: kind === 'read' ? 1 : 0, writes: kind === 'write' ? 1 : 0, bytes, refused, work };
    this.#owner.add(this.#name, keyspace, named, counts, factor);
    if (named === undefined || !isNew) return;
    this.#isKeyRepeated = named.isOne && named.text === this.#text;
    this.#keyspace = keyspace;
    this.#text = named.text;
  }

  /** A get calls it where it has its result, because waiting for that would cost a promise. */
  countValue(keyspace: string, found: KeyValue | undefined): void {
    if (found !== undefined) this.count('more', keyspace, found.key, 0, found.value.length);
  }

  /**
   * The gate refuses calls without reading them. They count for the prefix of the last sample, and for its key if the
   * sample before had the same.
   */
  countRefused(operations: number, by: 'gate' | 'rights'): void {
    const work = operations * REFUSAL_WORK;
    const factor = this.factorOf(0, work);
    if (factor === 0) return;
    const text = by === 'gate' ? this.#text : undefined;
    const keys = text === undefined ? undefined : { text, isOne: this.#isKeyRepeated };
    this.#owner.add(
      this.#name,
      this.#keyspace,
      keys,
      { reads: 0, writes: 0, bytes: 0, refused: operations, work },
      factor,
    );
  }
}
