/**
 * Disk, memory and CPU of an idle `kvorum serve`: empty, after a restart, and after 250,000 puts of 256 bytes to one
 * key; and the CPU of three idle nodes. Before that, the time of one `kvorum get`; `--command` measures only this.
 * `node bench/footprint.mjs [--command] [CHECKOUT…]`; build first. Other built checkouts are measured at the same time,
 * for comparison.
 *
 * Memory is the resident set, as in `ps` and `top`. It includes the program's own file, about 45 MB that all its
 * processes share, and the cached part of the store's file.
 */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { lstatSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { connect } from '../packages/client/dist/index.js';
import { freePorts } from '../packages/server/dist/testing/free-ports.js';
import { readOptions } from './lib/comparison.mjs';
import { cpuMicrosOf } from './lib/node-processes.mjs';
import { figure, median } from './lib/report.mjs';
import { root } from '../scripts/lib/root.mjs';
import { inScratch } from './lib/scratch.mjs';

/** Pause after the start or the load, so that the measured node is really idle. */
const settleMs = 20_000;
const idleMs = 60_000;
const puts = 250_000;
const callers = 1_000;
const value = new Uint8Array(256).fill(0x76);
const megabyte = 1e6;
const diskBlockBytes = 512;
const commandRuns = 21;

const { values, positionals } = readOptions(
  ['--command: only the start of the command', 'FOLDER…: other checkouts to compare'],
  () => parseArgs({ options: { command: { type: 'boolean' } }, allowPositionals: true }),
);
const checkouts = [root, ...positionals.map((path) => resolve(path))];

await inScratch(async (folder) => {
  const places = checkouts.map((checkout, at) => ({ checkout, folder: join(folder, String(at)) }));
  await measureCommand(places, folder);
  if (values.command) return;
  const clusters = await Promise.all(places.map(startCluster));
  await measureIdle(places, 'empty node', { disk: { most: 64 }, memory: { most: 90 }, cpu: { most: 0.5 } });
  // Lets the clusters finish starting up.
  const rest = clusters.map((nodes) => measureCpu(nodes));
  await measureIdle(places, 'started again', { disk: { most: 64 }, memory: { most: 90 }, cpu: { most: 0.5 } });
  for (const [at, shares] of (await Promise.all(rest)).entries()) {
    const names = shares.map((share) => share.toFixed(2)).join(', ');
    figure(`${title(places[at])}three idle nodes: CPU of the busiest (${names})`, Math.max(...shares), '% of a core');
  }
  await Promise.all(clusters.flat().map(stop));
  for (const place of places) await measureLoaded(place);
});

/** Runs an empty script and the command of each package in turns. */
async function measureCommand(places, folder) {
  const node = await startNode(root, join(folder, 'command'));
  const time = (args, env = {}) => {
    const began = performance.now();
    execFileSync(process.execPath, args, { env: { ...env, KVORUM_ENDPOINTS: node.address } });
    return performance.now() - began;
  };
  try {
    const empty = join(folder, 'empty.cjs');
    writeFileSync(empty, '');
    time([join(root, 'lib/bin.js'), 'put', 'key', 'value']);
    const rows = places.flatMap((place) => {
      const args = [join(place.checkout, 'lib/bin.js'), 'get', 'key'];
      const name = `${title(place)}kvorum get, beyond that`;
      return [
        { name, args, env: { XDG_CACHE_HOME: place.folder } },
        { name: `${name}, without a cache folder`, args },
      ];
    });
    const runs = Array.from({ length: commandRuns }, () => ({
      emptyMs: time([empty]),
      rowMs: rows.map(({ args, env }) => time(args, env)),
    }));
    figure('Node.js with an empty script', median(runs.map(({ emptyMs }) => emptyMs)), 'ms');
    for (const [at, { name }] of rows.entries())
      figure(name, median(runs.map(({ emptyMs, rowMs }) => rowMs[at] - emptyMs)), 'ms');
  } finally {
    await stop(node);
  }
}

async function measureIdle(places, name, targets) {
  const nodes = await Promise.all(places.map((place) => startNode(place.checkout, join(place.folder, 'alone'))));
  const shares = await measureCpu(nodes);
  for (const [at, node] of nodes.entries()) {
    const what = `${title(places[at])}${name}`;
    figure(`${what}: disk`, diskBytes(node.dataDir) / megabyte, 'MB', targets.disk);
    reportMemory(what, node, targets.memory);
    figure(`${what}: CPU`, shares[at], '% of a core', targets.cpu);
  }
  await Promise.all(nodes.map(stop));
}

async function measureLoaded(place) {
  const node = await startNode(place.checkout, join(place.folder, 'alone'));
  const client = await connect([node.address]);
  const what = `${title(place)}after ${puts.toLocaleString('en-US')} puts to one key`;
  const [began, micros] = [performance.now(), cpuMicrosOf(node.child.pid)];
  let left = puts;
  const call = async () => {
    for (; left > 0; left -= 1) await client.set('key', value);
  };
  await Promise.all(Array.from({ length: callers }, call));
  figure(`${what}: the puts`, (puts / (performance.now() - began)) * 1_000, '/s');
  figure(`${what}: the puts`, (cpuMicrosOf(node.child.pid) - micros) / puts, 'µs CPU each');
  await client.close();
  await sleep(settleMs);
  reportMemory(what, node, { most: 150 });
  figure(`${what}: disk`, diskBytes(node.dataDir) / megabyte, 'MB');
  await stop(node);
}

/** CPU of each node, in percent of a core. */
async function measureCpu(nodes) {
  await sleep(settleMs);
  const before = nodes.map(({ child }) => cpuMicrosOf(child.pid));
  await sleep(idleMs);
  return nodes.map(({ child }, at) => (cpuMicrosOf(child.pid) - before[at]) / (idleMs * 10));
}

function reportMemory(what, { child, dataDir }, target) {
  const status = readFileSync(`/proc/${child.pid}/status`, 'latin1');
  const [total, own, files] = ['VmRSS', 'RssAnon', 'RssFile'].map(
    (name) => (Number(new RegExp(`${name}:\\s+(\\d+)`).exec(status)?.[1]) * 1024) / megabyte,
  );
  const store = storeBytes(child.pid, dataDir) / megabyte;
  figure(`${what}: memory`, total, 'MB', target);
  const parts = `its own ${own.toFixed(1)}, program ${(files - store).toFixed(1)}, the store's file ${store.toFixed(1)}`;
  console.log(`       of it ${parts} MB`);
}

/** Resident memory of mapped files in the data directory. */
function storeBytes(pid, dataDir) {
  let bytes = 0;
  let isStore = false;
  for (const line of readFileSync(`/proc/${pid}/smaps`, 'latin1').split('\n')) {
    if (/^[0-9a-f]+-[0-9a-f]+ /.test(line)) isStore = line.includes(dataDir);
    else if (isStore && line.startsWith('Rss:')) bytes += Number(/\d+/.exec(line)?.[0]) * 1024;
  }
  return bytes;
}

/** Disk space of the files, as `du` counts it. */
function diskBytes(path) {
  const stat = lstatSync(path);
  const inside = stat.isDirectory() ? readdirSync(path).map((name) => diskBytes(join(path, name))) : [];
  return inside.reduce((sum, bytes) => sum + bytes, stat.blocks * diskBlockBytes);
}

async function startCluster({ checkout, folder }) {
  const peers = (await freePorts(3)).map((port, at) => `${at + 1}=127.0.0.1:${port}`).join(',');
  return Promise.all(
    [1, 2, 3].map((id) => startNode(checkout, join(folder, String(id)), ['--node-id', id, '--peers', peers])),
  );
}

/** Resolves when the command prints that the node has started. */
async function startNode(checkout, dataDir, flags = ['--peer-address', '127.0.0.1:0']) {
  const command = join(checkout, 'packages/cli/bin/kvorum.mjs');
  const args = ['serve', '--json', '--data-dir', dataDir, '--client-address', '127.0.0.1:0', '--log-level', 'error'];
  const child = spawn(process.execPath, [command, ...args, ...flags], { stdio: ['ignore', 'pipe', 'inherit'] });
  const lines = createInterface({ input: child.stdout });
  const [line] = await Promise.race([once(lines, 'line'), once(child, 'exit').then(() => [])]);
  if (line === undefined) throw new Error(`a node of ${checkout} did not start`);
  return { child, dataDir, address: JSON.parse(line).clientAddress };
}

async function stop({ child }) {
  child.kill('SIGTERM');
  await once(child, 'exit');
}

function title({ checkout }) {
  return checkouts.length === 1 ? '' : `${basename(checkout)}: `;
}
