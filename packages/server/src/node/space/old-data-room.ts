/**
 * A node that has joined its cluster again as a new member keeps its old data until new replicas have replaced it. If
 * the old data takes over half of the disk, those never fit. It may be the last copy of some keys, so only a person may
 * delete it. This file writes the warning `OLD_DATA_TAKES_ROOM`, after a safety check: does each shard have a leader,
 * and an intact voter on another node? It deletes nothing.
 *
 * For example, a node with 60 GB of old data on a disk of 100 GB joins again, and has no room for its replicas. The
 * warning names the old folders. It says that they can be deleted, or why not yet, such as a shard without a majority.
 */
import type { RecentHealth, Survey } from '../../cluster/health/recent-health.js';
import { listed } from '../../cluster/health/words.js';
import { lacksShards } from '../../cluster/keyspaces/keyspace-view.js';
import { DiskError } from '../../env/disk.js';
import { hasWarning, type Warning, warn } from '../../env/warnings.js';
import { shellWord } from '../../options/shell-word.js';
import { DEFAULT_SHARD, SYSTEM_SHARD } from '../../registry/placement.js';
import { DEFAULT_KEYSPACE } from '../../service/execute.js';
import { findOldStores, type OldStores } from '../../storage/directory/kept-data.js';
import type { NodeParts } from '../node-parts.js';

/** How often it looks at the folders, and asks the other nodes, in milliseconds. */
const POLL_MS = 5_000;
const NAMES_MAX = 10;

type OldDataRoomDeps = Pick<NodeParts, 'data' | 'env' | 'lifecycle' | 'options'> & {
  readonly recentHealth: Pick<RecentHealth, 'get'>;
};

/** One per node. */
export class OldDataRoom {
  readonly #deps: OldDataRoomDeps;
  /** Empty while the disk has room. */
  #found: readonly OldStores[] = [];
  #lastSurvey: Survey | undefined;
  #lookAtMs = Number.NEGATIVE_INFINITY;

  constructor(deps: OldDataRoomDeps) {
    this.#deps = deps;
  }

  tick(lacksRoom: boolean): void {
    const { env, lifecycle, options, recentHealth } = this.#deps;
    if (!lacksRoom) this.#found = [];
    else if (options.storage === 'disk' && env.clock.nowMs() >= this.#lookAtMs) this.#look().catch(lifecycle.fail);
    this.#lastSurvey = this.#found.length > 0 ? recentHealth.get(POLL_MS) : undefined;
  }

  warnings(dataDir: string): readonly Warning[] {
    if (this.#found.length === 0) return [];
    const folders = some(this.#found.map(({ folder }) => shellWord(`${dataDir}/${folder}`)));
    const problem = `the disk has no room for replicas, and old data of this node takes room in ${folders}`;
    const doubt = this.#doubt();
    const advice =
      doubt === undefined
        ? 'The other nodes have all its shards, so you can delete that while the node runs'
        : `Do not delete it now: ${doubt}. See the other warnings, or enlarge the disk`;
    return warn('OLD_DATA_TAKES_ROOM', `${problem}. ${advice}`);
  }

  async #look(): Promise<void> {
    const { data, env, options } = this.#deps;
    this.#lookAtMs = Number.POSITIVE_INFINITY;
    try {
      this.#found = await findOldStores(env.disk, options.dataDir, data.directory.oldData);
    } catch (error) {
      // Such as too many open files. The warning stays as it is until a later try succeeds.
      if (!(error instanceof DiskError)) throw error;
    }
    this.#lookAtMs = env.clock.nowMs() + POLL_MS;
  }

  /** Why the old data may still be needed; undefined if it is safe to delete. */
  #doubt(): string | undefined {
    const survey = this.#lastSurvey;
    if (survey === undefined || lacksShards(this.#deps.data.nodeId, survey.placement, survey.reports))
      return 'it is not known yet whether the other nodes have all its shards';
    const names = keyspacesAtRisk(survey, this.#deps.data.nodeId, this.#found);
    if (names.length > 0) return `the other nodes lack a copy or a majority for shards of ${some(names)}`;
    const { clusterId, epoch } = this.#deps.data;
    const isGone = (shard: number): boolean => shard > DEFAULT_SHARD && !survey.placement.shards.has(shard);
    const [older] = this.#found.filter(
      ({ removed }) =>
        removed && (removed.clusterId !== clusterId || removed.epoch !== epoch || removed.shards.some(isGone)),
    );
    if (older !== undefined)
      return `${older.folder} may be from before a recovery, drop or split, and have the only copy of some keys, so move it to another disk`;
    const isDamaged = hasWarning(survey.health, 'VALUES_DAMAGED') || hasWarning(survey.health, 'REPLICAS_DIFFER');
    return isDamaged ? 'other copies are damaged, too' : undefined;
  }
}

/** A shard that has a leader has all its committed writes, and needs no recovery. */
function keyspacesAtRisk({ placement, reports }: Survey, self: number, found: readonly OldStores[]): readonly string[] {
  const isElsewhere = (shard: number): boolean => {
    const intact = [...reports].filter(([, replicas]) => replicas?.get(shard)?.isCorrupt === false);
    const [, atLeader] = intact.find(([id, replicas]) => replicas?.get(shard)?.leader === id) ?? [];
    return intact.some(([id]) => id !== self && atLeader?.get(shard)?.voters.includes(id) === true);
  };
  const held = [...placement.shards.values()].filter(({ holders }) =>
    found.some(({ nodeId }) => nodeId === undefined || holders.includes(nodeId)),
  );
  const names = [
    ...([SYSTEM_SHARD, DEFAULT_SHARD].every(isElsewhere) ? [] : [DEFAULT_KEYSPACE]),
    ...held.flatMap(({ id, keyspace }) => (isElsewhere(id) ? [] : keyspace)),
    ...[...placement.keyspaces.values()].flatMap(({ name, state }) => (state === 'restoring' ? name : [])),
  ];
  return [...new Set(names)].sort();
}

function some(names: readonly string[]): string {
  const more = names.length > NAMES_MAX ? [`${names.length - NAMES_MAX} more`] : [];
  return listed([...names.slice(0, NAMES_MAX), ...more], 'and');
}
