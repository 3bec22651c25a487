/**
 * An operator must be able to get the data off nodes that are 85 % full. So a backup, an export, a paged list and a copy
 * to a new node all run slowly and at once, while a client replaces keys that they have yet to read.
 *
 * Readers and writes advance in the same steps. So a slow machine makes the run longer, but the nodes no fuller.
 */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { logEvents } from '../../../packages/server/dist/shard/log-events.js';
import { requireSoon } from '../../lib/until.mjs';
import { kvorum } from '../lib/commands.mjs';
import { joinFlags } from '../../lib/places.mjs';
import { seconds } from '../lib/words.mjs';
import { slowCommand, slowPages } from '../room/slow-readers.mjs';
import { MIB, SmallNodes } from '../room/small-nodes.mjs';

const FULL_SHARE = 0.85;
const DISK_BYTES = 1024 * MIB;
const PREFIX = 'stored/';
const BATCH_KEYS = 50;
const STEPS = 100;
const STEP_MS = 600;
const WAIT = { timeoutMs: 120_000, pollMs: 250 };
/** The new node has no limits. */
const NEW_NODE = 4;

export const nearlyFull = [
  scenarioOf({
    name: 'nearly-full-memory',
    resource: 'keys',
    about: 'slow readers and a slow copy beside writes, with 85 % of the memory for keys in use',
    sizes: { keyBytes: 8000, valueBytes: 100 },
    // Without these keys, the nodes would be below 80 %. So they want to delete the history that the readers need.
    deletedKeys: 2000,
    keysPerStep: 14,
    flags: ['--snapshot-bytes-per-second', '2MiB'],
    isFilled: async (nodes) => (await nodes.measure(1)).keys >= FULL_SHARE,
  }),
  scenarioOf({
    name: 'nearly-full-disk',
    resource: 'disk',
    about: 'slow readers and a slow copy beside writes, with 85 % of the disks in use',
    sizes: { keyBytes: 20, valueBytes: 20_000 },
    keysPerStep: 3,
    // Reserve and log shrink with the disk, which has about 260 MiB.
    flags: [
      ...['--snapshot-bytes-per-second', '4MiB', '--disk-reserve-bytes', '8MiB'],
      ...['--wal-segment-bytes', '1MiB', '--log-retain-bytes', '16MiB'],
    ],
    isFilled: (_nodes, keys) => keys >= 10_000,
    afterFill: (nodes) => Promise.all(nodes.ids.map((id) => nodes.fitDisk(id, FULL_SHARE))),
  }),
];

function scenarioOf({ name, about, resource, sizes, deletedKeys = 0, keysPerStep, flags, isFilled, afterFill }) {
  return {
    name,
    about,
    needs: ['network'],
    limitMs: 600_000,
    async run(lab) {
      const nodes = new SmallNodes(lab);
      await nodes.start({ diskBytes: DISK_BYTES, flags });
      const client = await lab.client();
      const pairOf = (number) => [
        `${PREFIX}${String(number).padStart(6, '0')}`.padEnd(sizes.keyBytes, 'k'),
        `${number}-`.padEnd(sizes.valueBytes, 'v'),
      ];
      const stored = [];
      while (!(await isFilled(nodes, stored.length))) {
        const batch = Array.from({ length: BATCH_KEYS }, (_, at) => pairOf(stored.length + at));
        await client.setMany(batch);
        stored.push(...batch);
      }
      await requireFlushed(lab);
      await afterFill?.(nodes);
      for (const id of nodes.ids) {
        const share = (await nodes.measure(id))[resource];
        assert.ok(Math.abs(share - FULL_SHARE) < 0.03, `node ${id} begins at ${Math.round(100 * share)} %`);
      }

      // Deletes the last keys, which the readers get last, and adds as many new ones.
      const replaceKeys = (step) => {
        const txn = client.txn();
        for (let at = step * keysPerStep; at < (step + 1) * keysPerStep; at += 1)
          txn.delete(stored.at(-1 - at)[0]).set(...pairOf(stored.length + at));
        return txn.commit();
      };
      const deleteKeys = async () => {
        const keys = stored.slice(0, -STEPS * keysPerStep).map(([key]) => key);
        for (let left = deletedKeys; left > 0; left -= BATCH_KEYS)
          await Promise.all(keys.splice(-BATCH_KEYS).map((key) => client.delete(key)));
      };
      const took = await readBesideWrites({ lab, nodes, stored, replaceKeys, deleteKeys });
      return `${stored.length} keys; ${took}; no write refused; ${nodes.describePeak()}`;
    },
  };
}

