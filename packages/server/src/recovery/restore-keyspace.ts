/**
 * Loads a keyspace from a backup into a running cluster. Its shards are founded on this node, one after the other, and
 * grow by ordinary moves; the leader of shard 0 opens the keyspace when they are done. Until then it is `restoring` and
 * has served nothing, so another attempt simply ends the shards and begins new ones.
 */
import { INITIAL_META } from '@kvorum/core/kv/meta.js';
import { KvorumError, slotCount } from '@kvorum/protocol';
import { counted } from '../cluster/health/words.js';
import { explainRegistryError } from '../cluster/member-errors.js';
import { DiskError, isDiskFull } from '../env/disk.js';
import type { Env } from '../env/env.js';
import { randomId } from '../env/random-ids.js';
import { waitUntil } from '../env/wait-until.js';
import { checkNewKeyspace, newShardRow } from '../placement/keyspace-changes.js';
import {
  firstIdOf,
  haveSameNodes,
  type KeyspaceRow,
  type Placement,
  type PlacementChange,
  REPLICAS_PER_NODE_MAX,
  shardsHeldBy,
  successorOf,
} from '../registry/placement.js';
import { keepSlots } from './keep-slots.js';
import { beginHistory, loadShard } from './load-shard.js';
import { beginSuccessor } from './new-epoch.js';
import type { Registry } from '../registry/registry.js';
import { RegistryError } from '../registry/registry-error.js';
import type { RegistryStore } from '../registry/registry-store.js';
import { OptionError } from '../options/option-error.js';
import { DEFAULT_KEYSPACE } from '../service/execute.js';
import type { ClockReading } from '../storage/directory/clock-reading.js';
import { type RevisionStore, StoreError } from '../storage/revision-store.js';
import { verifySnapshot } from '../storage/snapshots/snapshot-decoder.js';
import { SnapshotError } from '../storage/snapshots/snapshot-format.js';
import {
  type BackupPart,
  type KeyspaceSettings,
  type MissingPart,
  readParts,
  settingsOf,
} from '../storage/snapshots/backup-format.js';
import { areSameSlots, containsSlots, type Slots, slotsText } from '../storage/slot-ranges.js';
import { checkBump, clockReadingOf, defaultBump, raiseByDefault } from '../storage/snapshots/restored-state.js';
import { beginSuccessors, type RecoverDeps, surveyKeyspace } from './recover-keyspace.js';
import { bestCopy } from './recovery-plan.js';

export interface RestoreDeps {
  readonly env: Pick<Env, 'clock' | 'log' | 'random'>;
  readonly nodeId: number;
  readonly dataDir: string;
  readonly registry: Pick<RegistryStore, 'local' | 'changePlacement'>;
  /** Rejects unless the cluster has a registry, or gets it soon. */
  readonly requireRegistry: () => Promise<void>;
  /** Whether the node's disk or memory is. */
  readonly isFull: () => boolean;
  readonly replicas: {
    foundCopy(shard: number, fill: (store: RevisionStore) => Promise<ClockReading | undefined>): Promise<void>;
  };
}

export interface RestoreOptions {
  /** Added to the revision: 0 to 5 * 10^13. Default: up to a revision that grows with the clock. */
  readonly bumpRevision?: number | undefined;
  /** Slots that the backup lacks begin empty. Otherwise such a backup is refused. */
  readonly allowMissing?: boolean | undefined;
  /** Loads only the slots of this shard, which a recovery has stopped and of which it has no copy. */
  readonly shard?: number | undefined;
}

/** The data is on this node's disk. The keyspace opens when the other nodes have copied it. */
export interface LoadedKeyspace {
  readonly name: string;
  /** The last one. */
  readonly shard: number;
  /** In the backup; the highest of its shards. */
  readonly revision: number;
  readonly bumpedRevision: number;
}

type Part = BackupPart | MissingPart;
type Deps = RestoreDeps & RecoverDeps;
/** Checks the parts before the next one for which `isWanted` holds, and returns that. */
type SkipTo = (isWanted: (part: Part) => boolean) => Promise<Part | undefined>;

/** Shards that may wait here for their moves, so that this node need not have room for the whole keyspace. */
const UNPLACED_MAX = 4;
/** Then the next shard is loaded anyway, before the sender gives up. */
const PLACING_MS_MAX = 120_000;

