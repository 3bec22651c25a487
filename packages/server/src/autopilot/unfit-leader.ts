/**
 * A leader with a full disk refuses all puts, one whose disk hangs soon applies nothing, and one with a damaged value
 * cannot send snapshots. So they transfer their leadership, in every kind of shard.
 */
import { isFull } from '../placement/node-choice.js';
import type { Registry } from '../registry/registry.js';
import type { Replica } from '../shard/replica.js';
import type { HungDisks } from './hung-disks.js';
import { memberViews } from './member-views.js';

/** Only to a voter that has room and a working disk, and has caught up: writes wait during a transfer. Call it regularly. */
export function handOverIfUnfit(
  replica: Replica,
  nodes: Registry['nodes'],
  disks: Pick<HungDisks, 'hangs' | 'mayLead'>,
  recentIndex: number | undefined,
): void {
  const { raw } = replica;
  if (!replica.isLeader || !replica.isServing) return;
  if (!isFull(nodes.get(raw.id)) && !disks.hangs(raw.id) && !replica.guard.blocksSnapshot) return;
  const status = replica.membershipStatus();
  if (!raw.isLeader || status.transferringTo !== undefined) return;
  const members = memberViews({ ...status, leader: raw.id, lastIndex: raw.basicStatus().lastIndex, recentIndex });
  const unfit = [...members].flatMap(([id, { isCaughtUp }]) => (isCaughtUp && isFit(id, nodes, disks) ? [] : id));
  replica.notifyCore(() => replica.membership.handOver(status.confState, unfit));
}

/** A node that is full, or whose disk hangs, would hand a leadership back. */
export function isFit(id: number, nodes: Registry['nodes'], disks: Pick<HungDisks, 'mayLead'>): boolean {
  return !isFull(nodes.get(id)) && disks.mayLead(id);
}
