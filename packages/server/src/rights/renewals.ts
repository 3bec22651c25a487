/**
 * Keeps the tokens of etcd's Authenticate valid while they are used. A use moves the token's end, at most once an hour,
 * in the row `renewals/USER_ID/SIGNED_END`. So a token that is only used in its first hour costs no write.
 *
 * These rows are no change of the rights: they leave the head alone, so no stream is checked again. No request waits
 * for them, and backups do not have them.
 */
import { CorruptError } from '@kvorum/core/kv/errors.js';
import type { KeyRange } from '@kvorum/core/kv/read-types.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import type { Operation } from '@kvorum/core/kv/transaction.js';
import { encodeTransaction } from '@kvorum/core/kv/transaction-codec.js';
import { prefixEnd } from '@kvorum/protocol';
import type { Clock, Log } from '../env/env.js';
import { RegistryShard } from '../registry/registry-shard.js';
import type { ShardAccess } from '../shard/shard-requests.js';
import { rowKey } from './rows.js';
import { type RenewableToken, SIGN_IN_MS } from './tokens.js';

const RENEW_EVERY_MS = 3_600_000;
/** Includes the hour in which uses are not recorded, so that no token ends early. */
export const RENEWED_MS = SIGN_IN_MS + RENEW_EVERY_MS;
export const RENEWED_TOKENS_MAX = 100_000;
export const RENEWED_PER_USER_MAX = 20_000;
/** A connection reports its token this often. */
export const USE_REPORT_MS = 10_000;
/** Each write looks at this many rows, and deletes those that have ended. */
const SWEPT_ROWS = 16;
const WRITES_MAX = 256;
const ALL_ROWS = rangeOf('renewals/');

export interface RenewalDeps {
  readonly clock: Clock;
  readonly log: Log;
  /** The system shard. */
  readonly shard: ShardAccess;
  readonly timeoutMs: number;
  readonly fail: (error: unknown) => void;
}

export class Renewals {
  readonly #deps: RenewalDeps;
  readonly #rows: RegistryShard;
  readonly #writing = new Set<string>();
  #sweepFrom = ALL_ROWS.start;
  #warnedMs = Number.NEGATIVE_INFINITY;

  constructor(deps: RenewalDeps) {
    this.#deps = deps;
    this.#rows = new RegistryShard(deps.shard);
  }

  /** By the wall clock. Undefined if the replica cannot be read now. */
  endOf(token: RenewableToken): number | undefined {
    return this.#read((machine) => Math.max(token.signedEndMs, endIn(machine.get(rowKey(keyOf(token)))?.value)));
  }

  /** For a token with a valid signature. If the write fails or finds no room, a later use repeats it. */
  noteUse(token: RenewableToken): void {
    const wallMs = Math.floor(this.#deps.clock.wallMs());
    const key = keyOf(token);
    const leftMs = (this.endOf(token) ?? 0) - wallMs;
    if (leftMs <= 0 || leftMs > SIGN_IN_MS || this.#writing.has(key) || this.#writing.size >= WRITES_MAX) return;
    const value = new TextEncoder().encode(String(wallMs + RENEWED_MS));
    const put: Operation = { kind: 'put', key: rowKey(key), value, lease: 0n, ttlMs: undefined };
    const success = this.#read((machine) => [
      ...this.#sweep(machine, wallMs),
      ...(this.#hasRoom(machine, token) ? [put] : []),
    ]);
    if (success !== undefined && success.length > 0) this.#write(key, success).catch(this.#deps.fail);
  }

  async #write(key: string, success: readonly Operation[]): Promise<void> {
    const { timeoutMs } = this.#deps;
    this.#writing.add(key);
    await this.#rows.put(encodeTransaction({ compares: [], success, failure: [] }), timeoutMs);
    this.#writing.delete(key);
    await this.#rows.compact(timeoutMs);
  }

  /** A row stays an hour beyond its end, because other clocks may be behind this one. */
  #sweep(machine: StateMachine, wallMs: number): readonly Operation[] {
    // An old copy may lack renewals.
    if ((this.#deps.shard.stalenessMs() ?? RENEW_EVERY_MS) >= RENEW_EVERY_MS) return [];
    const { rows, nextKey } = machine.range({ ...ALL_ROWS, start: this.#sweepFrom }, { rowsMax: SWEPT_ROWS });
    this.#sweepFrom = nextKey?.slice() ?? ALL_ROWS.start;
    return rows
      .filter(({ value }) => endIn(value) + RENEW_EVERY_MS < wallMs)
      .map(({ key }) => ({ kind: 'delete', key: key.slice(), rangeEnd: undefined }));
  }

  #hasRoom(machine: StateMachine, token: RenewableToken): boolean {
    const { clock, log } = this.#deps;
    if (machine.get(rowKey(keyOf(token))) !== undefined) return true;
    const [all, ofUser] = [machine.count(ALL_ROWS).count, machine.count(rangeOf(`renewals/${token.userId}/`)).count];
    if (all < RENEWED_TOKENS_MAX && ofUser < RENEWED_PER_USER_MAX) return true;
    if (clock.nowMs() - this.#warnedMs >= RENEW_EVERY_MS) {
      this.#warnedMs = clock.nowMs();
      const message =
        "too many tokens from etcd's API are in use, so further ones expire although they are used; let clients share tokens, or sign in again";
      log.warn(message, { all, ofUser });
    }
    return false;
  }

  #read<Result>(read: (machine: StateMachine) => Result): Result | undefined {
    const { shard } = this.#deps;
    const machine = shard.machine();
    try {
      return typeof machine === 'string' ? undefined : read(machine);
    } catch (error) {
      if (!(error instanceof CorruptError)) throw error;
      shard.foundCorrupt(error);
      return undefined;
    }
  }
}

function keyOf({ userId, signedEndMs }: RenewableToken): string {
  return `renewals/${userId}/${signedEndMs}`;
}

function endIn(row: Uint8Array | undefined): number {
  return row === undefined ? 0 : Number(new TextDecoder().decode(row)) || 0;
}

function rangeOf(prefix: string): KeyRange {
  return { start: rowKey(prefix), end: prefixEnd(rowKey(prefix)) };
}