async function readBesideWrites({ lab, nodes, stored, replaceKeys, deleteKeys }) {
  const leader = await lab.leader();
  const { revision, shard } = await defaultShardOf(lab, leader);
  const source = { endpoint: lab.node(leader).address, keys: stored.length };
  source.bytes = stored.reduce((sum, [key, value]) => sum + key.length + value.length, 0);
  const backup = await slowCommand(lab, ['backup', '-'], source);
  const pages = await slowPages(lab, PREFIX, source);
  await replaceKeys(0);
  const exported = await slowCommand(lab, ['export', '--at', String(revision)], source);
  await deleteKeys();
  const logged = (ids, event) => ids.flatMap((id) => lab.loggedEvents(id, event)).filter((one) => one.shard === shard);
  const copiesBefore = logged(nodes.ids, logEvents.sendingSnapshot).length;
  const copies = () => logged(nodes.ids, logEvents.sendingSnapshot).slice(copiesBefore);
  const [place] = await lab.places(1);
  assert.ok(await lab.addNode({ id: NEW_NODE, place, flags: joinFlags(lab.place(leader)) }).start());
  await requireSoon(() => copies().length > 0, 'the copy to begin', WAIT);

  const beganMs = performance.now();
  for (let step = 1; step < STEPS; step += 1) {
    const reads = [backup, pages, exported].map((reader) => reader.readTo(step / STEPS));
    const pause = sleep(STEP_MS, undefined, { signal: lab.signal });
    await Promise.all([pause, replaceKeys(step), ...reads, ...nodes.ids.map((id) => nodes.measure(id))]);
  }
  const [saved, listed, lines] = await Promise.all([backup, pages, exported].map((reader) => reader.finish()));
  const readMs = performance.now() - beganMs;
  const isInstalled = () => logged([NEW_NODE], logEvents.snapshotInstalled)[0];
  const installed = await requireSoon(isInstalled, 'the copy to end', WAIT);
  assert.equal(copies().length, 1, 'the replica is copied once');
  const copyMs = new Date(installed.time) - new Date(copies()[0].time);
  await lab.requireEqualReplicas();

  requireSamePairs(listed, stored, 'the paged list');
  requireSamePairs(pairsOfExport(lines), stored, 'the export');
  requireSamePairs(await pairsOfBackup(lab, saved), stored, 'the restored backup');
  return `backup, export and list are whole after ${seconds(readMs)}, and one copy after ${seconds(copyMs)}`;
}

async function defaultShardOf(lab, id) {
  return (await lab.cluster.statuses()).get(id).shards.find(({ keyspace }) => keyspace === 'default');
}

/** All nodes have the same data in their stores, so their disks no longer grow. */
async function requireFlushed(lab) {
  await lab.requireEqualReplicas();
  for (const id of lab.cluster.ids) {
    const { appliedIndex } = await defaultShardOf(lab, id);
    await requireSoon(async () => (await defaultShardOf(lab, id)).flushedIndex >= appliedIndex, 'a flush', WAIT);
  }
}

function pairsOfExport(chunks) {
  const lines = Buffer.concat(chunks).toString().trimEnd().split('\n');
  return lines.map((line) => JSON.parse(line)).map(({ key, value }) => [key, value]);
}

/** Ends all nodes, and restores the backup into a new one. */
async function pairsOfBackup(lab, chunks) {
  await lab.cluster.kill(lab.cluster.ids);
  const path = join(lab.root, 'slow.backup');
  await writeFile(path, chunks);
  const [place] = await lab.places(1);
  const node = lab.addNode({ id: NEW_NODE + 1, place, flags: ['--bootstrap'] });
  await kvorum(['restore', path, '--data-dir', lab.dataDir(node.id)]);
  assert.ok(await node.start(), 'the restored node starts');
  await lab.leader();
  const rows = await (await lab.client()).list().toArray();
  return rows.map((row) => [row.keyText(), row.text()]);
}

/** The pairs are too large for the message of `deepEqual`. */
function requireSamePairs(found, wanted, what) {
  assert.equal(found.length, wanted.length, `${what} has ${found.length} keys, not ${wanted.length}`);
  const wrong = wanted.findIndex(([key, value], at) => found[at][0] !== key || found[at][1] !== value);
  assert.equal(wrong, -1, `${what} differs at key number ${wrong}`);
}
