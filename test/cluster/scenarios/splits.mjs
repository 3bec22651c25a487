/** A keyspace grows from one shard by splits, while nodes join, one is killed, and old and new programs use it. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { writeFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { logEvents } from '@kvorum/server/internal/shard/log-events.js';
import { kvorum } from '../lib/commands.mjs';
import { LAST_RELEASE } from '../lib/old-version.mjs';
import { placedShards, splitEvents } from '../lib/placement.mjs';
import { Programs } from '../lib/programs.mjs';
import { closeCluster } from '../lib/rights.mjs';
import { hasSeenAll, startWitness, textOf } from '../lib/witness.mjs';
import { seconds } from '../lib/words.mjs';

const NAME = 'carts';
const VALUE_BYTES = 16_384;
/** Keys that are written at once. */
const STEP_KEYS = 16;
/** How far the writer may be ahead of the watches, in keys. */
const AHEAD_KEYS = 2_000;

export const splits = {
  name: 'splits',
  about: `one shard grows by splits on 3, then 5 nodes, with a kill and backups, under clients of ${LAST_RELEASE} and this version`,
  needs: [LAST_RELEASE],
  limitMs: ({ megabytes }) => 300_000 + 1_500 * megabytes,
  async run(lab, versions, { megabytes }) {
    const keys = (megabytes * 2 ** 20) / VALUE_BYTES;
    const splitAt = (megabytes * 2 ** 20) / 8;
    await lab.startManaged();
    const { token, asRoot } = await closeCluster(lab, {
      keyspace: `${NAME} --shards 1 --split-at ${splitAt / 1_024}KiB`,
      grants: [`readwrite --keyspace ${NAME} --all`, 'backup'],
    });
    const connect = async (version) => (await lab.client(version, { token, timeoutMs: 30_000 })).keyspace(NAME);
    const clients = { old: await connect(versions[LAST_RELEASE]), new: await connect() };
    const witnesses = await Promise.all(Object.entries(clients).map(([name, kv]) => startWitness(lab, name, kv)));
    for (const witness of witnesses) await witness.lock('30s');
    const programs = await Programs.start(clients, lab.problems);
    const writer = new Writer(lab, Object.values(clients), witnesses);
    const backups = [];
    const backUp = async (name) => {
      backups.push({ path: join(lab.root, `${name}.backup`), keys: writer.keys });
      const answer = await fetch(`http://${lab.anyAddress()}/backup`, {
        headers: { Authorization: `Bearer ${token}` },
      });
      assert.equal(answer.status, 200, `the backup ${name} the splits`);
      await writeFile(backups.at(-1).path, answer.body);
    };
    let killed;
    let shards;
    try {
      await writer.growTo(keys / 16);
      await backUp('before');
      assert.equal((await placedShards(lab)).length, 1, 'shards at the first backup');
      [killed] = await Promise.all([killInSplit(lab), writer.growTo(keys * 0.4), addNodes(lab)]);
      await programs.more(3);
      await Promise.all([untilSplit(lab).then(() => backUp('during')), writer.growTo(keys)]);
      shards = await untilOrProblem(lab, 400, async () => {
        const all = await placedShards(lab);
        return (
          all?.every(({ bytes, leader, movesLeft }) => leader !== null && bytes <= splitAt && movesLeft === 0) && all
        );
      });
      await programs.more(3);
    } finally {
      await programs.finish();
    }
    assert.equal(new Set(shards.flatMap(({ replicas }) => replicas)).size, 5, 'nodes with replicas');
    for (const witness of witnesses) {
      await witness.requireLock();
      await untilOrProblem(lab, 400, () => hasSeenAll(witness));
      await witness.close();
    }
    await backUp('after');
    const whole = await requireData(clients.old, keys);
    // With rights on, the status does not show its hashes to everybody.
    await asRoot('auth disable');
    await lab.requireEqualReplicas();
    const restored = await requireBackups(lab, backups);
    assert.deepEqual(restored.at(-1), { hash: whole, shards: shards.length }, 'the last backup');
    return `${megabytes} MB in ${shards.length} shards; killed ${killed}; longest write ${seconds(writer.longestMs)}; backups of ${restored.map((one) => one.shards).join(', ')} shards were whole`;
  },
};

