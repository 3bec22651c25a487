/** Encrypted backups in a real bucket, and the restore from it after the loss of every disk, as the manual says. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { latencySummary, openLoop } from '../../lib/open-loop.mjs';
import { searchPath } from '../../../scripts/ci/programs.mjs';
import { mustRun } from '../../../scripts/lib/run.mjs';
import { commandLines, FOR_OFF_SITE } from '../../docs/command-lines.mjs';
import { SCRIPT } from '../../lib/node-process.mjs';
import { until } from '../../lib/until.mjs';
import { BUCKET, Storage } from '../../off-site/storage.mjs';
import { kvorum, printedCommands } from '../lib/commands.mjs';
import { KeyspaceLoad } from '../lib/keyspace-load.mjs';
import { addressFlags } from '../../lib/places.mjs';
import { closeCluster, tokenIn } from '../lib/rights.mjs';
import { seconds } from '../lib/words.mjs';

const NAMES = ['default', 'plain', 'sharded'];
const PLACE = `s3://${BUCKET}/prod`;
/** Four parts, so that the kill comes between two of them. */
const MEGABYTES_MIN = 30;
const RATE = 200;
const ROUNDS_BEFORE = 5;
const SAMPLE_MS = 50;
const HEALTH_MS = 120_000;
/** For the thread that encrypts, one part, and garbage; the same for every size. */
const GROWTH_MIB_MAX = 200;

export const offSite = [
  {
    name: 'off-site',
    about: 'three nodes back up to MinIO, which is killed once; then all disks are lost',
    needs: ['linux', 'minio'],
    limitMs: ({ megabytes }) => 300_000 + 2_000 * megabytes,
    run: (lab, _versions, { megabytes }) => withStorage(lab, 'minio', Math.max(megabytes, MEGABYTES_MIN)),
  },
  {
    name: 'off-site-rclone',
    about: 'the same with rclone and little data, without the kill',
    needs: ['linux', 'rclone'],
    limitMs: 300_000,
    run: (lab) => withStorage(lab, 'rclone', MEGABYTES_MIN),
  },
];

async function withStorage(lab, server, megabytes) {
  const storage = await Storage.start(server, lab.root);
  try {
    return await backUpAndRestore(lab, storage, { megabytes, isMinio: server === 'minio' });
  } finally {
    await storage.kill();
  }
}

async function backUpAndRestore(lab, storage, { megabytes, isMinio }) {
  const type = manual(lab, storage);
  const [recipient] = /age1\w+/.exec(await type('age-keygen'));
  await lab.startManaged();
  const grants = [...NAMES, 'writes'].map((name) => `readwrite --keyspace ${name} --all`);
  await lab.change('/keyspaces/plain');
  await lab.change('/keyspaces/writes');
  const { token, asRoot } = await closeCluster(lab, { keyspace: 'sharded --shards 4', grants });
  lab.http.headers = { Authorization: `Bearer ${tokenIn(await asRoot('token create operator --for root'))}` };
  const passwordFile = join(lab.root, 'ada');
  writeFileSync(passwordFile, 'the password of ada');
  await asRoot('user add ada --role shop --new-password-file', passwordFile);
  const connect = () => lab.client(undefined, { token, timeoutMs: 60_000 });
  const load = new KeyspaceLoad(lab, await connect(), NAMES);
  await load.fill(megabytes * 1e6);
  const users = await asRoot('user list --json');

  // The backups begin when the bucket is there.
  const backupFlags = ['--backup-dir', PLACE, '--backup-recipients', recipient, ...storage.flags];
  for (const node of lab.cluster.nodes)
    await lab.restart(node, () => lab.replan(node.id, { flags: [...lab.flags(node.id), ...backupFlags] }));
  await requireWarning(lab, /the bucket does not exist/);
  const figures = await measure(lab, (await connect()).keyspace('writes'), {
    isBusy: () => !isMinio || storage.uploadFiles().length > 0,
    async work() {
      await storage.createBucket();
      if (isMinio) await killDuringUpload(lab, storage, megabytes);
      const hasBackup = (id) => lab.logLines(id).some((line) => line.includes('backup written and verified'));
      await untilOrAbort(lab, () => lab.cluster.ids.every(hasBackup));
    },
  });
  const { backups } = JSON.parse(await kvorum(['backup', 'list', PLACE, '--json', ...storage.flags]));
  assert.equal(new Set(backups.map(({ nodeId }) => nodeId)).size, 3, 'each node has a backup');
  assert.ok(backups.every(({ encrypted, bytes }) => encrypted && bytes > megabytes * 1e6));

  const places = lab.cluster.ids.map((id) => lab.place(id));
  for (const id of lab.cluster.ids) await lab.destroy(id);
  const startedMs = performance.now();
  const source = lab.chance.pick((await type('kvorum backup list')).match(/s3:\S+/g));
  await type('kvorum backup fetch', source);
  await restore(lab, join(lab.root, 'kvorum.backup'), places, asRoot);
  const tookMs = performance.now() - startedMs;

  const keys = await load.requireData(await connect());
  assert.equal(await asRoot('user list --json'), users);
  const get = ['get', 'data/0'];
  await kvorum([...get, '--user', 'ada', '--password-file', passwordFile], { endpoint: lab.anyAddress() });
  await kvorum(get, { endpoint: lab.anyAddress(), code: 9 });
  await lab.requireEqualReplicas();
  return `${megabytes} MB; ${figures}; ${keys} keys and all users restored in ${seconds(tookMs)}`;
}

