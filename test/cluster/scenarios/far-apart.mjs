/** Nodes with long or narrow lines between them. A failed call fails a scenario; a missed time makes it `short`. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { requireSoon } from '../../lib/until.mjs';
import { electionsSince } from '../dull/elections.mjs';
import { measureEtcd } from '../far/etcd.mjs';
import { callsOf, describe, measure, warmUp } from '../far/latencies.mjs';
import { Lines, roundTripTo } from '../far/lines.mjs';
import { kvorum } from '../lib/commands.mjs';
import { requireNewestLevel } from '../lib/feature-level.mjs';
import { LAST_RELEASE } from '../lib/old-version.mjs';
import { Programs } from '../lib/programs.mjs';
import { seconds } from '../lib/words.mjs';

const FAR_NODE = 3;
const FAR_MS = 150;
const NEAR_MS = 2;
const MBIT = 20;
const KEYSPACE = 'shop';
const SHARDS = 4;
/** The most time for the measurement of one kind of call. */
const EACH_MS = 5_000;
const WARM_UP_MS = 5_000;
/** How long the cluster may take to become quick again after a restart. */
const RETURN_MS = 60_000;
const IMPORT = { values: 5_000, bytes: 10_000 };
const OTHER_WRITE_MS_MAX = 1_500;
const RATE_SHARE_MIN = 0.9;

const oneFarNode = (_, b) => ({ roundTripMs: b === FAR_NODE ? FAR_MS : NEAR_MS });
const isQuick = (results) => results.every(({ p99 }) => p99 < FAR_MS / 4);

export const farNode = {
  name: 'far-node',
  about: `one of three nodes is ${FAR_MS} ms away; p99 in ms (median, calls)`,
  needs: ['network', 'slow line'],
  limitMs: 400_000,
  async run(lab) {
    await using lines = new Lines(lab.root);
    await start(lab, lines, oneFarNode);
    for (const node of lab.cluster.nodes) await lab.restart(node, () => undefined);
    const client = await lab.client(undefined, {}, lab.cluster.addresses);
    const [plain, sharded] = [callsOf(client), callsOf(client.keyspace(KEYSPACE))];
    const trips = await Promise.all(lab.cluster.ids.map((id) => roundTripTo(lab.place(id))));
    const rows = [[undefined, `round trips to the nodes: ${trips.map((ms) => ms.toFixed(1)).join(', ')} ms`]];
    for (const [name, { fill, calls }] of Object.entries({ default: plain, [`${SHARDS} shards`]: sharded })) {
      await fill();
      await warmUp(calls, WARM_UP_MS);
      const results = await measure(calls, EACH_MS);
      rows.push([isQuick(results), `after a rolling restart, ${name}: ${describe(results)}`]);
    }
    rows.push(...(await withoutNearNode(lab, plain.calls)));
    await client.close();
    await lab.cluster.kill();
    rows.push(...(await measureEtcd(lab, oneFarNode, EACH_MS / 2)).map((text) => [undefined, text]));
    return verdictOf(rows);
  },
};

/** Kills the leader, or if that is the far node another one, and starts it again. */
async function withoutNearNode(lab, calls) {
  const leader = await lab.leader();
  const node = lab.node(leader === FAR_NODE ? 1 : leader);
  await node.kill();
  await warmUp(calls, WARM_UP_MS);
  const leads = `${(await lab.leader()) === FAR_NODE ? 'the far' : 'the other near'} one leads`;
  const without = await measure(calls, EACH_MS);
  const isMet = without.every(({ name, p99 }) => p99 <= (name === 'lock' ? 6.5 : 2.5) * FAR_MS);
  const sinceMs = performance.now();
  assert.ok(await node.start(), 'the node starts again');
  let [back, afterMs] = [undefined, 0];
  do {
    afterMs = performance.now() - sinceMs;
    // A short look first, so that slow calls don't use up the time.
    back = await measure(calls, EACH_MS / 20);
    if (isQuick(back)) back = await measure(calls, EACH_MS);
  } while (!isQuick(back) && performance.now() - sinceMs < RETURN_MS);
  return [
    [isMet, `a near node is dead, and ${leads}: ${describe(without)}`],
    [isQuick(back), `${seconds(afterMs)} after its start: ${describe(back)}`],
  ];
}

export const fullLines = {
  name: 'full-lines',
  about: `an import of ${(IMPORT.values * IMPORT.bytes) / 1e6} MB over lines of 40 ms and ${MBIT} Mbit/s`,
  needs: ['network', 'slow line', LAST_RELEASE],
  limitMs: 400_000,
  async run(lab, versions) {
    const file = join(lab.root, 'keys.json');
    const value = () => randomBytes(IMPORT.bytes * 0.75).toString('base64');
    const entries = Array.from({ length: IMPORT.values }, (_, at) => [`file/${at}`, value()]);
    writeFileSync(file, JSON.stringify(Object.fromEntries(entries)));
    const now = await duringImport(lab, file, undefined);
    assert.deepEqual(now.errors, [], 'no write fails');
    const before = await duringImport(lab, file, versions[LAST_RELEASE]);
    const text = ({ rate, elections, handovers, slowestMs, errors }) =>
      `${rate.toFixed(2)} MB/s, ${elections} elections, ${handovers} handovers; ` +
      `writes of another keyspace: the slowest took ${seconds(slowestMs)}, ${errors.length} failed`;
    const share = now.rate / before.rate;
    return verdictOf([
      [now.elections === 0 && now.slowestMs < OTHER_WRITE_MS_MAX, `this version: ${text(now)}`],
      [undefined, `the last release: ${text(before)}`],
      [share >= RATE_SHARE_MIN, `the import has ${share.toFixed(2)} of its rate in the last release`],
    ]);
  },
};

