/** The effect of TLS on gossip keys: nodes get them back, and clients can access them from anywhere. */
import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { request as httpRequest } from 'node:http';
import { request as httpsRequest, type RequestOptions } from 'node:https';
import { networkInterfaces, tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import type { Server } from './server.js';
import { type StartOptions, startServer } from './start.js';
import { TestAuthority, writePair } from '@kvorum/grpc/internal/node/testing/certificates.js';
import { RING_MS } from '../membership/gossip-keys/ring-exchange.js';
import { fastTimings } from '../testing/cluster.js';
import { freePorts } from '../testing/free-ports.js';
import { temporaryDirectory } from '../testing/temporary-directory.js';

const keys = ['old', 'new'].map((fill) => Buffer.alloc(32, fill).toString('base64'));
const [oldKey = '', newKey = ''] = keys;

function statusOf(send: typeof httpRequest, options: RequestOptions): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    const sent = send({ path: '/cluster/gossip-keys', agent: false, ...options }, (answer) => {
      answer.resume();
      resolve(answer.statusCode);
    });
    sent.on('error', reject);
    sent.end();
  });
}

test('over mutual TLS, a node that was down during a rotation gets the new key automatically', async () => {
  const root = await mkdtemp(join(tmpdir(), 'kvorum-gossip-keys-tls-'));
  const running = new Set<Server>();
  const [port] = await freePorts(1);
  const seed = `127.0.0.1:${port}`;
  try {
    const authority = await TestAuthority.create();
    const files = await writePair(root, 'node', await authority.issueForNode());
    const ca = join(root, 'ca.crt');
    await writeFile(ca, authority.cert);
    const start = async (name: string, options: StartOptions): Promise<Server> => {
      const node = await startServer({
        ...{ clientAddress: 'off', peerAddress: '127.0.0.1:0', diskReserveBytes: 0, walSegmentBytes: 1 << 20 },
        ...{ peerTlsCert: files.cert, peerTlsKey: files.key, peerTlsCa: ca },
        ...{ ...fastTimings, gossipPreset: 'local', dataDir: join(root, name), gossipKeys: [oldKey] },
        ...options,
      });
      running.add(node);
      return node;
    };
    const first = await start('a', { bootstrap: true, gossipAddress: seed });
    const others = { join: seed, gossipAddress: '127.0.0.1:0' };
    await start('b', others);
    const third = await start('c', others);
    const votes = () => first.status().members.filter(({ membership }) => membership === 'voter').length === 3;
    await waitFor(() => votes() || undefined, 'three voters');
    await third.close();
    running.delete(third);
    await first.cluster.gossipKeys.rotate(newKey, { isForced: true });
    await start('c', others);
    // One list at a time, because each opens TLS connections to the other nodes.
    const untilMs = performance.now() + 2 * RING_MS;
    while (!(await first.cluster.gossipKeys.list()).isSame)
      assert.ok(performance.now() < untilMs, 'the third node has not got the new key');
  } finally {
    for (const node of running) await node.close();
    await rm(root, { recursive: true, force: true });
  }
});

test('from other machines, gossip keys are accessible over TLS only', async (t) => {
  const outer = Object.values(networkInterfaces())
    .flatMap((addresses) => addresses ?? [])
    .find(({ internal, family }) => !internal && family === 'IPv4');
  if (outer === undefined) {
    t.skip('this machine has no address but its own loopback');
    return;
  }
  const root = await temporaryDirectory();
  const authority = await TestAuthority.create();
  const files = await writePair(root, 'node', await authority.issueForNode('kvorum', { addresses: ['127.0.0.1'] }));
  for (const [tls, send, wanted] of [
    [{}, httpRequest, 400],
    [{ tlsCert: files.cert, tlsKey: files.key }, httpsRequest, 200],
  ] as const) {
    const gossip = { bootstrap: true, gossipAddress: '127.0.0.1:0', peerAddress: '127.0.0.1:0', gossipKeys: [oldKey] };
    const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0', ...gossip, ...tls });
    try {
      const port = Number(node.clientAddress?.split(':').at(-1));
      // For the node, an address that is neither loopback nor the one it listens on is another machine.
      const options: RequestOptions = { host: '127.0.0.1', localAddress: outer.address, port, ca: authority.cert };
      assert.equal(await statusOf(send, options), wanted);
    } finally {
      await node.close();
    }
  }
});
