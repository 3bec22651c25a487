import assert from 'node:assert/strict';
import { mock, test } from 'node:test';
import { newMessage } from '@kvorum/core/raft/message.js';
import type { Address } from '../env/network.js';
import { AdmittedRuns, type RunFinder } from './admitted-runs.js';
import type { OnForwardingLink } from './forwarding-links.js';
import { Cluster } from './testing/cluster.js';
import { identityOf, incarnationOf, MemoryIdentities, makeNode, type TestNode } from './testing/rig.js';
import { createSeededRandom } from '../env/testing/seeded-random.js';

/** Node 1 is registered at `a:1`; `running` has the run id at each address. */
function setUp(running: Record<string, string>) {
  const seen = { asked: [] as string[], replaced: 0, wrong: [] as string[], isConnected: false, registered: 'a:1' };
  const runs = new AdmittedRuns({
    clock: { nowMs: () => 0 },
    finder: {
      registeredAddress: () => seen.registered,
      runAt: async (address) => {
        seen.asked.push(address);
        return running[address];
      },
    },
    isConnected: () => seen.isConnected,
    onReplaced: () => (seen.replaced += 1),
    onWrongAddress: (_, address) => seen.wrong.push(address),
  });
  const admits = async (runId: string, peerAddress: string, isDialed = false): Promise<boolean> =>
    (await runs.check({ nodeId: 1, incarnation: incarnationOf(1), runId, peerAddress }, isDialed)) === undefined;
  return { seen, admits, runs };
}

test('a node that was reached at its address is admitted without a question', async () => {
  const { seen, admits } = setUp({});
  assert.ok((await admits('x', 'a:1', true)) && (await admits('y', 'a:1', true)));
  assert.deepEqual(seen.asked, []);
});

test('a node that restarts at its address is admitted if it answers there, or nobody does', async () => {
  for (const answers of [true, false]) {
    const running: Record<string, string> = {};
    const { admits } = setUp(running);
    for (const runId of ['x', 'y', '']) {
      if (answers) running['a:1'] = runId;
      assert.ok(await admits(runId, runId === '' ? '' : 'a:1'));
    }
  }
});

test('copies with the address of their original are refused at first sight, and also while it is silent', async () => {
  const running: Record<string, string> = { 'a:1': 'x' };
  const { admits, runs } = setUp(running);
  const copies = async () => [await admits('copy', 'a:1'), await admits('other', 'a:1')];
  assert.deepEqual(await copies(), [false, false]);
  assert.equal(runs.refused().length, 1);
  delete running['a:1'];
  assert.deepEqual(await copies(), [false, false]);
  assert.ok(await admits('restarted', 'a:1'));
  // Two machines had one IP address, and the operator has stopped the one that got the packets.
  running['a:1'] = 'copy';
  assert.deepEqual(await copies(), [true, false]);
});

test('a process at a new address is admitted after one question, if nobody or that process answers', async () => {
  for (const running of [{}, { 'a:1': 'x' }]) {
    const { seen, admits } = setUp(running);
    assert.deepEqual(await Promise.all([admits('x', 'b:1'), admits('x', 'b:1')]), [true, true]);
    assert.ok(await admits('x', 'b:1'));
    assert.deepEqual(seen.asked, ['a:1']);
  }
});

test('a second process is refused as long as the first answers', async () => {
  const running: Record<string, string> = { 'a:1': 'x' };
  const { seen, admits } = setUp(running);
  assert.deepEqual([await admits('copy', 'b:1'), await admits('copy', 'b:1')], [false, false]);
  assert.deepEqual([seen.replaced, seen.wrong], [0, ['b:1', 'b:1']]);
  delete running['a:1'];
  assert.ok(await admits('copy', 'b:1'));
});

test('a copy that gives the address of its original, or none, is refused, also when the connection breaks', async () => {
  for (const [runId, address] of [
    ['copy', 'a:1'],
    ['', ''],
  ] as const) {
    const { seen, admits } = setUp({ 'a:1': 'x' });
    assert.ok(await admits('x', 'a:1'));
    for (const isConnected of [true, false]) {
      seen.isConnected = isConnected;
      assert.equal(await admits(runId, address), false);
    }
    assert.ok(!seen.wrong.includes('a:1'));
  }
});

test('a node that has moved keeps its place before the registry has its address', async () => {
  const { admits } = setUp({ 'b:1': 'x', 'c:1': 'copy' });
  assert.deepEqual([await admits('x', 'b:1'), await admits('copy', 'c:1')], [true, false]);
});

test('if a copy got in while its original was silent, the process at the registered address stays', async () => {
  for (const registered of ['a:1', 'b:1']) {
    const running: Record<string, string> = { 'b:1': 'copy' };
    const { seen, admits } = setUp(running);
    assert.ok(await admits('copy', 'b:1'));
    Object.assign(seen, { isConnected: true, registered });
    running['a:1'] = 'x';
    const isOriginal = registered === 'a:1';
    assert.deepEqual([await admits('x', 'a:1'), await admits('copy', 'b:1')], [isOriginal, !isOriginal]);
    assert.equal(seen.replaced, isOriginal ? 1 : 0);
  }
});

