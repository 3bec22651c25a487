/**
 * How to drive a cluster to failpoints that load alone rarely reaches: a log that needs repair, an election, a node
 * that needs a snapshot, a backup.
 */
import type { Failpoint } from '@kvorum/server/internal/env/failpoints.js';
import { verifyBackup } from '@kvorum/server/internal/storage/snapshots/verify-backup.js';
import { SnapshotError } from '@kvorum/server/internal/storage/snapshots/snapshot-format.js';
import { DEFAULT_SHARD } from '@kvorum/server/internal/registry/placement.js';
import type { Machine } from '../machine/machine.js';
import { integerIn, pick } from '../world/chance.js';
import type { FaultyCluster } from './cluster-faults.js';
import { needsSnapshots } from './failpoint-deal.js';
import { processFaults } from './process-faults.js';

/** Longest absence of a node that should need a snapshot. */
const AWAY_MS_MAX = 8000;
const LOOK_EVERY_MS = 100;
/** Maximum number of revisions that a compaction keeps. */
const COMPACT_BEHIND_MAX = 50;

/** The failpoint at which to cut power first, so that the next start reaches `name`. */
export function leadInTo(name: Failpoint): Failpoint | undefined {
  if (!name.startsWith('recovery')) return undefined;
  return name.endsWith('Remove') ? 'tableBeforeSync' : 'walBeforeSync';
}

/** What to do so that a node reaches the point; undefined if it is enough to wait. */
export function triggerOf(name: Failpoint): ((cluster: FaultyCluster) => void) | undefined {
  if (needsSnapshots(name) || name.startsWith('current')) return sendOneAway;
  if (name.startsWith('compaction')) return compact;
  if (name.startsWith('hardState')) return restartLeader;
  if (name.startsWith('backup')) return backUp;
  if (name.startsWith('clock')) return (cluster) => void processFaults.clockJump(cluster);
  return undefined;
}

/** A node loses power, and returns when the others have deleted log entries that it lacks. */
function sendOneAway(cluster: FaultyCluster): void {
  const { machines, queue, random } = cluster;
  const leader = cluster.leader();
  const members = leader?.shards?.shard(DEFAULT_SHARD)?.raw.confState();
  const isAnyAway = machines.some(({ isUp, isDoomed }) => !isUp && !isDoomed);
  if (!cluster.isFormed || leader === undefined || members === undefined || isAnyAway) return;
  const { voters, learners } = members;
  const isVoter = ({ nodeId }: Machine): boolean => voters.includes(nodeId);
  const isVoterSpare = machines.filter((one) => one.isUp && isVoter(one)).length > Math.floor(voters.length / 2) + 1;
  const maySpare = machines.filter(
    (one) => one.isUp && one !== leader && (learners.includes(one.nodeId) || (isVoter(one) && isVoterSpare)),
  );
  if (maySpare.length === 0) return;
  const away = pick(random, maySpare);
  const lastIndex = lastIndexOf(away);
  cluster.log(`${away.name} is sent away`);
  away.cutPower();
  const untilMs = queue.nowMs + AWAY_MS_MAX;
  const look = (): void => {
    const isLeft = (cluster.leader()?.shards?.shard(DEFAULT_SHARD)?.log.startPosition.index ?? 0) > lastIndex;
    if (isLeft || queue.nowMs >= untilMs) cluster.start(away);
    else queue.after(LOOK_EVERY_MS, look);
  };
  look();
}

function lastIndexOf({ shards }: Machine): number {
  return shards?.shard(DEFAULT_SHARD)?.log.lastIndex() ?? 0;
}

function restartLeader(cluster: FaultyCluster): void {
  const leader = cluster.leader();
  if (leader === undefined) return;
  leader.kill();
  cluster.startLater(leader);
}

/** Deletes old revisions, without waiting for the result. */
function compact(cluster: FaultyCluster): void {
  const { node, processor, shards } = cluster.leader() ?? {};
  const revision = shards?.shard(DEFAULT_SHARD)?.machine?.currentRevision ?? 0;
  if (node === undefined || revision < 2) return;
  const upTo = Math.max(1, revision - integerIn(cluster.random, 0, COMPACT_BEHIND_MAX));
  processor?.input(() => void node.kv.compact(upTo).catch(() => undefined));
}

/** A backup of one node, completely read and verified. */
function backUp(cluster: FaultyCluster): void {
  const up = cluster.machines.filter(({ isUp, isDoomed }) => isUp && !isDoomed);
  if (up.length === 0) return;
  const { node, processor, name } = pick(cluster.random, up);
  if (node === undefined || processor === undefined) return;
  processor.input(() => {
    void node.kv
      .backup({ consistency: 'serializable' })
      .then(({ chunks }) => verifyBackup(chunks))
      .then(
        ({ revision }) => cluster.log(`${name} backup of revision ${revision}`),
        (error: unknown) => {
          // Not caught on purpose: the run reports it like any unexpected rejection.
          if (error instanceof SnapshotError && error.code === 'SNAPSHOT_DAMAGED') throw error;
          cluster.log(`${name} backup failed: ${String(error)}`);
        },
      );
  });
}