/** Resolves with the first truthy result. Ends with the scenario's time, or at its first problem. */
async function untilOrProblem(lab, pauseMs, look) {
  for (;;) {
    assert.ok(lab.problems.isClean, 'the scenario ends at its first problem');
    const found = await look();
    if (found) return found;
    await sleep(pauseMs, undefined, { signal: lab.signal });
  }
}

const keyAt = (at) => `data/${String(at).padStart(9, '0')}`;
const valueFor = (key) => Buffer.alloc(VALUE_BYTES, key);

/** Writes the keys in order, with the clients in turn. Each step also counts, on keys of many slots. */
class Writer {
  keys = 0;
  longestMs = 0;
  #lab;
  #clients;
  #witnesses;

  constructor(lab, clients, witnesses) {
    this.#lab = lab;
    this.#clients = clients;
    this.#witnesses = witnesses;
  }

  async growTo(keys) {
    for (; this.keys < keys; this.keys += STEP_KEYS) {
      await untilOrProblem(this.#lab, 10, () =>
        this.#witnesses.every(({ seen }) => seen.size + AHEAD_KEYS > this.keys),
      );
      const step = this.keys / STEP_KEYS;
      const write = async (_, at) => {
        const kv = this.#clients[(step + at) % 2];
        const key = keyAt(this.keys + at);
        const [{ version }, { value }] = await Promise.all([kv.set(key, valueFor(key)), kv.increment(`count/${at}`)]);
        assert.deepEqual([version, value], [1, step + 1], `the version of ${key}, and count/${at}`);
      };
      const sinceMs = performance.now();
      await Promise.all(Array.from({ length: STEP_KEYS }, write));
      this.longestMs = Math.max(this.longestMs, performance.now() - sinceMs);
    }
  }
}

/** Resolves with a node that has begun another split, and not ended it. */
function untilSplit(lab) {
  const before = new Map(lab.cluster.nodes.map((node) => [node, splitEvents(lab, node).length]));
  const isSplitting = (node) => splitEvents(lab, node).slice(before.get(node)).at(-1)?.event === logEvents.splitStarted;
  return untilOrProblem(lab, 10, () => [...before.keys()].find(isSplitting));
}

/** The log of the dead process proves that it was in a split. If that had just ended, the next split gets a kill. */
async function killInSplit(lab) {
  for (;;) {
    const node = await untilSplit(lab);
    await node.kill();
    const { event, shard } = splitEvents(lab, node).at(-1);
    assert.ok(await node.start(), `node ${node.id} starts again`);
    if (event === logEvents.splitStarted) return `node ${node.id} in the split of shard ${shard}`;
  }
}

async function addNodes(lab) {
  for (const [at, place] of (await lab.places(2)).entries()) await lab.join({ id: 4 + at, place, by: lab.place(2) });
}

/** Has at least the first `keys` keys, each with its value. Resolves with a hash of those and the counters. */
async function requireData(kv, keys) {
  const hash = createHash('sha256');
  let count = 0;
  for await (const row of kv.list({ start: 'count/', end: 'data0' })) {
    const key = textOf(row.key);
    hash.update(`${key} ${row.version} ${row.modRevision}\n`);
    if (key.startsWith('count/')) {
      assert.ok(Number(row.text()) >= keys / STEP_KEYS, key);
      continue;
    }
    if (count < keys) assert.equal(key, keyAt(count));
    assert.ok(valueFor(key).equals(row.value), `the value of ${key}`);
    count += 1;
  }
  assert.ok(count >= keys, `${count} of ${keys} keys`);
  return hash.digest('hex');
}

/** Loads each backup into a new node, after the cluster is gone. */
async function requireBackups(lab, backups) {
  for (const id of lab.cluster.ids) await lab.destroy(id);
  const [place] = await lab.places(1);
  assert.ok(await lab.addNode({ id: 6, place, flags: ['--bootstrap'] }).start(), 'the new node starts');
  const endpoint = lab.anyAddress();
  await lab.leader();
  await kvorum(['rebalance', '--pause'], { endpoint });
  const restored = [];
  for (const { path, keys } of backups) {
    await kvorum(['keyspace', 'restore', path, NAME], { endpoint });
    const hash = await requireData((await lab.client()).keyspace(NAME), keys);
    restored.push({ hash, shards: (await placedShards(lab)).length });
    await kvorum(['keyspace', 'drop', NAME, '--yes'], { endpoint });
    rmSync(path);
  }
  return restored;
}