/** Returns a function that types the line of the manual with that beginning, after the manual's variables. */
function manual(lab, storage) {
  const lines = commandLines().flatMap(({ name, command }) => (FOR_OFF_SITE.test(name) ? [command] : []));
  assert.equal(lines.length, 5, 'the lines of the manual');
  const starting = (start) => lines.filter((line) => line.startsWith(start));
  return (start, source) => {
    const script = [...starting('export'), ...starting(start)]
      .join(' && ')
      .replace(/(?<=KVORUM_BACKUP_ENDPOINT=)\S+/, storage.endpoint)
      .replace(`${PLACE}/NAME.backup.age`, source);
    assert.ok(script.includes(storage.endpoint), 'the manual names an endpoint');
    const env = { PATH: searchPath(), HOME: lab.root, NODE: process.execPath, SCRIPT };
    return mustRun('bash', ['-c', `kvorum() { "$NODE" "$SCRIPT" "$@"; }; ${script}`], { cwd: lab.root, env });
  };
}

async function killDuringUpload(lab, storage, megabytes) {
  const part = `part.${Math.ceil(megabytes / 8 / 4)}`;
  await untilOrAbort(lab, () => storage.uploadFiles().some((path) => path.endsWith(part)));
  await storage.kill();
  await requireWarning(lab, /connection to the storage failed/);
  assert.ok(storage.uploadFiles().length > 0, 'an upload was interrupted');
  await storage.start();
}

/** Writes at a fixed rate and samples the nodes' own memory, before and during `work`. Resolves with a text. */
async function measure(lab, kv, { work, isBusy }) {
  const value = Buffer.alloc(256, 'w');
  const round = () => openLoop({ rate: RATE, count: RATE, send: (n) => kv.set(`key-${n}`, value) });
  const memory = () => lab.cluster.nodes.map(({ pid }) => ownMiB(pid));
  const [quiet, busy] = [[], []];
  await round();
  for (let at = 0; at < ROUNDS_BEFORE; at += 1) quiet.push(...(await round()).latenciesMs);
  const before = memory();
  let peak = before;
  const sampling = setInterval(() => (peak = memory().map((now, at) => Math.max(now, peak[at]))), SAMPLE_MS).unref();
  const startedMs = performance.now();
  let isOver = false;
  const writing = async () => {
    while (!isOver) {
      const wasBusy = isBusy();
      const { failed, latenciesMs } = await round();
      assert.equal(failed, 0, 'failed writes');
      if (wasBusy || isBusy()) busy.push(...latenciesMs);
    }
  };
  await Promise.all([work().finally(() => (isOver = true)), writing()]).finally(() => clearInterval(sampling));
  const [p99Before, p99During] = [quiet, busy].map((all) => latencySummary(all).p99Ms);
  const text = [
    `three backups after ${seconds(performance.now() - startedMs)}`,
    `memory of the nodes ${before.join(', ')} MiB before, at most ${peak.join(', ')} MiB during them`,
    `write p99 ${p99Before.toFixed(1)} ms before, ${p99During.toFixed(1)} ms during them`,
  ].join('; ');
  assert.ok(
    peak.every((now, at) => now - before[at] <= GROWTH_MIB_MAX),
    `${text}; limit: ${GROWTH_MIB_MAX} MiB more`,
  );
  return text;
}

/** Types `restore`, and then what it prints. */
async function restore(lab, file, [first, ...others], asRoot) {
  const node = lab.addNode({ id: 11, place: first, flags: [] });
  const flags = ['--bootstrap', '--data-dir', lab.dataDir(node.id), ...addressFlags(first, { gossips: true })];
  const output = await kvorum(['restore', file, ...flags]);
  const [[, ...args]] = printedCommands(output, 'serve');
  node.change({ args });
  assert.ok(await node.start(), 'the restored node starts');
  await Promise.all(others.map((place, at) => lab.join({ id: 12 + at, place, by: first })));
  for (const [command, ...words] of printedCommands(output, 'keyspace restore')) await asRoot(command, ...words);
}

async function requireWarning(lab, expected) {
  const isShown = async () => {
    const statuses = [...(await lab.cluster.statuses()).values()];
    return statuses.some(({ warnings }) => expected.test(warnings.join())) || undefined;
  };
  assert.ok(await until(HEALTH_MS, isShown), `no warning ${expected}`);
  assert.match(await kvorum(['health'], { endpoint: lab.anyAddress(), code: 1 }), expected);
}

/** Until the time of the scenario is over. */
function untilOrAbort(lab, isSo) {
  return until(Number.POSITIVE_INFINITY, () => {
    lab.signal.throwIfAborted();
    return isSo() || undefined;
  });
}

/** Without the pages of mapped files, which the system takes back at any time. */
function ownMiB(pid) {
  return Math.round(/^RssAnon:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))[1] / 1024);
}
