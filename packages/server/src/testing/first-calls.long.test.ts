/** Calls at the moment when a new cluster first says that it is ready: each works, or is refused as retryable. */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { type StartOptions, startServer } from '../node/start.js';
import { freePorts } from './free-ports.js';
import { temporaryDirectory } from './temporary-directory.js';

const gossipKey = (fill: string): string => Buffer.alloc(32, fill).toString('base64');

interface Addresses {
  readonly peer: string;
  readonly gossip: string;
}
type SetUp = (all: readonly Addresses[], at: number) => StartOptions;
const gossipOf = (all: readonly Addresses[]): readonly string[] => all.map(({ gossip }) => gossip);
const setUps: readonly (readonly [name: string, size: number, hasGossip: boolean, setUp: SetUp])[] = [
  ['one node', 1, false, () => ({})],
  ['bootstrap', 1, true, () => ({ bootstrap: true })],
  ['bootstrap and join', 3, true, (all, at) => (at === 0 ? { bootstrap: true } : { join: gossipOf(all) })],
  ['bootstrapExpect', 3, true, (all) => ({ bootstrapExpect: 3, join: gossipOf(all) })],
  ['peers', 3, false, (all, at) => ({ nodeId: at + 1, peers: all.map(({ peer }, i) => `${i + 1}=${peer}`).join() })],
];

async function startAll(t: TestContext, size: number, hasGossip: boolean, setUp: SetUp) {
  const free = (await freePorts(2 * size)).map((port) => `127.0.0.1:${port}`);
  const all = free.slice(0, size).map((peer, at) => ({ peer, gossip: free[size + at] ?? '' }));
  const root = await temporaryDirectory();
  const gossipKeysFile = join(root, 'gossip.key');
  await writeFile(gossipKeysFile, gossipKey('old'), { mode: 0o600 });
  const starts = all.map(({ peer: peerAddress, gossip: gossipAddress }, at) =>
    startServer({
      ...{ dataDir: join(root, String(at)), diskReserveBytes: 0, walSegmentBytes: 1 << 20 },
      ...{ clientAddress: '127.0.0.1:0', peerAddress, signal: t.signal },
      ...(hasGossip ? { gossipAddress, gossipKeysFile } : {}),
      ...setUp(all, at),
    }),
  );
  t.after(() => Promise.allSettled(starts.map(async (start) => (await start).close())));
  return starts;
}

for (const [name, size, hasGossip, setUp] of setUps) {
  test(`${name}: no call is refused for good because the cluster has just started`, async (t) => {
    const starts = await startAll(t, size, hasGossip, setUp);
    // The last node is asked about itself, because it is the last to become a voter.
    const node = (await Promise.all(starts)).at(-1) ?? assert.fail();
    const ask = async (request: string, body?: string): Promise<readonly [number, string]> => {
      const [method = '', path = ''] = request.split(' ');
      const answer = await fetch(`http://${node.clientAddress}${path}`, { method, body: body ?? null });
      return [answer.status, await answer.text()];
    };
    await node.ready(30_000);
    const { nodeId } = node.status();
    const calls: readonly (readonly [request: string, body?: string])[] = [
      ['GET /cluster/settings'],
      ['PUT /cluster/settings?historyBytes=1GiB'],
      [`PUT /cluster/unpin?node=${nodeId}`],
      ['PUT /cluster/wanted-voters?voters=3'],
      [`PUT /cluster/transfer-leader?node=${nodeId}`],
      ['POST /leases?ttl=10s'],
      ['POST /kv/n?increment'],
      ['PUT /kv/a?ttl=10s', 'x'],
      ['POST /txn', '{"then":[{"set":"b","value":"x"}]}'],
      ['POST /compact?revision=1'],
      ['GET /leases'],
      ['GET /backup'],
      ...(hasGossip ? [['PUT /cluster/gossip-keys/install', gossipKey('new')] as const] : []),
    ];
    const answers = await Promise.all(calls.map(([request, body]) => ask(request, body)));
    const refused = answers.flatMap(([status, text], at) =>
      [200, 503].includes(status) ? [] : `${calls[at]?.[0]}: ${text}`,
    );
    assert.deepEqual(refused, []);
    assert.deepEqual(
      answers.slice(0, 2).map(([, text]) => JSON.parse(text).history),
      ['1h', '1h'],
    );
  });
}