/** Reads and checks all of `backup`. Rejects with a `KvorumError`; then nothing of it has opened. */
export async function restoreKeyspace(
  deps: Deps,
  name: string,
  backup: AsyncIterable<Uint8Array>,
  { bumpRevision: given, allowMissing = false, shard }: RestoreOptions,
): Promise<LoadedKeyspace> {
  const parts = readParts(backup);
  const skipTo: SkipTo = async (isWanted) => {
    for (let next = await parts.next(); next.done !== true; next = await parts.next()) {
      if (isWanted(next.value)) return next.value;
      if ('chunks' in next.value) await verifySnapshot(next.value.chunks, next.value.shard);
    }
    return undefined;
  };
  try {
    if (name === DEFAULT_KEYSPACE)
      throw invalid('keyspace', 'the keyspace default is restored offline, into a new cluster: kvorum restore FILE');
    checkBump(given ?? 0);
    await deps.requireRegistry();
    if (shard !== undefined) return await loadSuccessor(deps, name, skipTo, shard, given);
    return await load(deps, name, skipTo, given, allowMissing);
  } catch (error) {
    throw explain(error);
  } finally {
    await parts.return(undefined);
  }
}

async function load(deps: Deps, name: string, skipTo: SkipTo, given: number | undefined, allowMissing: boolean) {
  const { env, nodeId, registry } = deps;
  const id = randomId(env.random.float());
  const requireWanted = (): void => {
    if (registry.local().placement.keyspaces.get(name)?.id !== id) throw superseded(name);
  };
  let shard = 0;
  let revision = 0;
  let bumpedRevision = 0;
  const nowMs = env.clock.wallMs();
  try {
    for (let end = 0; end < slotCount;) {
      const part = usable(name, await skipTo((one) => one.name === name), allowMissing);
      const { slots } = part;
      const hasRoom = () => unplaced(registry.local().placement, name) < UNPLACED_MAX;
      if (end > 0) await waitUntil(env.clock, env.clock.nowMs() + PLACING_MS_MAX, hasRoom);
      const keyspace = { ...settingsOf(part), id };
      const { placement } = await registry.changePlacement((now) => addShard(now, keyspace, slots, nodeId));
      shard = placement.keyspaces.get(name)?.shards.at(-1) ?? 0;
      end = slots[1];
      await deps.replicas.foundCopy(shard, async (store) => {
        const content = 'chunks' in part ? await install(deps, part, slots, store, requireWanted) : undefined;
        if (slots[1] === slotCount) await skipTo(() => false);
        // The other shards are the only hint at how far a missing one had come.
        const meta = content?.meta ?? { ...INITIAL_META, currentRevision: Math.max(1, revision) };
        const bump =
          given ?? defaultBump(meta.currentRevision, content ? content.details : { wallClockMs: nowMs }, nowMs);
        await beginHistory(store, meta, bump);
        bumpedRevision = Math.max(bumpedRevision, meta.currentRevision + bump);
        revision = Math.max(revision, meta.currentRevision);
        return content && clockReadingOf(content);
      });
      requireWanted();
    }
  } catch (error) {
    if (shard === 0) throw error;
    requireWanted();
    await giveUp(deps, name, id);
    throw error;
  }
  env.log.info('a keyspace was loaded from a backup; it opens when its replicas are in place', {
    keyspace: name,
    shard,
    revision,
  });
  return { name, shard, revision, bumpedRevision };
}

/** If this fails, the successor's row stays unfounded until the next attempt, or a drop, ends it. */
async function loadSuccessor(deps: Deps, name: string, skipTo: SkipTo, of: number, given: number | undefined) {
  const { env, nodeId: founder, registry } = deps;
  const { placement: before } = await registry.read(true);
  const old = before.shards.get(of);
  const broken = (await surveyKeyspace(deps, name)).shards.find(({ id }) => id === of);
  if (old?.isStopped !== true || broken?.successor !== null || bestCopy(broken, false) !== undefined) {
    const advice = `to see its state: kvorum recover --keyspace ${name} --plan`;
    throw invalid('shard', `shard ${of} of the keyspace ${name} does not wait for a backup; ${advice}`);
  }
  const { isSharded } = before.keyspaces.get(name) ?? {};
  const part = await skipTo((one) => one.name === name && containsSlots(one.slots, old.slots));
  if (part === undefined || 'problem' in part || part.isSharded !== isSharded)
    throw invalid('body', `the backup has no shard with the ${slotsText([old.slots])} of the keyspace ${name}`);
  // The age of the backup is not known yet. Nobody reads `raiseBy` from a row with this source.
  const successors = [{ of, source: 'backup', raiseBy: raiseByDefault, founder }] as const;
  const { placement } = await registry.changePlacement((now) => beginSuccessors(now.placement, before, successors));
  const row = successorOf(placement, of);
  const requireWanted = (): void => {
    const isOwn = row?.recovery?.source === 'backup' && row.founders.includes(founder);
    if (!isOwn || !registry.local().placement.shards.has(row.id)) throw superseded(name);
  };
  requireWanted();
  const loaded = { name, shard: row?.id ?? 0, revision: 0, bumpedRevision: 0 };
  await deps.replicas.foundCopy(loaded.shard, async (store) => {
    const content = await install(deps, part, old.slots, store, requireWanted);
    await skipTo(() => false);
    loaded.revision = content.meta.currentRevision;
    const raiseBy = Math.max(1, given ?? defaultBump(loaded.revision, content.details, env.clock.wallMs()));
    const raised = await beginSuccessor(env.clock, store, { of, raiseBy, firstRevision: old.firstRevision });
    loaded.bumpedRevision = raised.currentRevision;
    return clockReadingOf(content);
  });
  return loaded;
}

