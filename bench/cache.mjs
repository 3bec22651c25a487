/**
 * Writes 1 GB of entries with a ttl through the Keyv adapter into a cache of 50 MiB on three nodes, and reports the
 * peaks of a node's disk and memory (Linux). `node bench/cache.mjs [plain|sharded] [ENTRY-BYTES] [GB]`. Build first.
 */
import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { KeyvKvorum } from '../packages/client/dist/adapters/keyv.js';
import { connect } from '../packages/client/dist/index.js';
import { closedLoop, keyOf } from './lib/keyspaces.mjs';
import { startCluster } from './lib/node-processes.mjs';
import { figure } from './lib/report.mjs';
import { inScratch } from './lib/scratch.mjs';

const MIB = 2 ** 20;
const QUOTA_MIB = 50;
const IN_FLIGHT = 200;
const SAMPLE_MS = 250;
const [only, entryBytes = 4_000, gigabytes = 1] = process.argv.slice(2);

for (const name of only === undefined ? ['plain', 'sharded'] : [only])
  await inScratch((folder) => measure(name, folder));

/** `sharded` has 8 shards, and rights on. */
async function measure(name, folder) {
  const isSharded = name === 'sharded';
  const password = randomBytes(12).toString('hex');
  const rootPasswordFile = join(folder, 'password');
  writeFileSync(rootPasswordFile, password, { mode: 0o600 });
  const cluster = await startCluster(folder, 3, isSharded ? { rootPasswordFile } : {});
  const peaks = {};
  const timer = setInterval(() => notePeaks(peaks, cluster, folder), SAMPLE_MS);
  let client;
  try {
    const addresses = cluster.ports.map((port) => `127.0.0.1:${port}`);
    client = await connect(addresses, isSharded ? { user: 'root', password } : {});
    await client.set('ready', '', { timeoutMs: 30_000 });
    const headers = isSharded ? { authorization: `Basic ${btoa(`root:${password}`)}` } : {};
    const ask = async (method, query = '') => {
      const response = await fetch(`http://${addresses[0]}/keyspaces/cache${query}`, { method, headers });
      if (!response.ok) throw new Error(await response.text());
      return response.json();
    };
    await ask('PUT', `?maxBytes=${QUOTA_MIB}MiB&whenFull=evict${isSharded ? '&shards=8' : ''}`);
    await fill(name, new KeyvKvorum(client.keyspace('cache')));
    figure(`${name}: live keys at the end`, (await ask('GET')).bytes / MIB, 'MiB', { most: QUOTA_MIB });
    for (const [what, bytes] of Object.entries(peaks)) figure(`${name}: peak of ${what}`, bytes / MIB, 'MiB');
  } finally {
    clearInterval(timer);
    await client?.close();
    await cluster.close();
  }
}

async function fill(name, store) {
  const value = randomBytes(entryBytes / 2).toString('hex');
  const startMs = performance.now();
  let failed = 0;
  await closedLoop((gigabytes * 1e9) / entryBytes, IN_FLIGHT, (n) =>
    store.set(keyOf(n), value, Date.now() + 3_600_000).catch((error) => {
      if (failed++ === 0) console.error(error);
    }),
  );
  figure(`${name}: ${gigabytes} GB in entries of ${entryBytes} bytes`, (performance.now() - startMs) / 1000, 's');
  figure(`${name}: failed`, failed, 'writes', { most: 0 });
}

function notePeaks(peaks, { nodes }, folder) {
  for (const { id, child } of nodes) {
    const status = readFileSync(`/proc/${child.pid}/status`, 'latin1');
    const memory = (field) => 1024 * Number.parseInt(status.split(`${field}:`)[1], 10);
    const [stores, log] = ['shards', 'wal'].map((part) => diskBytes(join(folder, String(id), part)));
    const now = {
      disk: stores + log,
      stores,
      log,
      'resident memory': memory('VmHWM'),
      'memory without mapped files': memory('RssAnon'),
    };
    for (const [what, bytes] of Object.entries(now)) peaks[what] = Math.max(peaks[what] ?? 0, bytes);
  }
}

function diskBytes(folder) {
  const blocksOf = (file) => statSync(join(folder, file), { throwIfNoEntry: false })?.blocks ?? 0;
  return 512 * readdirSync(folder, { recursive: true }).reduce((sum, file) => sum + blocksOf(file), 0);
}
