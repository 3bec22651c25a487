/** The input of a plan: a shard's membership as its leader knows it, and what the registry wants. */
import type { ConfState } from '@kvorum/core/raft/snapshot.js';
import type { NodeRow, Registry } from '../registry/registry.js';
import type { MemberState, MemberViews } from './member-views.js';

export interface PlanView {
  readonly isSystemShard: boolean;
  readonly leader: number;
  readonly confState: ConfState;
  /** From a linearizable read. */
  readonly registry: Pick<Registry, 'cluster' | 'nodes' | 'unreadable'>;
  readonly members: MemberViews;
  /**
   * Voters of the system shard, which other shards prefer, so that the cluster depends on few nodes. Empty for the
   * system shard itself.
   */
  readonly preferred: readonly number[];
  /**
   * Learners that stay for now. The system shard keeps the members of other shards, because they need it to read the
   * registry. A node that still holds placed replicas also keeps the default keyspace.
   */
  readonly held: readonly number[];
}

/** The wanted state of a member: `lost` also if the registry does not know it, undefined if its row is unreadable. */
export function wantedState({ registry }: PlanView, nodeId: number): NodeRow['state'] {
  const { nodes, unreadable } = registry;
  if (unreadable.has(nodeId)) return 'active';
  return nodes.get(nodeId)?.state ?? 'lost';
}

export function pinOf({ registry: { nodes } }: PlanView, nodeId: number): NodeRow['pin'] {
  return nodes.get(nodeId)?.pin;
}

export function stateOf({ members }: PlanView, nodeId: number): MemberState {
  return members.get(nodeId)?.state ?? 'silent';
}

export function isLive({ members }: PlanView, nodeId: number): boolean {
  return members.get(nodeId)?.isLive === true;
}
