/** Runs the commands on leases. */
import { TWO_POW_32 } from '../base/bytes.js';
import { COMMAND_GRANT_LEASE, COMMAND_KEEP_LEASE, COMMAND_REVOKE_LEASE, FLAG_EXPIRED } from './command.js';
import { decodeGrantLease, decodeLeaseId } from './command-fields.js';
import type { CommandRow, Execution, Task } from './execution.js';
import { LEASES_MAX } from './leases.js';
import type { Outcome } from './outcome.js';
import { leaseOf } from './row-reader.js';

export const leaseCommands = {
  [COMMAND_GRANT_LEASE]: { level: 3, needsRoom: true, decode: decodeGrantLease, run: runGrantLease },
  [COMMAND_REVOKE_LEASE]: {
    level: 3,
    flags: [[FLAG_EXPIRED, 3]],
    isPriority: true,
    needsRoom: false,
    decode: decodeLeaseId,
    run: runRevokeLease,
  },
  [COMMAND_KEEP_LEASE]: { level: 3, isPriority: true, needsRoom: false, decode: decodeLeaseId, run: runKeepLease },
} satisfies Record<number, CommandRow>;

function runGrantLease(execution: Execution): Outcome {
  const { leaseLow, leaseHigh } = execution.fields;
  const { lifetimes, currentRevision: revision } = execution.state;
  const { leases } = lifetimes;
  if (leases.size >= LEASES_MAX) return { kind: 'leaseRefused', reason: 'tooManyLeases', revision };
  if ((leaseLow | leaseHigh) === 0) {
    // Only older versions leave the id to the state machine. A client may have chosen the same one.
    let id = execution.idFromIndex();
    while (leases.get(BigInt(id)) !== undefined) id += 1;
    return grant(execution, id >>> 0, Math.floor(id / TWO_POW_32));
  }
  if (leases.find(leaseLow, leaseHigh) !== undefined) return { kind: 'leaseRefused', reason: 'leaseExists', revision };
  return grant(execution, leaseLow, leaseHigh);
}

/** An expired lease can't be renewed, even if its keys still exist: for its owner it has ended. */
function runKeepLease({ state, fields }: Execution): Outcome {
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
  const main = state.currentRevision + 1;
  const deleted = yield* writer.deleteLeaseKeys(leaseLow, leaseHigh, main, isExpiry);
  leases.end(place);
  if (deleted > 0) state.currentRevision = main;
  return { kind: 'leaseRevoked', revision: state.currentRevision, deleted };
}

function grant({ state, fields: { ttlMs } }: Execution, low: number, high: number): Outcome {
  state.lifetimes.leases.grant(low, high, ttlMs, state.shardTimeMs);
  return { kind: 'lease', revision: state.currentRevision, lease: leaseOf(low, high), ttlMs };
}