/** On a new cluster of this version or the `old` one, with its command and client. */
async function duringImport(lab, file, old) {
  await using lines = new Lines(lab.root);
  await start(lab, lines, () => ({ roundTripMs: 40, mbit: MBIT }), old);
  const client = await lab.client(old);
  const write = (round) => client.keyspace(KEYSPACE).set(`k${round % 20}`, 'v');
  await warmUp({ write }, WARM_UP_MS);
  const [sinceWallMs, sinceMs] = [Date.now(), performance.now()];
  const result = { slowestMs: 0, errors: [] };
  const timedWrite = async (round) => {
    const beganMs = performance.now();
    await write(round).catch((error) => result.errors.push(error.message));
    result.slowestMs = Math.max(result.slowestMs, performance.now() - beganMs);
  };
  const writes = [];
  const timer = setInterval(() => writes.push(timedWrite(writes.length)), 100);
  const endpoint = lab.node(await lab.leader()).address;
  await kvorum(['import', file], { command: old?.command, endpoint }).finally(() => clearInterval(timer));
  result.rate = (IMPORT.values * IMPORT.bytes) / 1e3 / (performance.now() - sinceMs);
  await Promise.all(writes);
  const changes = electionsSince(lab, sinceWallMs);
  const handovers = changes.filter(({ isHandover }) => isHandover).length;
  assert.equal(await client.count({ prefix: 'file/' }), IMPORT.values);
  await client.close();
  for (const id of lab.cluster.ids) await lab.destroy(id);
  return { ...result, elections: changes.length - handovers, handovers };
}

export const farUpgrade = {
  name: 'far-upgrade',
  about: `rolling upgrade from ${LAST_RELEASE} over lines of ${MBIT} Mbit/s, with one node ${FAR_MS} ms away`,
  needs: ['network', 'slow line', LAST_RELEASE],
  limitMs: 400_000,
  async run(lab, versions) {
    const old = versions[LAST_RELEASE];
    await using lines = new Lines(lab.root);
    await start(lab, lines, (a, b) => ({ ...oneFarNode(a, b), mbit: MBIT }), old);
    const clients = { old: await lab.client(old), current: await lab.client() };
    const inKeyspace = Object.entries(clients).map(([name, kv]) => [`${name} in ${KEYSPACE}`, kv.keyspace(KEYSPACE)]);
    const programs = await Programs.start(clients, lab.problems, { pauseMs: 100 });
    await programs.add(Object.fromEntries(inKeyspace));
    for (const node of lab.cluster.nodes) {
      await programs.more(2);
      await lab.restart(node, () => node.change({ command: undefined }));
    }
    await requireNewestLevel(lab);
    await programs.more(2);
    const rounds = await programs.finish();
    await lab.requireEqualReplicas();
    await Promise.all(Object.values(clients).map((client) => client.close()));
    return `${rounds} rounds of every kind of call, by both clients, in a plain and a sharded keyspace; no call failed`;
  },
};

/** Three nodes with default options, and a sharded keyspace. `old`: the last release, instead of this version. */
async function start(lab, lines, lineOf, old) {
  const command = old?.command;
  const places = () => lab.cluster.ids.map((id) => lab.place(id));
  const beforeStart = ({ id }) => id === FAR_NODE && lines.connect(places(), lineOf);
  await lab.startManaged({ inNetwork: true, command, beforeStart });
  await kvorum(['keyspace', 'create', KEYSPACE, '--shards', String(SHARDS)], { command, endpoint: lab.anyAddress() });
  const hasAll = ({ shards }) =>
    shards.filter(({ keyspace, leader }) => keyspace === KEYSPACE && leader).length === SHARDS;
  const isReady = async () => [...(await lab.cluster.statuses()).values()].every(hasAll);
  await requireSoon(isReady, `the replicas of ${KEYSPACE}`, { timeoutMs: RETURN_MS });
}

/** A row is whether it has met its target, undefined if it has none, and its text. */
function verdictOf(rows) {
  const markOf = (isMet) => (isMet === undefined ? '' : isMet ? 'ok' : 'short');
  const text = rows.map(([isMet, row]) => `\n  ${markOf(isMet).padEnd(5)}  ${row}`).join('');
  return rows.some(([isMet]) => isMet === false) ? { short: text } : text;
}
