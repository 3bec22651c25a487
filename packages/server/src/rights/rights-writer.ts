/**
 * Commits changes of the rights. Each is one transaction that holds only if the head row is still the one that the
 * change was planned on, so changes through different nodes never overlap, and a late copy of one does nothing. It also
 * writes a receipt, from which its node learns the result if the answer is lost.
 */
import { assert } from '@kvorum/core/base/assert.js';
import { compareBytes } from '@kvorum/core/base/bytes.js';
import type { Operation } from '@kvorum/core/kv/transaction.js';
import { encodeTransaction } from '@kvorum/core/kv/transaction-codec.js';
import { KvorumError, prefixEnd } from '@kvorum/protocol';
import type { Clock, Random } from '../env/env.js';
import { randomId } from '../env/random-ids.js';
import { RegistryShard } from '../registry/registry-shard.js';
import { failureCauses, uncertainFailures } from '../registry/registry-store.js';
import { encodeRow } from '../registry/row-codec.js';
import type { FailureReason } from '../shard/outcome.js';
import type { ShardAccess } from '../shard/shard-requests.js';
import type { Writes } from './changes.js';
import type { LocalRights } from './local-rights.js';
import type { Rights } from './rights.js';
import { HEAD_KEY, headPut, type RowPut, rowKey, SIGNING_KEY_BYTES } from './rows.js';

/** Changes that wait at one node. */
export const RIGHTS_CHANGES_MAX = 1_024;
/** Of a backup, in one transaction. */
const LOADED_ROWS_MAX = 200;

export interface RightsWriterDeps {
  readonly clock: Clock;
  readonly random: Random;
  readonly shard: ShardAccess;
  readonly nodeId: number;
  /** How long a change waits while no change succeeds. */
  readonly timeoutMs: number;
}

export class RightsWriter {
  readonly #deps: RightsWriterDeps;
  readonly #local: LocalRights;
  readonly #rows: RegistryShard;
  /** One change at a time, so that none overwrites a receipt that is still needed. Never rejects. */
  #queue: Promise<unknown> = Promise.resolve();
  #waiting = 0;
  /** When a transaction last got an answer. If it lost against another, the cluster still made progress. */
  #answeredMs = Number.NEGATIVE_INFINITY;

  constructor(deps: RightsWriterDeps, local: LocalRights) {
    this.#deps = deps;
    this.#local = local;
    this.#rows = new RegistryShard(deps.shard);
  }

  /** Includes every change that was committed before the call. */
  async read(timeoutMs = this.#deps.timeoutMs, mayHaveHappened = false): Promise<Rights> {
    const failure = timeoutMs > 0 ? await this.#rows.barrier(timeoutMs) : 'timeout';
    const rights = this.#local.applied;
    const found = failure ?? this.#deps.shard.machine();
    if (typeof found === 'string') throw new Unavailable(found, mayHaveHappened);
    return rights;
  }

  /** Writes what `plan` returns for the newest rights. Resolves with false if that is nothing. */
  commit(plan: (rights: Rights) => Writes | undefined): Promise<boolean> {
    if (this.#waiting >= RIGHTS_CHANGES_MAX) {
      const message = `${RIGHTS_CHANGES_MAX} changes of users and rights are waiting at this node; try again in a moment`;
      return Promise.reject(new KvorumError('TOO_MANY_REQUESTS', message, { mayHaveHappened: false }));
    }
    const calledMs = this.#deps.clock.nowMs();
    this.#waiting += 1;
    const done = this.#queue
      .then(() => this.#commit(plan, calledMs))
      .finally(() => {
        this.#waiting -= 1;
      });
    this.#queue = Promise.allSettled([done]);
    return done;
  }

  /** Writes the rows of a backup, unless the cluster has rights. They count when the head follows them. */
  async load(rows: readonly RowPut[], isEnabled: boolean): Promise<boolean> {
    for (let at = 0; at < rows.length; at += LOADED_ROWS_MAX) {
      if (!(await this.#transact(0, { puts: rows.slice(at, at + LOADED_ROWS_MAX) }, this.#deps.timeoutMs)))
        return false;
    }
    return this.commit(({ revision }) => (revision === 0 ? { isEnabled } : undefined));
  }

  async #commit(plan: (rights: Rights) => Writes | undefined, calledMs: number): Promise<boolean> {
    const { clock, random, nodeId, timeoutMs } = this.#deps;
    const leftMs = (): number => Math.max(calledMs, this.#answeredMs) + timeoutMs - clock.nowMs();
    const receipt: RowPut = [`receipts/${nodeId}`, { id: randomId(random.float()) }];
    for (let isUnsure = false; ;) {
      const rights = await this.read(leftMs(), isUnsure);
      if (isUnsure && this.#has(receipt)) return true;
      const writes = plan(rights);
      if (writes === undefined) return false;
      const head = headPut(writes.isEnabled ?? rights.isEnabled, rights.signingKey ?? random.bytes(SIGNING_KEY_BYTES));
      const puts = [...(writes.puts ?? []), head, receipt];
      try {
        if (!(await this.#transact(rights.revision, { ...writes, puts }, Math.max(1, leftMs())))) continue;
      } catch (error) {
        if (!(error instanceof Unavailable)) throw error;
        if (!uncertainFailures.has(error.reason)) throw isUnsure ? new Unavailable(error.reason, true) : error;
        isUnsure = true;
        continue;
      }
      await this.#rows.compact(timeoutMs);
      return true;
    }
  }

  /** False if the head is not at `revision`. */
  async #transact(revision: number, { puts = [], deletes = [] }: Writes, timeoutMs: number): Promise<boolean> {
    const success: Operation[] = [
      ...puts.map(
        ([key, row]): Operation => ({
          kind: 'put',
          key: rowKey(key),
          value: encodeRow(row),
          lease: 0n,
          ttlMs: undefined,
        }),
      ),
      ...deletes.map((key): Operation => {
        return { kind: 'delete', key: rowKey(key), rangeEnd: key.endsWith('/') ? prefixEnd(rowKey(key)) : undefined };
      }),
    ];
    const head = { key: rowKey(HEAD_KEY), rangeEnd: undefined, target: 'modRevision', result: 'equal' } as const;
    const command = encodeTransaction({ compares: [{ ...head, operand: revision }], success, failure: [] });
    const result = await this.#rows.put(command, timeoutMs);
    if (result.kind === 'failure') throw new Unavailable(result.reason, result.mayHaveHappened);
    assert(result.outcome.kind === 'transaction', 'a change of the rights was not run');
    this.#answeredMs = this.#deps.clock.nowMs();
    return result.outcome.succeeded;
  }

  #has([key, row]: RowPut): boolean {
    const machine = this.#deps.shard.machine();
    if (typeof machine === 'string') throw new Unavailable(machine, true);
    const found = machine.get(rowKey(key));
    return found !== undefined && compareBytes(found.value, encodeRow(row)) === 0;
  }
}

class Unavailable extends KvorumError {
  readonly reason: FailureReason;

  constructor(reason: FailureReason, mayHaveHappened: boolean) {
    const message = `users and rights are not available at the moment, because ${failureCauses[reason]}; to see the reason: kvorum health`;
    super('UNAVAILABLE', message, { mayHaveHappened });
    this.reason = reason;
  }
}
