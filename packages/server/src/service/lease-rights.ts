/**
 * The rights that a caller needs on the keys of a lease, which a request does not name. Owning the lease is not enough,
 * because a grant can be revoked after the keys were attached.
 */
import { encodeRevokeLease, encodeRevokeLeaseWithin } from '@kvorum/core/kv/command.js';
import type { Outcome } from '@kvorum/core/kv/outcome.js';
import { NO_OWNER } from '@kvorum/core/kv/owners.js';
import type { KeyRange } from '@kvorum/core/kv/read-types.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import type { Owner } from './owner.js';
import { deniedError, notWritten } from './public-errors.js';
import type { ShardKvService } from './shard-kv-service.js';

/** How often a revocation is proposed while keys are being attached in further ranges. */
const REVOKE_ATTEMPTS_MAX = 5;

/** Of the ranges in a revocation. */
export const REVOKE_BYTES_MAX = 256 * 1024;

/**
 * Ends a lease if the caller may write all its keys. The command carries the caller's ranges that have those keys, and
 * the state machine compares, so no key that is attached meanwhile escapes the check.
 */
export async function endLease(
  service: Pick<ShardKvService, 'reader' | 'propose'>,
  id: bigint,
  timeoutMs: number | undefined,
  owner: Owner | undefined,
): Promise<Outcome> {
  if (owner === undefined || owner.isRoot) return service.propose(encodeRevokeLease(id), timeoutMs, owner);
  for (let attempt = 0; attempt < REVOKE_ATTEMPTS_MAX; attempt += 1) {
    const ranges = rangesOfKeys(service.reader.machine(), id, owner, 'write');
    // At first this replica may be behind. After an outcome, it has what the state machine saw.
    if (ranges === undefined && attempt > 0) throw deniedError('keys', owner.id);
    const command = encodeRevokeLeaseWithin(id, ranges ?? []);
    if (command.length > REVOKE_BYTES_MAX) {
      const message = `the grants for the keys of this lease have more than ${REVOKE_BYTES_MAX} bytes; delete the keys first, or let the lease expire`;
      throw notWritten('REQUEST_TOO_LARGE', message);
    }
    const outcome = await service.propose(command, timeoutMs, owner);
    if (outcome.kind !== 'denied' || outcome.what !== 'keys') return outcome;
  }
  throw notWritten('UNAVAILABLE', 'keys are still being attached to the lease, so it was not revoked; try again');
}

/** Whether the lease is the caller's own, and has a key that they may not write. */
export function mayLackKeys(machine: StateMachine, id: bigint, owner: Owner): boolean {
  if (owner.isRoot || owner.id === NO_OWNER || machine.lease(id)?.owner !== owner.id) return false;
  return rangesOfKeys(machine, id, owner, 'write') === undefined;
}

/** Throws unless the caller has the right on all keys of the lease. */
export function requireKeys(machine: StateMachine, id: bigint, owner: Owner, access: 'read' | 'write'): void {
  if (!owner.isRoot && rangesOfKeys(machine, id, owner, access) === undefined)
    throw deniedError('keys', owner.id, access);
}

/** The caller's ranges that have keys of the lease, in order; undefined if a key is in none. Looks at one key for each. */
function rangesOfKeys(
  machine: StateMachine,
  id: bigint,
  owner: Owner,
  access: 'read' | 'write',
): KeyRange[] | undefined {
  const ranges: KeyRange[] = [];
  let [key] = machine.leaseKeys(id, undefined, 1);
  while (key !== undefined) {
    const range = owner.granted(access, key);
    if (range === undefined) return undefined;
    ranges.push(range);
    [key] = range.end === undefined ? [] : machine.leaseKeys(id, range.end, 1);
  }
  return ranges;
}
