/**
 * Loads a keyspace from a backup into a running cluster. Its shard is founded on this node, and grows by ordinary moves;
 * the leader of shard 0 opens the keyspace when they are done. Until then it is `restoring` and has served nothing, so
 * another attempt simply ends the shard and begins a new one.
 */
import { encodeMeta } from '@kvorum/core/kv/meta.js';
import { KvorumError } from '@kvorum/protocol';
import { explainRegistryError } from '../cluster/member-errors.js';
import { DiskError, isDiskFull } from '../env/disk.js';
import type { Env } from '../env/env.js';
import { randomId } from '../env/random-ids.js';
import { checkNewKeyspace, newShardRow } from '../membership/placement/keyspace-changes.js';
import {
  type KeyspaceRow,
  type PlacementChange,
  REPLICAS_PER_NODE_MAX,
  shardsHeldBy,
} from '../membership/placement/placement.js';
import type { Registry } from '../membership/registry/registry.js';
import { RegistryError } from '../membership/registry/registry-error.js';
import type { RegistryStore } from '../membership/registry/registry-store.js';
import { OptionError } from '../options/option-error.js';
import { DEFAULT_KEYSPACE } from '../service/execute.js';
import type { ClockReading } from '../storage/clock-reading.js';
import { type RevisionStore, StoreError } from '../storage/revision-store.js';
import { installSnapshot, verifySnapshot } from '../storage/snapshot-decoder.js';
import { SnapshotError } from '../storage/snapshot-format.js';
import { type BackupPart, readParts } from '../storage/backup-format.js';
import { checkBump, clockReadingOf, raiseByDefault, restoredMeta } from '../storage/restored-state.js';

export interface RestoreDeps {
  readonly env: Pick<Env, 'log' | 'random'>;
  readonly nodeId: number;
  readonly registry: Pick<RegistryStore, 'local' | 'changePlacement'>;
  /** Rejects unless all nodes know keyspaces. */
  readonly requireLevel: () => Promise<void>;
  readonly nodeLog: { readonly isNoSpace: boolean };
  readonly replicas: {
    foundCopy(shard: number, fill: (store: RevisionStore) => Promise<ClockReading | undefined>): Promise<void>;
  };
}

/** The data is on this node's disk. The keyspace opens when the other nodes have copied it. */
export interface LoadedKeyspace {
  readonly name: string;
  readonly shard: number;
  /** In the backup. */
  readonly revision: number;
  readonly bumpedRevision: number;
}

/** Reads and checks all of `backup`. Rejects with a `KvorumError`; then the keyspace has not opened. */
export async function restoreKeyspace(
  deps: RestoreDeps,
  name: string,
  backup: AsyncIterable<Uint8Array>,
  bump = raiseByDefault,
): Promise<LoadedKeyspace> {
  const parts = readParts(backup);
  const skipTo = async (wanted?: string): Promise<BackupPart | undefined> => {
    for (let next = await parts.next(); next.done !== true; next = await parts.next()) {
      if ('problem' in next.value) continue;
      if (next.value.name === wanted) return next.value;
      await verifySnapshot(next.value.chunks, next.value.shard);
    }
    return undefined;
  };
  try {
    if (name === DEFAULT_KEYSPACE)
      throw invalid('keyspace', 'the keyspace default is restored offline, into a new cluster: kvorum restore FILE');
    checkBump(bump);
    await deps.requireLevel();
    const part = await skipTo(name);
    if (part === undefined)
      throw invalid('keyspace', `the backup has no keyspace ${JSON.stringify(String(name).slice(0, 64))}`);
    return await load(deps, part, bump, skipTo);
  } catch (error) {
    throw explain(error);
  } finally {
    await parts.return(undefined);
  }
}

