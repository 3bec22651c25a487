/**
 * `kvorum/socket.io` on three nodes beside `@socket.io/redis-adapter`. One Socket.IO server sends a burst to two others;
 * each is a process. The time runs until both have it all, and the order is checked. Redis stores no published message.
 * `npm run bench -- socket-io [--messages N] [--rounds N]`
 */
import assert from 'node:assert/strict';
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { io as connect } from 'socket.io-client';
import { Cluster } from '../test/lib/cluster.mjs';
import { medians, readCounts } from './lib/comparison.mjs';
import { checkouts } from './lib/nodes.mjs';
import { redisVersion, withRedis } from './lib/redis-server.mjs';
import { figure } from './lib/report.mjs';
import { inScratch } from './lib/scratch.mjs';

const WARM_UP_ROUNDS = 3;
/** A broadcast ends at one client of each receiver. `serverSideEmit` ends in the servers, so it shows the adapter alone. */
const METHODS = { emit: 'broadcasts', serverSideEmit: 'messages between the servers' };

const { messages, rounds } = readCounts({
  messages: { usual: 5_000, least: 1, most: 200_000 },
  rounds: { usual: 15, least: 1, most: 1_000 },
});

await inScratch(async (folder) => {
  const cluster = new Cluster({ root: folder, onEnded: assert.fail });
  const command = [process.execPath, ...process.execArgv, checkouts()[0].script];
  const nodes = await cluster.addStatic({ optionsOf: () => ({ command }) });
  try {
    assert.ok((await cluster.startMissing()) && (await cluster.leader(30_000)), 'a node leads');
    const kvorum = { kvorum: cluster.addresses };
    if (redisVersion() !== undefined) return await withRedis(folder, (redis) => measure([kvorum, { redis }]));
    console.log('       Redis is skipped: redis-server is not installed');
    return await measure([kvorum]);
  } finally {
    await Promise.all(nodes.map((node) => node.stop()));
    await cluster.close({ keepsData: true });
  }
});

async function measure(stores) {
  const systems = await Promise.all(stores.map((store) => Promise.all([0, 1, 2].map(() => startServer(store)))));
  try {
    for (const [method, name] of Object.entries(METHODS)) {
      const rates = systems.map(() => []);
      for (let round = 0; round < WARM_UP_ROUNDS + rounds; round += 1)
        for (const [at, servers] of systems.entries()) rates[at].push(await burst(servers, method));
      const [ours, theirs] = rates.map((all) => medians(all.slice(WARM_UP_ROUNDS)));
      const target = theirs && method === 'emit' ? { least: 0.5 * theirs, because: '0.5 of Redis' } : undefined;
      figure(`${name}, ${messages} at once to two servers, in order`, ours, '/s', target);
      if (theirs === undefined) continue;
      figure('  the same with @socket.io/redis-adapter', theirs, '/s');
      figure('  kvorum / Redis', ours / theirs, '');
    }
  } finally {
    await Promise.all(systems.flat().map(({ child }) => (child.disconnect(), once(child, 'exit'))));
  }
}

/** Resolves when the server knows both others. */
async function startServer(store) {
  const child = fork(join(import.meta.dirname, 'lib', 'socket-io-child.mjs'), [JSON.stringify(store)]);
  child.once('exit', (code) => assert.equal(code, 0, 'the exit code of a Socket.IO server'));
  const [port] = await once(child, 'message');
  const socket = connect(`http://127.0.0.1:${port}`, {
    transports: ['websocket'],
    forceNew: true,
    reconnection: false,
  });
  await once(socket, 'connect');
  return { child, socket };
}

async function burst([sender, ...receivers], method) {
  const arrived = receivers.map(({ child, socket }) => (method === 'emit' ? allAt(socket) : once(child, 'message')));
  const startedMs = performance.now();
  sender.child.send({ method, messages });
  // The sender's own client is part of the load, so the next round must not meet it.
  const own = method === 'emit' && allAt(sender.socket);
  await Promise.all(arrived);
  const rate = (1_000 * messages) / (performance.now() - startedMs);
  await own;
  return rate;
}

function allAt(socket) {
  let next = 0;
  return new Promise((resolve) => {
    socket.off('message').on('message', ({ at, isLast }) => {
      assert.equal(at, next++);
      if (isLast) resolve();
    });
  });
}