const COPY: Address = { host: 'copy', port: 2380 };
const ignoreFrames: OnForwardingLink = () => ({ onFrame() {}, onDrain() {}, onClosed() {} });

/** Two connected nodes, and a copy of the node `copied` that the other one has to judge. */
async function withCopy(copied: number) {
  const cluster = new Cluster(2);
  const other = 3 - copied;
  const running: Record<string, string> = { [`n${copied}:2380`]: `run-${copied}` };
  const finder: RunFinder = { registeredAddress: (id) => `n${id}:2380`, runAt: async (address) => running[address] };
  const judge = await cluster.start(other, undefined, undefined, {}, { finder, onForwarding: ignoreFrames });
  const original = await cluster.start(copied);
  await cluster.pass(300);
  assert.equal(judge.handler.events.splice(0).at(-1), `connected ${copied}`);
  const identities = new MemoryIdentities([other]);
  identities.meet(other);
  const copy = makeNode(
    { clock: cluster.clock, random: createSeededRandom(2), network: cluster.network.host(COPY.host) },
    { ...identityOf(copied), runId: 'copy', peerAddress: 'copy:2380' },
    new Map([...cluster.addresses, [copied, COPY]]),
    {},
    identities,
    { onForwarding: ignoreFrames },
  );
  await copy.transport.start(copy.handler);
  return { cluster, other, running, judge, original, copy };
}

/** What becomes of a snapshot and of a connection for forwarding. */
async function tryPurposes(cluster: Cluster, { transport }: TestNode, to: number): Promise<string[]> {
  const results: string[] = [];
  const snapshot = { message: newMessage('MsgSnap', to, 3 - to), chunks: (async function* () {})() };
  transport.sendSnapshot(to, 1, snapshot).then(
    (result) => results.push(result),
    (error: Error) => results.push(error.message),
  );
  const onLink: OnForwardingLink = (link) => {
    results.push('open');
    return ignoreFrames(link);
  };
  transport.dialForwarding(to, onLink, (reason) => results.push(reason));
  await cluster.pass(100);
  return results;
}

for (const copied of [1, 2]) {
  test(`a copy of node ${copied} gets no connection for any purpose, whoever opens it`, async () => {
    const { cluster, other, judge, copy } = await withCopy(copied);
    await cluster.pass(6_000);
    const refusal = new RegExp(`node ${copied} already runs at n${copied}:2380`);
    assert.equal(copy.handler.refusals.at(-1)?.refusal.reason, 'secondProcess');
    const results = await tryPurposes(cluster, copy, other);
    // As if gossip had the address of the copy.
    judge.transport.setPeers(new Map([[copied, COPY]]));
    results.push(...(await tryPurposes(cluster, judge, copied)));
    assert.equal(results.length, 4);
    for (const result of results) assert.match(result, refusal);
    assert.deepEqual(judge.handler.events, []);
    assert.deepEqual(copy.handler.events, []);
  });

  test(`node ${copied} gets its place back from a copy that was admitted while it was silent`, async () => {
    const { cluster, other, running, judge, original, copy } = await withCopy(copied);
    delete running[`n${copied}:2380`];
    cluster.network.cut(`n${copied}`, `n${other}`);
    cluster.network.cut(`n${other}`, `n${copied}`);
    judge.transport.setPeers(new Map([[copied, COPY]]));
    await cluster.pass(8_000);
    assert.ok(copy.transport.isConnected(other));
    running[`n${copied}:2380`] = `run-${copied}`;
    cluster.network.heal();
    judge.transport.setPeers(new Map([[copied, cluster.addresses.get(copied)]]));
    await cluster.pass(8_000);
    assert.deepEqual([original.transport.isConnected(other), copy.transport.isConnected(other)], [true, false]);
  });
}

const newsDuringCheck: Record<string, (identities: MemoryIdentities) => void> = {
  removed: (identities) => identities.remove(1),
  incarnation: (identities) => identities.known.set(1, incarnationOf(1, 2)),
};

for (const [reason, learn] of Object.entries(newsDuringCheck)) {
  test(`what a node learns about a peer while it checks its process counts: ${reason}`, async () => {
    const cluster = new Cluster(2);
    const identities = new MemoryIdentities([1]);
    const runAt = async (): Promise<undefined> => {
      learn(identities);
    };
    const judge = await cluster.start(
      2,
      undefined,
      identities,
      {},
      { finder: { registeredAddress: () => 'n1:2380', runAt } },
    );
    const registered = mock.method(identities, 'register');
    const peer = await cluster.start(1);
    await cluster.pass(300);
    assert.equal(registered.mock.callCount(), 0);
    assert.equal(peer.handler.refusals[0]?.refusal.reason, reason);
    assert.equal(judge.transport.isConnected(1), false);
  });
}
