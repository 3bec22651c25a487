/**
 * Executes the `claim` step, after all other steps of its transaction. Workers that list jobs and then mark them all
 * want the same first jobs, and all but one fail. A claim chooses and marks in one entry of the log, so none competes.
 *
 * A worker with the token `T` claims the job `a`. Below its queue's prefix, the last three rows are written in order:
 *
 * | key | field of the claim | before | after |
 * |---|---|---|---|
 * | `jobs/a` | `prefix` | the job | the same |
 * | `marks/a` | `marks` | missing | `T`, with the worker's lease |
 * | `tries/a` | `tries` | missing, or version n | empty; version 1, or n + 1 |
 * | `active/T` | `namesKey` | missing | `a`, with the worker's lease |
 *
 * If the worker dies, its lease ends and deletes the mark, so the job can be claimed again. `tries/a` stays, and counts.
 *
 * Invariant: a key is never chosen while it has a mark, and all replicas choose the same keys. So the choice depends
 * only on the replicated state, never on a replica's cache or on where its work pauses.
 */
import { copyBytes, EMPTY_BYTES } from '../../base/bytes.js';
import type { Execution } from '../execution.js';
import { WORKERS_RESERVE_LEVEL } from '../feature-level.js';
import type { OverQuotaOutcome } from '../outcome.js';
import { type Growth, NO_GROWTH } from '../quota.js';
import { RECORD_HEADER_BYTES } from '../record.js';
import { CLAIM_BYTES_MAX, type ClaimOperation, movedKey, SLASH, successorOf } from './claim.js';
import { type Unclaimed, UnclaimedSearch } from './unclaimed.js';

export interface ClaimEffect {
  readonly keys: number;
  readonly records: number;
  /** No other key lies between the first and the last. */
  readonly areNeighbours: boolean;
  /** Set if the quota had no room for the next key. */
  readonly overQuota: OverQuotaOutcome | undefined;
}

/** Pauses like a range delete. @param firstSub the number of records that the transaction has written */
export function* runClaim(execution: Execution, claim: ClaimOperation, firstSub: number): Generator<void, ClaimEffect> {
  const { state, writer } = execution;
  const { chosen, triesKeys, overQuota } = yield* choose(execution, claim);
  const [first, last] = [chosen[0], chosen.at(-1)];
  if (first === undefined || last === undefined) return { keys: 0, records: 0, areNeighbours: true, overQuota };
  let records = 0;
  const put = (key: Uint8Array, value: Uint8Array, leaseLow = 0, leaseHigh = 0): void => {
    writer.source.setKey(key, 0, key.length);
    writer.source.setValue(value, 0, value.length);
    writer.source.setLease(leaseLow, leaseHigh);
    writer.put(state.index.locate(key), state.currentRevision + 1, firstSub + records, 0);
    execution.countCopy(RECORD_HEADER_BYTES + key.length + value.length);
    records += 1;
  };
  const [low, high] = [Number(claim.lease & 0xffff_ffffn), Number(claim.lease >> 32n)];
  for (const { mark } of chosen) put(mark, claim.value, low, high);
  for (const key of triesKeys) put(key, EMPTY_BYTES);
  if (claim.namesKey !== undefined) put(claim.namesKey, joinedNames(chosen, claim.prefix.length), low, high);
  const areNeighbours = first === last || state.index.count(first.key, successorOf(last.key)) === chosen.length;
  return { keys: chosen.length, records, areNeighbours, overQuota };
}

/** The first unclaimed keys, as many as the limits and the quota allow. */
function* choose({ state, budget, quota }: Execution, claim: ClaimOperation) {
  const { prefix, tries, namesKey, value, lease, limit } = claim;
  const { index, currentRevision } = state;
  const withPut = (sum: Growth, key: Uint8Array | undefined, valueBytes: number, itsLease: bigint): Growth =>
    key === undefined || state.quota === undefined
      ? sum
      : quota.withPut(sum, index.locate(key), key.length, valueBytes, itsLease, false);
  const reserve = state.featureLevel < WORKERS_RESERVE_LEVEL ? 'lease' : 'claim';
  const search = new UnclaimedSearch(state, claim);
  const chosen: Unclaimed[] = [];
  const triesKeys: Uint8Array[] = [];
  let overQuota: OverQuotaOutcome | undefined;
  for (let bytes = 0, namesBytes = -1, growth = NO_GROWTH; chosen.length < limit;) {
    const found = search.next(budget);
    if (found === undefined) break;
    if (found === 'paused') {
      yield;
      continue;
    }
    const { key, mark } = found;
    const triesKey = tries && movedKey(key, prefix, tries);
    if (found.isChanged || (triesKey !== undefined && index.locate(triesKey) && index.state.main > currentRevision)) {
      search.leave(found);
      budget.spend(key.length);
      continue;
    }
    bytes += found.recordBytes + mark.length + value.length + (triesKey?.length ?? 0);
    namesBytes += key.length - prefix.length + 1;
    growth = withPut(withPut(growth, mark, value.length, lease), triesKey, 0, 0n);
    overQuota =
      state.quota && quota.refusal(withPut(growth, namesKey, namesBytes, lease), lease === 0n ? 'none' : reserve);
    if (overQuota !== undefined || (chosen.length > 0 && bytes + namesBytes > CLAIM_BYTES_MAX)) {
      search.leave(found);
      break;
    }
    chosen.push(found);
    if (triesKey !== undefined) triesKeys.push(triesKey);
  }
  search.end();
  return { chosen, triesKeys, overQuota };
}

function joinedNames(chosen: readonly Unclaimed[], prefixBytes: number): Uint8Array {
  const joined = new Uint8Array(chosen.reduce((sum, { key }) => sum + key.length - prefixBytes + 1, -1)).fill(SLASH);
  let at = 0;
  for (const { key } of chosen) {
    copyBytes(joined, at, key, prefixBytes, key.length);
    at += key.length - prefixBytes + 1;
  }
  return joined;
}