function usable(name: string, part: Part | undefined, allowMissing: boolean): Part {
  if (part === undefined || ('problem' in part && part.slots[1] - part.slots[0] === slotCount))
    throw invalid('keyspace', `the backup has no keyspace ${JSON.stringify(String(name).slice(0, 64))}`);
  if ('chunks' in part || allowMissing) return part;
  const message = `the backup lacks the ${slotsText([part.slots])} of the keyspace ${name}. To restore it without their keys, add --allow-missing`;
  throw invalid('allowMissing', message);
}

async function install(
  { dataDir, isFull }: RestoreDeps,
  part: BackupPart,
  slots: Slots,
  store: RevisionStore,
  requireWanted: () => void,
) {
  const hasRoom = (): boolean => {
    requireWanted();
    return !isFull();
  };
  const content = await loadShard(part, { store, dataDir, hasRoom });
  const isExact = part.isWider !== true && areSameSlots(part.slots, slots);
  return isExact ? content : { ...content, meta: await keepSlots(store, content.meta, slots) };
}

function unplaced({ shards }: Placement, name: string): number {
  return [...shards.values()].filter((row) => row.keyspace === name && !haveSameNodes(row.voters, row.planned)).length;
}

/** The first shard replaces an earlier attempt. A keyspace that waits for its data keeps its number of replicas, its grants, and settings that it was given. */
function addShard(
  { nodes, placement }: Registry,
  keyspace: KeyspaceSettings & Pick<KeyspaceRow, 'id'>,
  slots: Slots,
  nodeId: number,
): PlacementChange | undefined {
  const { name, id } = keyspace;
  const before = placement.keyspaces.get(name);
  const own = before?.id === id ? before.shards : [];
  if (own.some((shard) => placement.shards.get(shard)?.slots[0] === slots[0])) return undefined;
  if (slots[0] > 0 && own.length === 0) throw superseded(name);
  if (before?.state === 'active') {
    const message = `the keyspace ${name} exists, and a restore never overwrites one. To replace it, first delete it with all its keys: kvorum keyspace drop ${name}`;
    throw new KvorumError('KEYSPACE_EXISTS', message, { field: 'keyspace', mayHaveHappened: false });
  }
  if (before?.state !== 'restoring') checkNewKeyspace(placement, keyspace);
  const endShards = own.length === 0 ? (before?.shards ?? []) : [];
  const { replicasMax = REPLICAS_PER_NODE_MAX } = nodes.get(nodeId) ?? {};
  if (shardsHeldBy(placement, nodeId).filter((row) => !endShards.includes(row.id)).length >= replicasMax) {
    const until = replicasMax < REPLICAS_PER_NODE_MAX ? ' until you raise its open file limit' : '';
    const message = `node ${nodeId} has room for only ${counted(replicasMax, 'replica')}${until}; send the backup to another node, or add one`;
    throw new KvorumError('TOO_MANY_REPLICAS', message, { mayHaveHappened: false });
  }
  const shard = placement.nextShardId;
  const kept = before && {
    replicas: before.replicas,
    quota: before.quota ?? keyspace.quota,
    targetShards: before.targetShards ?? keyspace.targetShards,
    splitAtBytes: before.splitAtBytes ?? keyspace.splitAtBytes,
    firstId: firstIdOf(before),
  };
  return {
    keyspaces: [{ ...keyspace, ...kept, state: 'restoring', shards: [...own, shard] }],
    shards: [newShardRow(shard, name, 'copy', [nodeId], slots)],
    endShards,
  };
}

/** Frees the nodes of the shards. The name stays taken, so that no empty keyspace is created in its place. */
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
  const message =
    'the disk or memory of this node has no room for the keyspace; make room, or send the backup to another node';
  return new KvorumError('NO_SPACE', message, { mayHaveHappened: false });
}

function superseded(name: string): KvorumError {
  const message = `the keyspace ${name} was dropped meanwhile, or another restore of it has begun; to see which: kvorum keyspace list`;
  return new KvorumError('KEYSPACE_NOT_FOUND', message, { field: 'keyspace', mayHaveHappened: false });
}
