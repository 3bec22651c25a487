/** Rows and reports of keyspaces, for tests of what operators see. */
import type { ReplicaReport } from '../../membership/calls/call-table.js';
import { newShardRow } from '../../membership/placement/keyspace-changes.js';
import {
  EMPTY_PLACEMENT,
  FIRST_PLACED_SHARD,
  type KeyspaceRow,
  type Placement,
  type ShardRow,
} from '../../membership/placement/placement.js';
import type { Reports } from '../keyspaces/keyspace-view.js';

export interface FakeKeyspace extends Partial<Pick<KeyspaceRow, 'replicas' | 'state'>> {
  /** The voters of its shard; without them it has none. */
  readonly on?: readonly number[];
  readonly row?: Partial<ShardRow>;
  /** Where a node's report differs from the row; `null`: the node has no replica. */
  readonly reports?: Readonly<Record<number, Partial<ReplicaReport> | null>>;
}

/** The first keyspace has shard 2. @param up the nodes that answer */
export function fakeKeyspaces(
  given: Readonly<Record<string, FakeKeyspace>>,
  up: readonly number[],
  isPaused = false,
): { readonly placement: Placement; readonly reports: Reports } {
  const keyspaces = new Map<string, KeyspaceRow>();
  const shards = new Map<number, ShardRow>();
  const reports = new Map(up.map((nodeId) => [nodeId, new Map<number, ReplicaReport>()]));
  for (const [name, { on, replicas = on?.length ?? 3, state = 'active', row, reports: own = {} }] of Object.entries(
    given,
  )) {
    const id = FIRST_PLACED_SHARD + keyspaces.size;
    keyspaces.set(name, { name, id, replicas, state, shards: on === undefined ? [] : [id] });
    if (on === undefined) continue;
    shards.set(id, { ...newShardRow(id, name, 'empty', on), voters: on, ...row });
    const report: ReplicaReport = {
      ...{ shard: id, term: 2, leader: on.find((nodeId) => up.includes(nodeId)), appliedIndex: 10 },
      ...{ voters: on, votersOutgoing: [], learners: [], keys: 5, bytes: 900, historyBytes: 100 },
      ...{ isCorrupt: false, sending: [] },
    };
    for (const nodeId of [...on, ...Object.keys(own).map(Number)]) {
      if (own[nodeId] !== null) reports.get(nodeId)?.set(id, { ...report, ...own[nodeId] });
    }
  }
  return { placement: { ...EMPTY_PLACEMENT, keyspaces, shards, isPaused }, reports };
}
