import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLog } from '../../env/silent-log.js';
import { ManualClock } from '../../env/testing/manual-clock.js';
import { resolveOptions } from '../../options/resolve-options.js';
import { PeerCallError } from '../../transport/calls/peer-call-error.js';
import { joinCall, type JoinRequest } from '../calls/call-table.js';
import { encodeBody } from '../calls/peer-calls.js';
import { fakeAsk } from '../testing/fake-ask.js';
import type { GossipMeta } from '../gossip-meta.js';
import { ClusterSearch, JoinRefusedError } from './cluster-search.js';

const id = (digit: number): string => `${digit}`.repeat(16);
const request = {
  ...{ clusterName: 'kvorum', incarnation: id(9), peerAddress: 'new:1', clientAddress: '', zone: '', version: '1' },
  ...{ protocolMin: 1, protocolMax: 3 },
};

type RefusalOf = (to: string, request: JoinRequest) => PeerCallError | undefined;
const unavailable: RefusalOf = (to) => new PeerCallError('UNAVAILABLE', `${to} has no leader`, true);

/** A node that looks for a cluster, with the members that gossip reports. */
class Search {
  readonly clock = new ManualClock();
  readonly said: string[] = [];
  readonly asked: string[] = [];
  /** Address → its cluster. */
  readonly clusterMembers: Map<string, string>;
  /** Members of other clusters. */
  readonly unknownPeers: GossipMeta[] = [];
  /** Peer addresses of nodes whose gossip runs at the configured addresses. */
  named: readonly string[] = [];
  /** Addresses that did not answer. */
  readonly failures = new Map<string, string>();
  /** Its own gossip address. */
  address = '10.0.0.9:7946';
  readonly #refusalOf: RefusalOf;
  readonly #ending = new AbortController();
  readonly result;

  constructor(
    clusterMembers: Readonly<Record<string, string>>,
    knownPeers: readonly string[] = [],
    refusalOf: RefusalOf = () => undefined,
    wanted: Partial<JoinRequest> = {},
    join = '10.0.0.1',
  ) {
    this.#refusalOf = refusalOf;
    this.clusterMembers = new Map(Object.entries(clusterMembers));
    const log = { ...silentLog, info: (line: string) => void this.said.push(line) };
    const address = (): string => this.address;
    const gossip = {
      get address() {
        return address();
      },
      join: () => undefined,
      meet: () => Promise.resolve(),
      failures: () => this.failures,
      living: () => [...this.#living(), ...this.unknownPeers],
      livingAt: () => this.#living().filter(({ peerAddress }) => this.named.includes(peerAddress)),
      onChange: () => () => undefined,
    };
    const ask = fakeAsk((to, _name, body) => this.#answer(to, joinCall.request.decode(body)));
    const targets = resolveOptions({ join }).join;
    const search = new ClusterSearch(
      { clock: this.clock, log, gossip, ask },
      { request: { ...request, ...wanted }, targets, knownPeers, expected: 0, signal: this.#ending.signal },
    );
    this.result = search.run();
    this.result.catch(() => undefined);
  }

  async pass(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second += 1) {
      for (let turn = 0; turn < 50; turn += 1) await Promise.resolve();
      this.clock.advance(1_000);
    }
  }

  async end(): Promise<void> {
    this.#ending.abort(new Error('over'));
    await assert.rejects(this.result, /over/);
  }

  #living(): readonly GossipMeta[] {
    return [...this.clusterMembers].map(([peerAddress, clusterId], at) => {
      return { ...request, incarnation: id(at), nodeId: 1, peerAddress, clusterId, expectedNodes: 0 };
    });
  }

  async #answer(to: string, asked: JoinRequest): Promise<Uint8Array> {
    this.asked.push(to);
    const refusal = this.#refusalOf(to, asked);
    if (refusal !== undefined) throw refusal;
    return encodeBody({
      clusterId: this.clusterMembers.get(to) ?? id(7),
      epoch: 1,
      nodeId: 5,
      firstVoters: [1],
      nodes: [],
    });
  }
}

test('if there are two clusters with its name, a node joins neither until one is gone', async () => {
  const search = new Search({ 'a:1': id(1), 'b:1': id(2) });
  await search.pass(5);
  assert.deepEqual(search.asked, []);
  assert.match(search.said[0] ?? '', /^found 2 clusters named kvorum, .*1{16} at a:1, 2{16} at b:1\./);
  search.clusterMembers.delete('a:1');
  await search.pass(2);
  const found = await search.result;
  assert.equal(found.kind === 'joined' && found.answer.clusterId, id(2));
});

