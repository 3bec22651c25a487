/** The phases of `dull`, in order. Each gets a healthy `Site`, ends its trouble, and resolves with its measurements. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { logEvents } from '../../../packages/server/dist/shard/log-events.js';
import { until } from '../../lib/until.mjs';
import { hostBytes } from '../lib/network.mjs';
import { seconds } from '../lib/words.mjs';
import { bulkCalls, bulkEntries, measure } from './bulk-calls.mjs';
import { withCpuLimit } from './cpu-limit.mjs';
import { IDLE_SECONDS, whileForgetting } from './forgetful-proxy.mjs';
import { IDS, KEYSPACE } from './site.mjs';

/** After this time, the system's resolver repeats a question. */
const RESOLVER_MS = 5_000;
/** Time for `health` to name a broken link. */
const NOTICE_MS = 30_000;
const COPY_MS = 60_000;
const POLL_MS = 500;
const LARGE_KEYS = 400;
const SMALL_KEYS = 20_000;
const CORE_SHARE = 0.2;
/** True of a node that catches up over a line which drops packets, also those of gossip. */
const BEHIND = ['GOSSIP_BLOCKED', 'NODE_STARTING', 'CATCHING_UP', 'NODE_BEHIND', 'REPLICA_MISSING'];

export const phases = {
  'lossy-dns': lossyDns,
  'no-dns': noDns,
  // Before other phases have written much, so that the size of its snapshots is known.
  'slow-follower': slowFollower,
  'slow-client': slowClient,
  'forgetful-proxy': forgetfulProxy,
  'short-cpu': shortCpu,
};

/** In each round, every machine loses its next question, and a new program connects. */
async function lossyDns(site) {
  const visit = async () => {
    const client = await site.connect();
    await client.keyspace(KEYSPACE).increment('visits');
    await client.close();
  };
  const lost = await losingQuestions(site, () =>
    site.inUse(async () => {
      for (let round = 0; round < 2; round += 1) {
        const hosts = new Set();
        site.names.loses = (host) => !hosts.has(host) && hosts.add(host);
        await Promise.all([site.attempt('a new client', visit), sleep(RESOLVER_MS)]);
      }
    }),
  );
  return `${lost} questions lost`;
}

/** Nodes need new connections: to forward reads for a keyspace with one replica, and after a short cut of a link. */
async function noDns(site) {
  const [first, second] = site.places;
  await site.type('keyspace create single --replicas 1');
  await site.untilHealthy();
  const read = async (id) => {
    const { status, text } = await site.get(id, '/ks/single/kv/missing');
    assert.ok(status === 404 && text.includes('"KEY_NOT_FOUND"'), text);
  };
  const everywhere = () =>
    Promise.all(IDS.flatMap((id) => [site.checkHealth(id), site.attempt(`a read at node ${id}`, () => read(id))]));
  const cut = async () => {
    await first.dropFrom([second]);
    const isNamed = await until(
      NOTICE_MS,
      async () => (await site.hasProblem(3, 'LINK_BROKEN')) || sleep(POLL_MS),
    ).finally(() => first.heal());
    assert.ok(isNamed, 'health names the broken link');
    await site.untilHealthy();
  };
  const lost = await losingQuestions(site, async () => {
    site.names.loses = () => true;
    await site.inUse(everywhere);
    await site.inUse(cut, { asked: [3], trueCodes: ['LINK_BROKEN', 'REPLICA_MISSING', 'NO_LEADER'] });
    await site.inUse(everywhere);
  }).finally(() => site.type('keyspace drop single --yes'));
  return `${lost} questions lost`;
}

async function losingQuestions({ names }, work) {
  const before = names.lost;
  await work().finally(() => {
    names.loses = () => false;
  });
  assert.ok(names.lost > before, 'no question was lost');
  return names.lost - before;
}

function slowClient(site) {
  const { line, places } = site;
  return line.before(places, () => site.inUse(() => bulkCalls(site, LARGE_KEYS, () => line.bytes())));
}

/** A node misses more than a shard's log keeps, and returns behind the line. Then it must follow as many new writes. */
async function slowFollower(site) {
  const { lab, line, kv } = site;
  const leader = await lab.leader();
  const id = lab.chance.pick(IDS.filter((each) => each !== leader));
  const snapshots = () => lab.loggedEvents(id, logEvents.snapshotInstalled).length;
  const before = snapshots();
  assert.equal(await lab.node(id).stop(), 0, `exit code of node ${id}`);
  await kv.setMany(bulkEntries('{missed}/', LARGE_KEYS));
  assert.ok(await site.hasProblem(leader, 'NODE_DOWN'), 'health misses the node');
  return line.before([lab.place(id)], async () => {
    // Only towards the node: once it leads a shard again, it must send each write to both others.
    const carry = (name, work) =>
      site.inUse(() => measure(site, name, () => line.bytes(['near']), work), { trueCodes: BEHIND });
    assert.ok(await lab.node(id).start(), `node ${id} starts again`);
    const copied = await carry('snapshot', () => untilCopied(site, id));
    assert.ok(snapshots() > before, 'the node needed no snapshot');
    const followed = await carry('new writes', async () => {
      await kv.setMany(bulkEntries('followed/', LARGE_KEYS));
      await untilCopied(site, id);
    });
    return `${copied}, ${followed}`;
  });
}

/** Waits until this node has applied what any node has now, and the cluster is healthy. */
async function untilCopied(site, id) {
  const replicasOf = async (node) => JSON.parse((await site.get(node, '/health')).text).shards;
  const others = (await Promise.all(IDS.filter((other) => other !== id).map(replicasOf)))
    .flat()
    .filter(({ keyspace }) => keyspace === KEYSPACE);
  assert.ok(others.length > 0, 'the other nodes have replicas');
  const isCopied = await until(COPY_MS, async () => {
    const applied = new Map((await replicasOf(id)).map(({ shard, appliedIndex }) => [shard, appliedIndex]));
    return others.every(({ shard, appliedIndex }) => applied.get(shard) >= appliedIndex) || sleep(POLL_MS);
  });
  assert.ok(isCopied, `node ${id} has not caught up after ${COPY_MS} ms`);
  await site.untilHealthy();
}

/** The application rests until its connections are forgotten, for longer than its lock's ttl in all. */
async function forgetfulProxy(site) {
  let slowestMs = 0;
  const dropped = await whileForgetting(site.places, async () => {
    for (const id of IDS.slice(0, 2)) {
      await sleep(2 * IDLE_SECONDS * 1000);
      const startedMs = performance.now();
      await Promise.all([site.attempt('a step', () => site.application.step()), site.checkHealth(id)]);
      slowestMs = Math.max(slowestMs, performance.now() - startedMs);
    }
    await site.application.check();
  });
  assert.ok(dropped > 0, 'no connection was forgotten');
  return `${dropped} packets dropped, the slowest step took ${seconds(slowestMs)}`;
}

async function shortCpu(site) {
  let calls;
  const pids = site.lab.cluster.nodes.map(({ pid }) => pid);
  const waits = await withCpuLimit(pids, CORE_SHARE, async () => {
    calls = await site.inUse(() => bulkCalls(site, SMALL_KEYS, hostBytes));
  });
  assert.ok(waits > 0, 'no node was short of CPU');
  return calls;
}
