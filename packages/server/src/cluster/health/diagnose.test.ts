/** What health says about the nodes. Longer than 400 lines because the cases are one table. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterMember, ClusterView } from '../../membership/cluster-service.js';
import { fakeMember } from '../../membership/testing/fake-cluster-service.js';
import { EMPTY_REGISTRY } from '../../registry/registry.js';
import { reportsOf, unplacedVotes } from '../keyspaces/keyspace-view.js';
import { diagnose, type NodeAnswer, withoutTolerance } from './diagnose.js';
import type { NodeStats } from '../../membership/calls/call-table.js';

function view(members: readonly ClusterMember[], wantedVoters = 3): ClusterView {
  return { clusterId: '00000000000000aa', name: 'test', epoch: 1, wantedVoters, revision: 9, members, removed: [] };
}

function well(given: Partial<NodeStats> = {}): NodeAnswer {
  const indexes = { leader: 1, appliedIndex: 500, lastIndex: 500 };
  const stats = {
    ...{ nodeId: 1, incarnation: '', clusterId: '' },
    isReady: true,
    role: 'follower',
    ...indexes,
    syncs: { count: 900, p50: 1, p99: 3 },
    gossipHealthScore: 0,
    dataDir: '/my data',
  };
  return { stats: { ...stats, warnings: [], ...given } };
}

const leads = well({ role: 'leader' });
const silent: NodeAnswer = { error: 'no answer within 2000 ms', absence: 'unheard' };
const stopped: NodeAnswer = { error: 'connection refused', absence: 'stopped' };
const three = [1, 2, 3].map((id) => fakeMember(id));
const learner = (id: number, given: Partial<ClusterMember> = {}) => fakeMember(id, { membership: 'learner', ...given });

const gone: NodeAnswer = { error: 'its address is now used by node 6', absence: 'gone' };
const starting: NodeAnswer = { error: 'it is starting', absence: 'starting' };

interface Case {
  readonly what: string;
  readonly view: ClusterView;
  readonly answers: readonly NodeAnswer[];
  readonly status: string;
  readonly tolerated: number;
  readonly warnings: readonly string[];
}

const cases: readonly Case[] = [
  {
    what: 'a new cluster, one of whose nodes has not come',
    view: view(three),
    answers: [
      well({ leader: undefined, isReady: false, awaited: [{ nodeId: 3, obstacle: 'connection refused' }] }),
      well({ leader: undefined, isReady: false, awaited: [{ nodeId: 3, obstacle: 'connection refused' }] }),
      stopped,
    ],
    status: 'down',
    tolerated: 0,
    warnings: [
      'the new cluster starts when all its nodes have connected once; still missing: node 3 (10.0.0.3:2380), connection refused. Start the nodes that are down. If they are running, check that all nodes have the same option peers and matching peer TLS options, and check the network',
    ],
  },
  {
    what: 'all is well',
    view: view(three),
    answers: [leads, well(), well()],
    status: 'ok',
    tolerated: 1,
    warnings: [],
  },
  {
    what: 'a node alone that wants to be alone',
    view: view([fakeMember(1)], 1),
    answers: [leads],
    status: 'ok',
    tolerated: 0,
    warnings: [],
  },
  {
    what: 'five voters tolerate what is left of two failures',
    view: view(
      [1, 2, 3, 4, 5].map((id) => fakeMember(id, id === 5 ? { gossip: 'dead' } : {})),
      5,
    ),
    answers: [leads, well(), well(), well(), silent],
    status: 'degraded',
    tolerated: 1,
    warnings: [
      'node 5 (10.0.0.5:2380) does not answer (no answer within 2000 ms), and no learner can replace it: it may still run. If it has stopped, start it, or start another node with --join',
    ],
  },
  {
    what: 'a dead voter that a learner can replace',
    view: view([fakeMember(1), fakeMember(2), fakeMember(3, { gossip: 'dead' }), learner(4), learner(5)]),
    answers: [leads, well(), silent, well({ appliedIndex: 0, lastIndex: 0 }), well()],
    status: 'degraded',
    tolerated: 0,
    warnings: [
      'node 3 (10.0.0.3:2380) does not answer (no answer within 2000 ms): it may still run. If it has stopped, start it. If it stays down, node 4 (10.0.0.4:2380) becomes a voter in its place after deadNodeGraceMs (10 minutes by default)',
    ],
  },
  {
    what: 'a learner that is pinned, or far behind, takes no seat',
    view: view([
      fakeMember(1),
      fakeMember(2),
      fakeMember(3, { gossip: undefined }),
      learner(4, { pin: 'learner' }),
      learner(5),
    ]),
    answers: [
      well({ role: 'leader', appliedIndex: 60_500, lastIndex: 60_500 }),
      well({ appliedIndex: 60_499 }),
      silent,
      well({ appliedIndex: 60_500 }),
      well(),
    ],
    status: 'degraded',
    tolerated: 0,
    warnings: [
      'node 3 (10.0.0.3:2380) does not answer (no answer within 2000 ms): it may still run. If it has stopped, start it. The learner, node 4 (10.0.0.4:2380), is pinned in that role and does not take over by itself; to make it a voter: kvorum promote 4',
      'node 5 (10.0.0.5:2380) is 60,000 entries behind the leader. If the node does not catch up, check its disk, CPU and network',
    ],
  },
  {
    what: 'no quorum, told once',
    view: view(three),
    answers: [well({ leader: undefined, isReady: false }), silent, stopped],
    status: 'down',
    tolerated: 0,
    warnings: [
      "no quorum: 1 of 3 voters answers, 2 are needed. Start node 2 (10.0.0.2:2380) or node 3 (10.0.0.3:2380). If the missing voters are lost for good, stop node 1 (10.0.0.1:2380). Then on its machine see what can be saved: kvorum recover --plan --data-dir '/my data'",
    ],
  },
  {
    what: 'a quorum without a leader',
    view: view(three),
    answers: [1, 2, 3].map(() => well({ leader: undefined })),
    status: 'down',
    tolerated: 1,
    warnings: [
      'no leader: an election usually takes a second or two. If there is still no leader after that, check that the voters reach each other on their peer ports',
    ],
  },
  {
    what: 'a single node that knows why it does not lead',
    view: view([fakeMember(1)], 1),
    answers: [well({ leader: undefined, problems: [{ code: 'REPLICA_CORRUPT', message: 'its copy is corrupt' }] })],
    status: 'down',
    tolerated: 0,
    warnings: [
      'node 1 (10.0.0.1:2380): its copy is corrupt',
      'no leader: an election usually takes a second or two. If there is still no leader after that, read the log of node 1 (10.0.0.1:2380)',
    ],
  },
  {
    what: 'an even number of voters',
    view: view([...three, fakeMember(4)]),
    answers: [leads, well(), well(), well()],
    status: 'degraded',
    tolerated: 1,
    warnings: ['a cluster of 4 voters survives no more failures than a cluster of 3: use an odd number of voters'],
  },
  {
    what: 'a new cluster whose learners catch up',
    view: view([fakeMember(1), learner(2), learner(3)]),
    answers: [leads, well(), well()],
    status: 'degraded',
    tolerated: 0,
    warnings: [
      'the cluster should have 3 voters, but has 1: 2 learners will become voters after catching up; there is nothing to do',
    ],
  },
  {
    what: 'learners that wait for a copy with damaged values',
    view: view([fakeMember(1), learner(2), learner(3)]),
    answers: [
      well({ role: 'leader', warnings: ['damage'], problems: [{ code: 'VALUES_DAMAGED', message: 'damage' }] }),
      well(),
      well(),
    ],
    status: 'degraded',
    tolerated: 0,
    warnings: [
      'the cluster should have 3 voters, but has 1: 2 learners will become voters after catching up; damaged values can prevent that, so mend those first',
      'node 1 (10.0.0.1:2380): damage',
    ],
  },
  {
    what: 'a new cluster that wants more nodes',
    view: view([fakeMember(1), learner(2)], 5),
    answers: [leads, well()],
    status: 'degraded',
    tolerated: 0,
    warnings: [
      'the cluster should have 5 voters, but has 1, and only 1 learner to promote: start 3 more nodes with --join, or lower the number of voters with kvorum members --voters 1',
    ],
  },
  {
    what: 'a slow disk, a damaged replica and gossip that disagrees',
    view: view([fakeMember(1), fakeMember(2, { gossip: 'dead' }), fakeMember(3, { gossip: 'suspect' })]),
    answers: [
      leads,
      well({ syncs: { count: 200, p50: 20, p99: 180.4 } }),
      well({ problems: [{ code: 'REPLICA_CORRUPT', message: 'its replica is corrupt; replace the node' }] }),
    ],
    status: 'degraded',
    tolerated: 1,
    warnings: [
      'node 3 (10.0.0.3:2380): its replica is corrupt; replace the node',
      'slow log syncs on node 2 (10.0.0.2:2380): 1% take 180 ms or more. That time includes waiting for CPU. If the node has CPU to spare, use a faster disk, or one that no other program uses',
      'node 2 (10.0.0.2:2380) answers, but gossip says that it is dead: check that its gossip port is open for UDP and TCP, and that gossipProtocol is the same on all nodes',
      'node 3 (10.0.0.3:2380) answers, but gossip suspects that it is dead: check that its gossip port is open for UDP and TCP, and that gossipProtocol is the same on all nodes',
    ],
  },
  {
    what: 'a network that is cut for this node only, and a dead learner',
    view: view([...three, learner(4, { gossip: 'dead' })]),
    answers: [leads, well(), silent, silent],
    status: 'degraded',
    tolerated: 0,
    warnings: [
      'node 3 (10.0.0.3:2380) does not answer (no answer within 2000 ms), but gossip says that it is alive: check the network between node 3 and the node that you asked',
      'node 4 (10.0.0.4:2380) does not answer (no answer within 2000 ms): it may still run. If it has stopped, start it, or remove it with kvorum remove 4',
    ],
  },
  {
    what: 'a cluster of fixed nodes, which nobody can join',
    view: view([1, 2, 3].map((id) => fakeMember(id, { gossip: undefined }))),
    answers: [leads, well(), stopped],
    status: 'degraded',
    tolerated: 0,
    warnings: [
      'node 3 (10.0.0.3:2380) does not answer (connection refused), and no learner can replace it: start it, with an empty data directory if its data is lost',
    ],
  },
  {
    what: 'processes that have just ended, while gossip still calls them alive',
    view: view([...three, learner(4)]),
    answers: [leads, well(), stopped, stopped],
    status: 'degraded',
    tolerated: 0,
    warnings: [
      'node 3 (10.0.0.3:2380) does not answer (connection refused), and no learner can replace it: start it, or start another node with --join',
      'node 4 (10.0.0.4:2380) does not answer (connection refused): start it, or remove it with kvorum remove 4',
    ],
  },
  {
    what: 'a node that hung up, which is no matter of the network',
    view: view(three),
    answers: [leads, well(), { error: 'connection lost' }],
    status: 'degraded',
    tolerated: 0,
    warnings: [
      'node 3 (10.0.0.3:2380) does not answer (connection lost), but gossip says that it is alive: wait a moment, then read the log of node 3',
    ],
  },
  {
    what: 'a voter whose data is gone, and a new node at its address',
    view: view([fakeMember(1), fakeMember(2), fakeMember(3, { gossip: 'dead' }), learner(4)]),
    answers: [leads, well(), gone, well()],
    status: 'degraded',
    tolerated: 0,
    warnings: [
      'node 3 (10.0.0.3:2380) is gone: its address is now used by node 6. A learner takes the place of node 3 after deadNodeGraceMs (10 minutes by default); to do that at once: kvorum remove 3',
    ],
  },
  {
    what: 'the same before the new node has caught up, and a learner that is gone',
    view: view([fakeMember(1), fakeMember(2), fakeMember(3), learner(4), learner(5)]),
    answers: [leads, well(), gone, well({ appliedIndex: -5_000 }), gone],
    status: 'degraded',
    tolerated: 0,
    warnings: [
      'node 3 (10.0.0.3:2380) is gone: its address is now used by node 6. The cluster replaces node 3 with node 4 (10.0.0.4:2380), which has to catch up first; there is nothing to do',
      'node 5 (10.0.0.5:2380) is gone: its address is now used by node 6. Remove node 5 from the cluster: kvorum remove 5',
    ],
  },
  {
    what: 'nodes that start need nothing but time',
    view: view(three),
    answers: [well({ leader: undefined, isReady: false }), starting, gone],
    status: 'down',
    tolerated: 0,
    warnings: [
      'no quorum: 1 of 3 voters answers, 2 are needed. Wait for the voters that are starting',
      'node 2 (10.0.0.2:2380) is starting: wait a moment',
      'node 3 (10.0.0.3:2380) is gone: its address is now used by node 6. Without a quorum, it cannot be replaced or removed',
    ],
  },
  {
    what: 'a recovery needs the data of all remaining nodes',
    view: view([...three, learner(4)]),
    answers: [well({ leader: undefined, dataDir: '/a' }), stopped, stopped, well({ leader: undefined, dataDir: '/b' })],
    status: 'down',
    tolerated: 0,
    warnings: [
      'no quorum: 1 of 3 voters answers, 2 are needed. Start node 2 (10.0.0.2:2380) or node 3 (10.0.0.3:2380). If the missing voters are lost for good, stop node 1 (10.0.0.1:2380) and node 4 (10.0.0.4:2380). Then with their data directories on one machine, each as a --data-dir, see what can be saved: kvorum recover --plan --data-dir /a --data-dir /b',
    ],
  },
  {
    what: 'a node in memory must not be stopped for a recovery',
    view: view(three),
    answers: [well({ leader: undefined, dataDir: undefined }), stopped, stopped],
    status: 'down',
    tolerated: 0,
    warnings: [
      'no quorum: 1 of 3 voters answers, 2 are needed. Start node 2 (10.0.0.2:2380) or node 3 (10.0.0.3:2380). If the missing voters are lost for good, save the keys that are in memory, to restore them into a new cluster: kvorum backup kvorum.backup --serializable -e 10.0.0.1:2379',
    ],
  },
  {
    what: 'a node that has just joined knows no voters',
    view: view([fakeMember(1, { membership: 'none' })]),
    answers: [well({ leader: undefined, isReady: false })],
    status: 'down',
    tolerated: 0,
    warnings: ['the node that answered has no copy of the data yet: wait, or ask another node (--endpoint)'],
  },
  {
    what: 'seats that nobody can take',
    view: view([fakeMember(1), fakeMember(2, { state: 'lost', gossip: 'dead' }), fakeMember(3, { state: 'leaving' })]),
    answers: [leads, silent, well()],
    status: 'degraded',
    tolerated: 0,
    warnings: [
      'node 2 (10.0.0.2:2380) has lost its data and does not vote, and no learner can replace it: start a node with --join and an empty data directory',
      'node 3 (10.0.0.3:2380) is leaving, and no learner can replace it: start a node with --join and an empty data directory',
    ],
  },
];

for (const { what, view: seen, answers, status, tolerated, warnings } of cases) {
  test(`health: ${what}`, () => {
    const byNode = new Map(answers.map((answer, at) => [at + 1, answer]));
    const voters = seen.members.flatMap(({ nodeId, membership }) => (membership === 'voter' ? nodeId : []));
    const votes = unplacedVotes(EMPTY_REGISTRY, reportsOf(byNode), () => voters);
    const health = diagnose(seen, byNode, undefined, { votes, areRightsOn: false });
    assert.deepEqual(health.warnings, warnings);
    assert.deepEqual([health.status, health.toleratedFailures], [status, tolerated]);
    const unsure = withoutTolerance({ ...health, toleratedFailures: 1, toleratesZoneFailure: true });
    assert.deepEqual([unsure.toleratedFailures, unsure.toleratesZoneFailure], [0, false]);
    assert.deepEqual(
      health.nodes.map(({ nodeId }) => nodeId),
      seen.members.map(({ nodeId }) => nodeId),
    );
  });
}

test('a node that does not answer is reported with the reason, and the lag is relative to the leader', () => {
  const answers = new Map([
    [1, well({ role: 'leader', lastIndex: 510 })],
    [2, silent],
  ]);
  const [first, second, third] = diagnose(view(three), answers).nodes;
  assert.deepEqual(first, {
    nodeId: 1,
    isReady: true,
    role: 'leader',
    lagEntries: 10,
    syncMs: { p50: 1, p99: 3 },
    gossipHealthScore: 0,
    warnings: [],
    problems: [],
    error: undefined,
  });
  assert.deepEqual([second?.isReady, second?.role, second?.error], [false, 'unknown', 'no answer within 2000 ms']);
  assert.equal(third?.error, 'not asked');
});

test("a node's own warnings keep their codes, and an answer of a node that is too old to have codes does no harm", () => {
  const problems = [{ code: 'DISK_FULL', message: 'full' }];
  const answers = [leads, well({ warnings: ['full'], problems }), well({ warnings: ['old'] })];
  assert.deepEqual(diagnose(view(three), new Map(answers.map((answer, at) => [at + 1, answer]))).problems, [
    { code: 'DISK_FULL', message: 'node 2 (10.0.0.2:2380): full', nodeId: 2 },
  ]);
});

test('a problem of one node or of the voters has its code', () => {
  const withThird = (given: Partial<ClusterMember>) => three.with(2, fakeMember(3, given));
  for (const [code, nodeId, members, others] of [
    ['NODE_UNREACHABLE', 3, three, [silent]],
    ['NODE_BEHIND', 3, three, [well({ appliedIndex: -10_000 })]],
    ['NO_REPLACEMENT', 3, withThird({ state: 'leaving' }), [well()]],
    ['GOSSIP_BLOCKED', 3, withThird({ gossip: 'dead' }), [well()]],
    ['EVEN_VOTERS', undefined, [...three, fakeMember(4)], [well(), well()]],
  ] as const) {
    const answers = new Map([leads, well(), ...others].map((answer, at) => [at + 1, answer]));
    const found = diagnose(view(members), answers).problems.map((problem) => [problem.code, problem.nodeId]);
    assert.deepEqual(found, [[code, nodeId]]);
  }
});

test('a clock is wrong if it is far from most others; nodes of older versions have none', () => {
  const named = (...seconds: readonly (number | undefined)[]) => {
    const answers = seconds.map((ahead, at): [number, NodeAnswer] => [
      at + 1,
      { ...well(), ...(ahead !== undefined && { clockAheadMs: ahead * 1000 }) },
    ]);
    const { problems } = diagnose(view(seconds.map((_, at) => fakeMember(at + 1))), new Map(answers));
    return problems.flatMap(({ code, nodeId }) => (code === 'CLOCK_WRONG' ? [nodeId] : []));
  };
  assert.deepEqual([named(0), named(0, 9, 4), named(0, undefined, undefined)], [[], [], []]);
  assert.deepEqual([named(0, 60, 60), named(0, 60), named(0, 0, 60, 0, -60)], [[1], [1, 2], [3, 5]]);
});

test('nodes that report no links count as connected', () => {
  const tolerated = (...links: readonly (readonly number[] | undefined)[]) => {
    const replica = {
      shard: 1,
      term: 1,
      leader: 1,
      appliedIndex: 1,
      voters: [1, 2, 3],
      votersOutgoing: [],
      learners: [],
    };
    const replicas = [{ ...replica, keys: 0, bytes: 0, historyBytes: 0, isCorrupt: false, sending: [] }];
    const answers = new Map(
      links.map((ids, at) => [at + 1, well({ links: ids?.map((nodeId) => ({ nodeId })), replicas })]),
    );
    const votes = unplacedVotes(EMPTY_REGISTRY, reportsOf(answers), () => [1, 2, 3]);
    return diagnose(view(three), answers, undefined, { votes, areRightsOn: false }).toleratedFailures;
  };
  assert.deepEqual([tolerated([2, 3], undefined, undefined), tolerated([2, 3], [1], undefined)], [1, 0]);
});
