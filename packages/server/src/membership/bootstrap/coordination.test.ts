import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLog } from '../../env/silent-log.js';
import { PeerCallError } from '../../transport/calls/peer-call-error.js';
import { releaseCall } from '../calls/call-table.js';
import type { AskPeer } from '../calls/peer-calls.js';
import { fakeAsk } from '../testing/fake-ask.js';
import { Coordination } from './coordination.js';

const [a, b, c] = ['aaaaaaaaaaaaaaaa', 'bbbbbbbbbbbbbbbb', 'cccccccccccccccc'] as const;
const PHANTOM = '0000000000000000';

/** Nodes whose address is their incarnation; other addresses do not answer. */
function nodesOf(...names: readonly string[]): ReadonlyMap<string, Coordination> {
  const nodes = new Map<string, Coordination>();
  const ask = fakeAsk(async (address, name, body) => {
    const answer = nodes.get(address)?.calls().get(name);
    if (answer === undefined) throw new PeerCallError('UNREACHABLE', `cannot connect to ${address}`, true);
    return answer(body);
  });
  for (const own of names) {
    const deps = { log: silentLog, ask, save: () => Promise.resolve() };
    nodes.set(own, new Coordination(deps, { own, clusterName: 'kvorum', expected: 3 }, undefined));
  }
  return nodes;
}

test('a node that exists only in gossip gets no promise, and the others create their cluster without it', async () => {
  const nodes = nodesOf(a, b, c);
  const seen = new Map([PHANTOM, a, b, c].map((name) => [name, name]));
  const makers: string[] = [];
  for (const round of [1, 2, 3]) {
    for (const [name, node] of nodes) if (await node.step(seen)) makers.push(`${name} ${round}`);
  }
  assert.deepEqual(
    [...nodes.values()].map(({ holder }) => holder),
    [a, a, a],
  );
  assert.deepEqual(makers, [`${a} 2`, `${a} 3`]);
});

test('a false node does not count as one of the expected ones', async () => {
  const node = nodesOf(a, b).get(b);
  assert.equal(await node?.step(new Map([PHANTOM, a, b].map((name) => [name, name]))), false);
  assert.equal(node?.holder, undefined);
});

test('a promise whose release was lost is made again, and delays nobody', async () => {
  const nodes = nodesOf(a, b, c);
  const seen = new Map([a, b, c].map((name) => [name, name]));
  await nodes.get(b)?.step(seen);
  const release = releaseCall.request.encode({ to: a, from: b, number: 1, clusterName: 'kvorum', expected: 3 });
  await nodes.get(a)?.calls().get(releaseCall.name)?.(release);
  const makers = new Set<string>();
  for (const _ of [1, 2, 3, 4]) for (const [name, node] of nodes) if (await node.step(seen)) makers.add(name);
  assert.deepEqual([...makers], [a]);
});

test('a node that cannot save its promises stops, even if it notices while it answers another', async () => {
  const save = () => Promise.reject(new Error('EIO'));
  const ask: AskPeer = () => Promise.reject(new PeerCallError('UNREACHABLE', 'nobody', true));
  const node = new Coordination(
    { log: silentLog, ask, save },
    { own: a, clusterName: 'kvorum', expected: 3 },
    undefined,
  );
  const release = releaseCall.request.encode({ to: a, from: b, number: 1, clusterName: 'kvorum', expected: 3 });
  await assert.rejects(node.calls().get(releaseCall.name)?.(release) ?? Promise.resolve(), /EIO/);
  await assert.rejects(node.step(new Map([[a, a]])), /EIO/);
});
