/**
 * The operation `waitUnclaimed`, and the ranges and the result of a transaction's `claim` step.
 * `core/src/kv/claims/run-claim.ts` explains claims.
 */
import { cloneBytes } from '@kvorum/core/base/bytes.js';
import { type ClaimOperation, type ClaimRange, endOfPrefix, movedKey } from '@kvorum/core/kv/claims/claim.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import { KvorumError } from '@kvorum/protocol';
import type { ClaimedKey, UnclaimedWait } from '../kv-service.js';
import { defineOperation, touched, type TouchedRange } from '../operation.js';
import { checkClaimRange } from '../request-checks.js';
import { copyRow } from '../shard-reader.js';
import { waitStreaming } from '../streams.js';

export const waitUnclaimed = defineOperation<ClaimRange, UnclaimedWait>({
  name: 'waitUnclaimed',
  access: 'read',
  needs: 'keys',
  needsOneSlot: true,
  ranges: ({ prefix, marks }) => [below('read', prefix), below('read', marks)],
  check: checkClaimRange,
  streaming: waitStreaming,
  async run({ reader, waits }, { prefix, marks }, timeoutMs, owner) {
    const range = { prefix: cloneBytes(prefix), marks: cloneBytes(marks) };
    // A replica that is behind would report keys that are claimed by now, again and again.
    await reader.read({}, timeoutMs, () => undefined);
    return waits.open(reader.machine(), range, owner);
  },
});

/** Whole prefixes, because only the state decides which keys are claimed. */
export function rangesOfClaim({ prefix, marks, tries, namesKey }: ClaimOperation): TouchedRange[] {
  const ranges = [below('read', prefix), below('read', marks), below('write', marks)];
  if (tries !== undefined) ranges.push(below('read', tries), below('write', tries));
  if (namesKey !== undefined) ranges.push(touched('write', namesKey));
  return ranges;
}

/**
 * The keys whose marks are `count` records of `revision`, from `firstSub` on. A session answers a repeated sequence with
 * its stored numbers, whatever the request is. So these are not trusted to be those of this claim.
 * @throws CompactedError
 */
export function claimedKeys(
  machine: StateMachine,
  { prefix, marks, tries, limit }: ClaimOperation,
  { revision, firstSub, count }: { readonly revision: number; readonly firstSub: number; readonly count: number },
): ClaimedKey[] {
  return Array.from({ length: Math.min(count, limit) }, (_, at) => {
    const mark = machine.writtenRow(revision, firstSub + at, marks);
    const row = mark && machine.get(movedKey(mark.key, marks, prefix), revision);
    if (row === undefined) throw new KvorumError('SEQUENCE_REFUSED', 'its sequence was used for another transaction');
    const kv = copyRow(row);
    return { kv, tries: (tries && machine.writtenRow(revision, firstSub + count + at, tries)?.version) ?? 0 };
  });
}

function below(access: TouchedRange['access'], prefix: Uint8Array): TouchedRange {
  return { access, start: prefix, end: endOfPrefix(prefix) };
}
