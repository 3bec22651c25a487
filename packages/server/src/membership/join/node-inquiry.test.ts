import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLog } from '../../env/silent-log.js';
import { ManualClock } from '../../env/testing/manual-clock.js';
import { PeerCallError } from '../../transport/calls/peer-call-error.js';
import { encodeBody } from '../calls/peer-calls.js';
import { fakeAsk } from '../testing/fake-ask.js';
import type { GossipMeta } from '../gossip-meta.js';
import { namedPeers } from './named-peers.js';
import { INQUIRY_ASKED_MAX, INQUIRY_MS, NodeInquiry } from './node-inquiry.js';

const incarnation = 'b'.repeat(16);
const nodes = [{ nodeId: 7, incarnation, peerAddress: 'n7:2380' }];
const metaOf = (peerAddress: string): GossipMeta => {
  const rest = { clusterName: '', clientAddress: '', zone: '', version: '', expectedNodes: 0 };
  return { nodeId: 7, clusterId: 'a'.repeat(16), incarnation, peerAddress, ...rest };
};

/** An inquiry of a node that trusts `known`; only `answering` answer. */
function rig(known: readonly string[], answering: readonly string[]) {
  const clock = new ManualClock();
  const asked: string[] = [];
  const warnings: string[] = [];
  const met: unknown[] = [];
  const gossip = { peersOf: () => [metaOf('liar:2380'), metaOf('named:2380')] };
  const targets = [{ kind: 'host', host: 'named', port: 7946 }] as const;
  const deps = {
    clock,
    random: { float: () => 0 },
    log: { ...silentLog, warn: (message: string) => void warnings.push(message) },
    directory: { witnesses: () => known, meet: (news: unknown) => void met.push(news) },
    named: () => namedPeers({ gossip }, { clusterId: 'a'.repeat(16), targets }),
    ask: fakeAsk((peer) => {
      asked.push(peer);
      if (answering.includes(peer)) return Promise.resolve(encodeBody({ nodes }));
      return Promise.reject(new PeerCallError('TIMEOUT', 'no answer', true));
    }),
    fail: (error: unknown) => assert.fail(String(error)),
  };
  const inquiry = new NodeInquiry(deps, { clusterId: 'a'.repeat(16), epoch: 1 });
  /** Lets time pass, with everything that is due. */
  const pass = async (ms: number): Promise<void> => {
    clock.advance(ms);
    await new Promise(setImmediate);
  };
  return { inquiry, asked, warnings, met, pass };
}

test('however many unknown nodes there are, one node is asked at a time, and one per interval', async () => {
  const { inquiry, asked, met, pass } = rig(['a', 'b'], ['a', 'b']);
  for (let ms = 0; ms < 10 * INQUIRY_MS; ms += 10) {
    inquiry.unknownPeerSeen();
    await pass(10);
  }
  assert.equal(asked.length, 10);
  assert.deepEqual(met[0], nodes);
  await pass(INQUIRY_MS);
  await pass(INQUIRY_MS);
  const { length } = asked;
  await pass(INQUIRY_MS);
  assert.equal(asked.length, length, 'nobody asks when nobody came');
  inquiry.unknownPeerSeen();
  inquiry.close();
  inquiry.unknownPeerSeen();
  await pass(INQUIRY_MS);
  assert.equal(asked.length, length + 1);
});

test('if all known nodes are silent, only nodes at the configured addresses are asked; otherwise a warning says what to do', async () => {
  const known = Array.from({ length: INQUIRY_ASKED_MAX + 1 }, (_, at) => `n${at}`);
  const replaced = rig(known, ['named:2380', 'liar:2380']);
  replaced.inquiry.unknownPeerSeen();
  await replaced.pass(0);
  assert.deepEqual(replaced.asked, [...known.slice(0, INQUIRY_ASKED_MAX), 'named:2380']);
  assert.deepEqual([replaced.met, replaced.warnings], [[nodes], []]);

  const lost = rig(['a'], ['liar:2380']);
  for (let times = 0; times < 3; times += 1) {
    lost.inquiry.unknownPeerSeen();
    await lost.pass(INQUIRY_MS);
  }
  assert.deepEqual([lost.met, lost.warnings.length], [[], 1]);
  assert.match(lost.warnings[0] ?? '', /restart this node with the option join set to the address of a current member/);
});
