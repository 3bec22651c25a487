import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '../../env/testing/manual-clock.js';
import { PeerCallError } from '../../transport/calls/peer-call-error.js';
import { encodeBody } from '../calls/peer-calls.js';
import { fakeAsk } from '../testing/fake-ask.js';
import type { GossipMeta } from '../gossip-meta.js';
import { CLUSTERS_ASKED_MAX, ReachableClusters, UNREACHED_MS } from './reachable-clusters.js';

function member(clusterId: string, peerAddress: string): GossipMeta {
  const rest = { clusterName: '', clientAddress: '', zone: '', version: '', expectedNodes: 0 };
  return { nodeId: 1, clusterId: clusterId.repeat(16), incarnation: 'b'.repeat(16), peerAddress, ...rest };
}

/** The addresses in `answers` answer, or refuse with a code. */
function rig(answers: Readonly<Record<string, string>>) {
  const clock = new ManualClock();
  const asked: string[] = [];
  const ask = (peer: string) => {
    asked.push(peer);
    const code = answers[peer] ?? 'UNREACHABLE';
    return code === 'ok'
      ? Promise.resolve(encodeBody({ nodes: [] }))
      : Promise.reject(new PeerCallError(code, '', true));
  };
  const reachable = new ReachableClusters({ clock, ask: fakeAsk(ask) });
  const present = async (members: readonly GossipMeta[]) =>
    (await reachable.present(members)).map(({ peerAddress }) => peerAddress);
  return { clock, asked, present };
}

test('a cluster that exists only in gossip stops counting after 10 s without an answer', async () => {
  const { clock, present } = rig({ 'a:1': 'ok' });
  const members = [member('a', 'a:1'), member('f', 'forged:1'), member('f', 'forged:2')];
  assert.equal((await present(members)).length, 3);
  clock.advance(UNREACHED_MS - 1);
  assert.equal((await present(members)).length, 3);
  clock.advance(1);
  assert.deepEqual(await present(members), ['a:1']);
});

test('a cluster exists as long as one member answers now and then, also with a refusal; if none does, all count', async () => {
  const { clock, present } = rig({ 'a:1': 'ok', 'c:2': 'OTHER_CLUSTER' });
  const members = [member('a', 'a:1'), member('c', 'c:1'), member('c', 'c:2')];
  for (let second = 0; second < 30; second += 1) {
    assert.equal((await present(members)).length, 3);
    clock.advance(1_000);
  }
  const gone = [member('e', 'e:1'), member('f', 'f:1')];
  await present(gone);
  clock.advance(UNREACHED_MS);
  assert.equal((await present(gone)).length, 2);
});

test('however many clusters there are, a few are asked in one round', async () => {
  const { asked, present } = rig({});
  await present(Array.from({ length: 16 }, (_, at) => member(at.toString(16), `${at}:1`)));
  assert.equal(asked.length, CLUSTERS_ASKED_MAX);
});
