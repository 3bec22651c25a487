import assert from 'node:assert/strict';
import { test } from 'node:test';
import { newShardRow } from '../placement/keyspace-changes.js';
import { EMPTY_PLACEMENT, type KeyspaceRow, type ShardSplit } from '../registry/placement.js';
import type { NodeRow } from '../registry/registry.js';
import { whyNotDrained } from './drain-rules.js';

/** Node 3 should go. */
interface Given {
  readonly nodes: number;
  /** The voters of each keyspace. */
  readonly on: Readonly<Record<string, readonly number[]>>;
  readonly down?: readonly number[];
  readonly connected?: readonly number[];
  readonly lost?: readonly number[];
  readonly isPaused?: true;
  readonly state?: KeyspaceRow['state'];
  readonly split?: ShardSplit;
}

function why({
  nodes: count,
  on,
  down = [],
  connected = [],
  lost = [],
  isPaused,
  state = 'active',
  split,
}: Given): string | undefined {
  const nodes = new Map<number, NodeRow>();
  for (let nodeId = 1; nodeId <= count; nodeId += 1) {
    const row = { nodeId, incarnation: '', peerAddress: '', clientAddress: '', zone: '', version: '' };
    nodes.set(nodeId, { ...row, state: lost.includes(nodeId) ? 'lost' : 'active' });
  }
  const rows = Object.entries(on).map(([name, voters], at) => newShardRow(at + 2, name, 'empty', voters));
  const keyspaces = rows.map(({ id, keyspace: name, wanted }): [string, KeyspaceRow] => [
    name,
    { name, id, replicas: wanted.length, state, shards: [id] },
  ]);
  const placement = {
    ...EMPTY_PLACEMENT,
    keyspaces: new Map(keyspaces),
    shards: new Map(rows.map((row) => [row.id, { ...row, split }])),
    isPaused: isPaused === true,
  };
  return whyNotDrained(
    { nodes, placement },
    {
      nodeId: 3,
      isLost: lost.includes(3),
      isUp: (id) => !down.includes(id),
      isConnected: (id) => connected.includes(id),
    },
  );
}

const a = [1, 2, 3];
const cases: readonly (readonly [string, Given, string | undefined])[] = [
  ['it holds nothing', { nodes: 3, on: { a: [1, 2] }, isPaused: true }, undefined],
  [
    'a majority is only connected',
    { nodes: 4, on: { a }, down: [1, 2], connected: [2] },
    'node 2 is connected, but does not answer. To see why: kvorum health',
  ],
  ['another node can take its replica', { nodes: 4, on: { a } }, undefined],
  [
    'the parent of a split needs no taker',
    { nodes: 4, on: { a }, split: { phase: 'replaced', waitsFor: [2] } },
    undefined,
  ],
  [
    'the parent of a split waits for a node that is down',
    { nodes: 4, on: { a }, down: [2], split: { phase: 'replaced', waitsFor: [2] } },
    'node 2, which needs it to finish a split, does not answer. Start that node, or if it is gone for good: kvorum remove 2',
  ],
  ['it has the only replica', { nodes: 3, on: { a: [3] } }, undefined],
  [
    'all other nodes have the keyspace',
    { nodes: 3, on: { a, b: [3] } },
    'no other node can take its replica of keyspace a. First start another node with --join, or keep fewer replicas: kvorum keyspace alter a --replicas 2',
  ],
  [
    'a running node that is removed needs a replacement, too',
    { nodes: 3, on: { a, b: a, c: a, d: a, e: a, f: a, g: a }, lost: [3] },
    'no other node can take its replica of keyspaces a, b, c, d, e and 2 more. First start another node with --join, or keep fewer replicas: kvorum keyspace alter NAME --replicas 2',
  ],
  ['a machine that is gone needs none', { nodes: 3, on: { a }, lost: [3], down: [3] }, undefined],
  [
    'the node that should take over is down',
    { nodes: 4, on: { a }, down: [4] },
    'node 4, which should take a replica from it, does not answer. Start that node, or if it is gone for good: kvorum remove 4',
  ],
  [
    'rebalancing is paused',
    { nodes: 4, on: { a }, isPaused: true },
    'its replicas must move to other nodes, but rebalancing is paused. To continue: kvorum rebalance --resume',
  ],
  ['a repair ignores the pause', { nodes: 4, on: { a }, isPaused: true, lost: [3], down: [3] }, undefined],
  [
    'the keyspace has no majority',
    { nodes: 5, on: { a }, lost: [3], down: [2, 3] },
    'there is no majority to move the replicas of keyspace a. Start nodes 2, 3 again. If they are gone for good: kvorum recover --keyspace a',
  ],
  [
    'a drop waits for a node that may return',
    { nodes: 5, on: { a }, lost: [3], down: [2, 3], state: 'dropping' },
    'there is no majority to move the replicas of keyspace a. Start nodes 2, 3 again. If they are gone for good: kvorum remove 2, kvorum remove 3',
  ],
  ['but not for lost ones', { nodes: 5, on: { a }, lost: [2, 3], down: [2, 3], state: 'dropping' }, undefined],
];

for (const [name, given, expected] of cases) test(`draining a node: ${name}`, () => assert.equal(why(given), expected));
