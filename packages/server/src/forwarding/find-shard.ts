/** Which shard a request is for, by the registry. */
import { KvorumError } from '@kvorum/protocol';
import type { Clock } from '../env/env.js';
import type { Placement, ShardRow } from '../membership/placement/placement.js';
import { RegistryError } from '../membership/registry/registry-error.js';
import type { RegistryStore } from '../membership/registry/registry-store.js';
import { checkHistoryId } from '../service/history-id.js';
import { keyspaceNotFound } from '../service/public-errors.js';

export interface Wanted {
  readonly keyspace: string;
  /** The id that the caller knows the keyspace by. */
  readonly historyId: string | undefined;
  /** A stream that goes on: it ends with its keyspace, even if the name is in use again. */
  readonly isResumed: boolean;
  readonly isWrite: boolean;
  readonly untilMs: number;
}

export interface Found {
  readonly keyspaceId: number;
  readonly row: ShardRow;
}

/** Undefined means nothing unless the placement is from a linearizable read. */
export function findShard({ keyspaces, shards }: Placement, { keyspace, historyId }: Wanted): Found | undefined {
  const found = keyspaces.get(keyspace);
  if (found?.state !== 'active' || (historyId !== undefined && historyId !== String(found.id))) return undefined;
  const row = shards.get(found.shards[0] ?? 0);
  return row && { keyspaceId: found.id, row };
}

/** The same after a linearizable read. Rejects with the reason if there is no such shard. */
export async function confirmShard(
  deps: { readonly clock: Clock; readonly registry: Pick<RegistryStore, 'read'> },
  wanted: Wanted,
): Promise<Found> {
  const { keyspace, historyId, isResumed, isWrite } = wanted;
  const name = JSON.stringify(keyspace.slice(0, 64));
  const details = isWrite ? { mayHaveHappened: false } : {};
  const placement = await new Promise<Placement>((resolve, reject) => {
    const fail = (problem: string): void => {
      const message = `this node cannot look up keyspace ${name}: ${problem}; to see the reason: kvorum health`;
      reject(new KvorumError('UNAVAILABLE', message, details));
    };
    const leftMs = Math.max(0, wanted.untilMs - deps.clock.nowMs());
    const timer = deps.clock.setTimer(leftMs, () => fail('no quorum answered in time'));
    deps.registry
      .read(true)
      .finally(() => timer.cancel())
      .then(
        (registry) => resolve(registry.placement),
        (error: Error) => (error instanceof RegistryError ? fail(error.message) : reject(error)),
      );
  });
  const found = findShard(placement, wanted);
  if (found !== undefined) return found;
  const row = placement.keyspaces.get(keyspace);
  if (row === undefined || row.state === 'dropping' || isResumed) throw keyspaceNotFound(keyspace, isWrite);
  if (row.state === 'restoring') {
    const message = `keyspace ${name} waits for its data from the backup. If that is not being loaded yet, run: kvorum keyspace restore FILE ${keyspace}`;
    throw new KvorumError('UNAVAILABLE', message, details);
  }
  checkHistoryId({ historyId: () => row.id }, historyId, keyspace);
  throw new KvorumError('UNAVAILABLE', `this node cannot read where keyspace ${name} is: see its log`, details);
}
