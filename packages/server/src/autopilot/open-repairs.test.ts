import assert from 'node:assert/strict';
import { test } from 'node:test';
import { confStateOf } from '@kvorum/core/raft/snapshot.js';
import { FakeCluster } from '../cluster/testing/fake-cluster.js';
import { type FakeKeyspace, fakeKeyspaces } from '../cluster/testing/fake-keyspaces.js';
import { openRepairs } from './open-repairs.js';

interface Given {
  /** Default: 4. */
  readonly nodes?: number;
  readonly gone?: readonly number[];
  /** Not connected, but not given up either. */
  readonly down?: readonly number[];
  readonly isPaused?: boolean;
  readonly keyspace?: FakeKeyspace;
}

/** For a shard of each kind with these voters, which should have three. */
function repairsOf(voters: number[], { nodes = 4, gone = [], down = [], isPaused, keyspace }: Given): string[] {
  const cluster = new FakeCluster(Array.from({ length: nodes }, (_, at) => at + 1));
  cluster.wantVoters({ wantedVoters: 3, minimumVoters: 0 });
  const { registry } = cluster;
  const { placement } = fakeKeyspaces({ a: { on: voters, replicas: 3, ...keyspace } }, [], isPaused);
  const view = { gone, isConnected: (id: number) => !gone.includes(id) && !down.includes(id) };
  return [
    openRepairs({ ...view, registry, confStates: [confStateOf(voters)] }),
    openRepairs({ ...view, registry: { ...registry, placement }, confStates: [] }),
  ].map(([repair]) => (repair === undefined ? 'none' : repair.isBlocked ? 'blocked' : 'open'));
}

const three = [1, 2, 3];
const cases: readonly (readonly [what: string, voters: number[], given: Given, unplaced: string, placed?: string])[] = [
  ['the cluster only grows', three, { keyspace: { row: { planned: [1, 2, 4] } } }, 'none'],
  ['a voter is gone', three, { gone: [3] }, 'open'],
  ['the same in a pause', three, { gone: [3], isPaused: true }, 'open'],
  ['a voter is only down', three, { down: [3] }, 'none'],
  ['another node is gone', three, { nodes: 5, gone: [4] }, 'none'],
  ['no node can take over', three, { nodes: 3, gone: [3] }, 'none'],
  ['the node that would take over is down', three, { gone: [3], down: [4] }, 'blocked'],
  ['no majority', three, { gone: [3], down: [2] }, 'blocked'],
  ['too few voters', [1, 2], {}, 'open'],
  ['too few voters in a pause', [1, 2], { isPaused: true }, 'open', 'none'],
  ['the second of three nodes', [1], { nodes: 2 }, 'none', 'open'],
  ['a corrupt replica', three, { keyspace: { row: { corrupt: [3] } } }, 'none', 'open'],
  ['two corrupt replicas', three, { keyspace: { row: { corrupt: [2, 3] } } }, 'none', 'blocked'],
  ['a dropped keyspace', three, { gone: [3], keyspace: { state: 'dropping' } }, 'open', 'none'],
];

for (const [what, voters, given, unplaced, placed = unplaced] of cases)
  test(`open repairs: ${what}`, () => assert.deepEqual(repairsOf(voters, given), [unplaced, placed]));