test('of two clusters, a node joins the one behind a name for all nodes; a single host may have created another cluster', async () => {
  const clusterMembers = { 'a:1': id(1), 'b:1': id(2), 'b:2': id(2) };
  for (const [join, named, asked] of [
    ['dns://kvorum-peers', ['b:1', 'b:2'], ['b:1']],
    ['dns://kvorum-peers', ['a:1', 'b:1'], []],
    ['dns://kvorum-peers', [], []],
    ['10.0.0.1', ['a:1'], []],
    ['dns://kvorum-peers,10.0.0.1', ['a:1'], []],
  ] as const) {
    const search = new Search(clusterMembers, [], undefined, {}, join);
    search.named = named;
    await search.pass(5);
    assert.deepEqual(search.asked, asked, `${join} ${named.join()}`);
    if (asked.length === 0) await search.end();
  }
});

test('a node of one of two clusters returns to the nodes that it knows', async () => {
  const search = new Search({ 'a:1': id(1), 'b:1': id(2) }, ['c:1']);
  await search.pass(2);
  assert.deepEqual(search.asked, ['c:1']);
  assert.equal((await search.result).kind, 'joined');
});

test('a long search logs each message twice a minute, however many nodes it asks', async () => {
  const search = new Search({ 'a:1': id(1), 'b:1': id(1), 'c:1': id(1) }, [], unavailable);
  await search.pass(59);
  assert.ok(search.asked.length > 100, `${search.asked.length}`);
  assert.equal(search.said.length, 2 * 3, search.said.join('\n'));
  await search.end();
});

test("one node's answer about the requested id is enough, even if others are unreachable", async () => {
  const taken: RefusalOf = (to, { nodeId }) => {
    if (to !== 'a:1') return unavailable(to, request);
    return nodeId === undefined ? undefined : new PeerCallError('NODE_ID_TAKEN', 'the id is taken', false);
  };
  const search = new Search({ 'a:1': id(1), 'b:1': id(1) }, ['old:1'], taken, { nodeId: 2 });
  await search.pass(3);
  assert.equal((await search.result).kind, 'joined');
});

test('any node can refuse a removed data directory for good; a node of another cluster speaks only for itself', async () => {
  const refusing = (code: string): RefusalOf => {
    return (to) => (to === 'a:1' ? new PeerCallError(code, 'no', false) : unavailable(to, request));
  };
  const removed = new Search({ 'a:1': id(1), 'b:1': id(1) }, [], refusing('REMOVED'));
  await removed.pass(2);
  await assert.rejects(removed.result, (error) => error instanceof JoinRefusedError && error.wasRemoved);
  const lost = new Search({ 'a:1': id(1), 'b:1': id(1) }, [], refusing('OTHER_CLUSTER'));
  await lost.pass(5);
  await lost.end();
});

test('another cluster at a former address does not end a search with other addresses', async () => {
  const former: RefusalOf = (to) => (to === 'old:1' ? new PeerCallError('OTHER_CLUSTER', 'no', false) : undefined);
  const search = new Search({}, ['old:1'], former);
  await search.pass(2);
  search.clusterMembers.set('a:1', id(1));
  await search.pass(2);
  assert.equal((await search.result).kind, 'joined');
});

test('a search without a result says why, if known', async () => {
  const search = new Search({});
  await search.pass(1);
  search.failures.set('10.0.0.1:7946', 'refuses connections');
  await search.pass(2);
  search.failures.clear();
  search.address = '10.0.0.1:7946';
  await search.pass(2);
  search.address = '';
  search.unknownPeers.push({ ...request, clusterName: 'blue', nodeId: 1, clusterId: id(3), expectedNodes: 0 });
  await search.pass(2);
  assert.deepEqual(search.said, [
    'looking for cluster kvorum at 10.0.0.1:7946',
    'looking for cluster kvorum at 10.0.0.1:7946, but 10.0.0.1:7946 refuses connections',
    'looking for cluster kvorum at 10.0.0.1:7946, but that is the address of this node itself: set the option join to the address of another node, or start the first node with the option bootstrap',
    'looking for cluster kvorum at 10.0.0.1:7946, but the cluster there is named blue: check the option clusterName',
  ]);
  await search.end();
});
