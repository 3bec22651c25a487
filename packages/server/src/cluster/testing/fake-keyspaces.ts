/** Rows and reports of keyspaces, for tests of what operators see. */
import { slotCount } from '@kvorum/protocol';
import type { ReplicaReport } from '../../membership/calls/call-table.js';
import { newShardRow } from '../../placement/keyspace-changes.js';
import {
  EMPTY_PLACEMENT,
  FIRST_PLACED_SHARD,
  type KeyspaceRow,
  type Placement,
  type ShardRow,
} from '../../registry/placement.js';
import type { Reports, SeenReplica } from '../keyspaces/keyspace-view.js';

export interface FakeKeyspace extends Partial<Pick<KeyspaceRow, 'replicas' | 'state'>> {
  /** The voters of its shard; without them it has none. */
  readonly on?: readonly number[];
  /** Instead of `on`, for a sharded keyspace: the voters of each shard. */
  readonly shards?: readonly (readonly number[])[];
  readonly row?: Partial<ShardRow>;
  /** Where a node's report differs from the row; `null`: the node has no replica. */
  readonly reports?: Readonly<Record<number, Partial<SeenReplica> | null>>;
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
  let nextId = FIRST_PLACED_SHARD;
  for (const [name, keyspace] of Object.entries(given)) {
    const all = keyspace.shards ?? (keyspace.on === undefined ? [] : [keyspace.on]);
    const { replicas = all[0]?.length ?? 3, state = 'active', row, reports: own = {} } = keyspace;
    const isSharded = keyspace.shards === undefined ? undefined : true;
    const width = slotCount / all.length;
    keyspaces.set(name, { name, id: nextId, replicas, state, isSharded, shards: all.map((_, at) => nextId + at) });
    for (const [at, on] of all.entries()) {
      const id = nextId + at;
      shards.set(id, { ...newShardRow(id, name, 'empty', on, [at * width, (at + 1) * width]), voters: on, ...row });
      const report: ReplicaReport = {
        ...{ shard: id, term: 2, leader: on.find((nodeId) => up.includes(nodeId)), appliedIndex: 10 },
        ...{ voters: on, votersOutgoing: [], learners: [], keys: 5, bytes: 900, historyBytes: 100 },
        ...{ isCorrupt: false, sending: [] },
      };
      for (const nodeId of [...on, ...Object.keys(own).map(Number)]) {
        if (own[nodeId] !== null) reports.get(nodeId)?.set(id, { ...report, ...own[nodeId] });
      }
    }
    nextId += Math.max(1, all.length);
  }
  return { placement: { ...EMPTY_PLACEMENT, keyspaces, shards, isPaused }, reports };
}
