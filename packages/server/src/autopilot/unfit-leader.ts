/**
 * A leader with a full disk refuses all puts, and one with a damaged value cannot send snapshots. So they transfer their
 * leadership, in every kind of shard.
 */
import { isFull } from '../placement/node-choice.js';
import type { Registry } from '../registry/registry.js';
import type { Replica } from '../shard/replica.js';
import { memberViews } from './member-views.js';

/** Only to a voter that has room and has caught up, because writes wait during a transfer. Call it regularly. */
export function handOverIfUnfit(replica: Replica, nodes: Registry['nodes'], recentIndex: number | undefined): void {
  const { raw } = replica;
  if (!replica.isLeader || !replica.isServing) return;
  if (!isFull(nodes.get(raw.id)) && !replica.guard.blocksSnapshot) return;
  const status = replica.membershipStatus();
  if (!raw.isLeader || status.transferringTo !== undefined) return;
  const members = memberViews({ ...status, leader: raw.id, lastIndex: raw.basicStatus().lastIndex, recentIndex });
  const unfit = [...members].flatMap(([id, { isCaughtUp }]) => (isCaughtUp && !isFull(nodes.get(id)) ? [] : id));
  replica.notifyCore(() => replica.membership.handOver(status.confState, unfit));
}
