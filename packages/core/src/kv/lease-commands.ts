/** Runs the commands on leases. */
import { compareBytes, readU32, TWO_POW_32 } from '../base/bytes.js';
import { COMMAND_GRANT_LEASE, COMMAND_KEEP_LEASE, COMMAND_REVOKE_LEASE, FLAG_EXPIRED, limitOf } from './command.js';
import { decodeGrantLease, decodeLeaseId, decodeRevokeLease } from './command-fields.js';
import type { CommandRow, Execution, Task } from './execution.js';
import { LEASE_RESERVE_LEVEL } from './feature-level.js';
import type { Outcome } from './outcome.js';
import { mayUse } from './owners.js';
import { roomOfGrant } from './room.js';
import { leaseOf } from './row-reader.js';
import type { Operation, Transaction } from './transaction.js';

export const leaseCommands = {
  [COMMAND_GRANT_LEASE]: { level: 3, needs: roomOfGrant, decode: decodeGrantLease, run: runGrantLease },
  [COMMAND_REVOKE_LEASE]: {
    level: 3,
    flags: [[FLAG_EXPIRED, 3]],
    isPriority: true,
    needs: 'none',
    decode: decodeRevokeLease,
    run: runRevokeLease,
  },
  [COMMAND_KEEP_LEASE]: { level: 3, isPriority: true, needs: 'none', decode: decodeLeaseId, run: runKeepLease },
} satisfies Record<number, CommandRow>;

/** Whether the command names a lease that its caller may not use. */
export function isForeignLease({ state, fields: { caller, leaseLow, leaseHigh } }: Execution): boolean {
  if (caller === undefined || (leaseLow | leaseHigh) === 0) return false;
  const { leases } = state.lifetimes;
  return !mayUse(caller, leases.ownerAt(leases.find(leaseLow, leaseHigh)));
}

/** The same for a transaction: in its comparisons and both branches, at every depth. */
export function namesForeignLease(execution: Execution, { compares, success, failure }: Transaction): boolean {
  const isForeign = (id: bigint): boolean => {
    const lease = id === 0n ? undefined : execution.state.lifetimes.leases.get(id);
    return lease !== undefined && !mayUse(execution.fields.caller, lease.owner);
  };
  const isIn = (operation: Operation): boolean =>
    operation.kind === 'transaction'
      ? namesForeignLease(execution, operation.transaction)
      : (operation.kind === 'put' || operation.kind === 'claim') && isForeign(operation.lease);
  const isCompared = compares.some(({ operand }) => typeof operand === 'bigint' && isForeign(operand));
  return isCompared || success.some(isIn) || failure.some(isIn);
}

function runGrantLease(execution: Execution): Outcome {
  const { leaseLow, leaseHigh } = execution.fields;
  const { lifetimes, currentRevision: revision } = execution.state;
  const { leases } = lifetimes;
  const caller = execution.state.featureLevel >= LEASE_RESERVE_LEVEL ? execution.fields.caller : undefined;
  if (!leases.shares.hasRoom(caller)) return { kind: 'leaseRefused', reason: 'tooManyLeases', revision };
  if ((leaseLow | leaseHigh) === 0) {
    // Only commands in old logs leave the id to the state machine. A client may have chosen the same one.
    let id = execution.idFromIndex();
    while (leases.get(BigInt(id)) !== undefined) id += 1;
    return grant(execution, id >>> 0, Math.floor(id / TWO_POW_32));
  }
  if (leases.find(leaseLow, leaseHigh) !== undefined) return { kind: 'leaseRefused', reason: 'leaseExists', revision };
  return grant(execution, leaseLow, leaseHigh);
}

/** An expired lease can't be renewed, even if its keys still exist: for its owner it has ended. */
function runKeepLease(execution: Execution): Outcome {
  if (isForeignLease(execution)) return execution.denied('lease');
  const { state, fields } = execution;
  const { lifetimes, shardTimeMs, currentRevision: revision } = state;
  const place = lifetimes.leases.find(fields.leaseLow, fields.leaseHigh);
  if (place === undefined) return { kind: 'leaseNotFound', revision };
  const { id: lease, ttlMs, deadlineMs } = lifetimes.leases.at(place);
  if (deadlineMs <= shardTimeMs) return { kind: 'leaseNotFound', revision };
  lifetimes.leases.keep(place, shardTimeMs);
  return { kind: 'lease', revision, lease, ttlMs };
}

/** Ends a lease and its keys, at one revision. An expiry does so only if the deadline has passed. */
function* runRevokeLease(execution: Execution): Task {
  const { state, writer } = execution;
  const { leaseLow, leaseHigh, flags } = execution.fields;
  const { leases } = state.lifetimes;
  const isExpiry = (flags & FLAG_EXPIRED) !== 0;
  const place = leases.find(leaseLow, leaseHigh);
  if (place === undefined || (isExpiry && !execution.isDue(leases.at(place).deadlineMs, state.shardTimeMs)))
    return { kind: 'leaseNotFound', revision: state.currentRevision };
  if (isForeignLease(execution)) return execution.denied('lease');
  if (execution.fields.caller?.isRoot === false && !areKeysInRanges(execution)) return execution.denied('keys');
  const main = state.currentRevision + 1;
  const deleted = yield* writer.deleteLeaseKeys(leaseLow, leaseHigh, main, isExpiry);
  leases.end(place);
  if (deleted > 0) state.currentRevision = main;
  return { kind: 'leaseRevoked', revision: state.currentRevision, deleted };
}

/** Whether all keys of the lease are in the ranges of its revocation. Looks at one key for each range. */
function areKeysInRanges({ state, fields }: Execution): boolean {
  const { bytes, leaseLow, leaseHigh, restEnd } = fields;
  const { leaseKeys } = state.lifetimes;
  let at = fields.restStart;
  const nextBound = (): Uint8Array => {
    const start = at + 4;
    at = start + readU32(bytes, at);
    return bytes.subarray(start, at);
  };
  let [key] = leaseKeys.keys(leaseLow, leaseHigh, 1);
  while (key !== undefined) {
    if (at === restEnd || compareBytes(key, nextBound()) < 0) return false;
    const end = limitOf(nextBound());
    if (end === undefined) return true;
    if (compareBytes(key, end) < 0) [key] = leaseKeys.keys(leaseLow, leaseHigh, 1, end);
  }
  return true;
}

function grant({ state, fields: { ttlMs }, callerId }: Execution, low: number, high: number): Outcome {
  state.lifetimes.leases.grant(low, high, ttlMs, state.shardTimeMs, callerId);
  return { kind: 'lease', revision: state.currentRevision, lease: leaseOf(low, high), ttlMs };
}