async function load(
  deps: RestoreDeps,
  part: BackupPart,
  bump: number,
  checkRest: () => Promise<unknown>,
): Promise<LoadedKeyspace> {
  const { env, nodeId, registry } = deps;
  const { name, replicas, isSharded } = part;
  const id = randomId(env.random.float());
  const { placement } = await registry.changePlacement((now) => begin(now, { name, id, replicas, isSharded }, nodeId));
  const [shard = 0] = placement.keyspaces.get(name)?.shards ?? [];
  const requireWanted = (): void => {
    if (registry.local().placement.keyspaces.get(name)?.id !== id) throw superseded(name);
  };
  async function* chunks(): AsyncGenerator<Uint8Array> {
    for await (const chunk of part.chunks) {
      requireWanted();
      if (deps.nodeLog.isNoSpace) throw noSpace();
      yield chunk;
    }
  }
  let revision = 0;
  try {
    await deps.replicas.foundCopy(shard, async (store) => {
      const content = await installSnapshot(chunks(), part.shard, store);
      await checkRest();
      await store.commit({ puts: [], deletes: [], meta: encodeMeta(restoredMeta(content.meta, bump)) });
      revision = content.meta.currentRevision;
      return clockReadingOf(content);
    });
    requireWanted();
  } catch (error) {
    requireWanted();
    await giveUp(deps, name, id);
    throw error;
  }
  env.log.info('a keyspace was loaded from a backup; it opens when its replicas are in place', {
    keyspace: name,
    shard,
    revision,
  });
  return { name, shard, revision, bumpedRevision: revision + bump };
}

/** Takes the place of an earlier attempt. A keyspace that waits for its data keeps its number of replicas. */
function begin(
  { placement }: Registry,
  keyspace: Pick<KeyspaceRow, 'name' | 'id' | 'replicas' | 'isSharded'>,
  nodeId: number,
): PlacementChange | undefined {
  const { name, id } = keyspace;
  const before = placement.keyspaces.get(name);
  if (before?.id === id) return undefined;
  if (before?.state === 'active') {
    const message = `the keyspace ${name} exists, and a restore never overwrites one. To replace it, first delete it with all its keys: kvorum keyspace drop ${name}`;
    throw new KvorumError('KEYSPACE_EXISTS', message, { field: 'keyspace', mayHaveHappened: false });
  }
  if (before?.state !== 'restoring') checkNewKeyspace(placement, keyspace);
  if (shardsHeldBy(placement, nodeId).filter((row) => row.keyspace !== name).length >= REPLICAS_PER_NODE_MAX) {
    const message = `node ${nodeId} holds ${REPLICAS_PER_NODE_MAX} replicas, which is the limit; send the backup to another node, or add one`;
    throw new KvorumError('TOO_MANY_REPLICAS', message, { mayHaveHappened: false });
  }
  const shard = placement.nextShardId;
  return {
    keyspaces: [{ ...keyspace, replicas: (before ?? keyspace).replicas, state: 'restoring', shards: [shard] }],
    shards: [newShardRow(shard, name, 'copy', [nodeId])],
    endShards: before?.shards ?? [],
  };
}

/** Frees this node of the shard. The name stays taken, so that nobody creates an empty keyspace in its place. */
async function giveUp({ env, registry }: RestoreDeps, name: string, id: number): Promise<void> {
  try {
    await registry.changePlacement(({ placement }) => {
      const row = placement.keyspaces.get(name);
      if (row?.id !== id || row.state !== 'restoring' || row.shards.length === 0) return undefined;
      return { keyspaces: [{ ...row, shards: [] }], endShards: row.shards };
    });
  } catch (error) {
    if (!(error instanceof RegistryError)) throw error;
    env.log.warn('cannot end the shard of a failed restore; the next restore or a drop of the keyspace ends it', {
      keyspace: name,
      error: error.message,
    });
  }
}

function explain(error: unknown): unknown {
  if (error instanceof SnapshotError) return invalid('body', `the backup cannot be used: ${error.message}`);
  if (error instanceof OptionError) return invalid('bumpRevision', error.message);
  if (isDiskFull(error) || (error instanceof StoreError && error.code === 'STORE_FULL')) return noSpace();
  if (error instanceof DiskError || error instanceof StoreError) {
    const message = `this node cannot store the data (${error.message}); check its disk, or send the backup to another node`;
    return new KvorumError('UNAVAILABLE', message, { mayHaveHappened: false }, error);
  }
  return explainRegistryError(error);
}

function invalid(field: string, message: string): KvorumError {
  return new KvorumError('INVALID_ARGUMENT', message, { field, mayHaveHappened: false });
}

function noSpace(): KvorumError {
  const message = 'the disk of this node has no room for the keyspace; make room, or send the backup to another node';
  return new KvorumError('NO_SPACE', message, { mayHaveHappened: false });
}

function superseded(name: string): KvorumError {
  const message = `the keyspace ${name} was dropped meanwhile, or another restore of it has begun; to see which: kvorum keyspace list`;
  return new KvorumError('KEYSPACE_NOT_FOUND', message, { field: 'keyspace', mayHaveHappened: false });
}
