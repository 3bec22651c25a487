/** The scheduled backups of a soak. */
import assert from 'node:assert/strict';
import { linkSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { kvorum } from '../lib/commands.mjs';
import { LASTING, SHARDED, startUntilReady } from './set-up.mjs';
import { retry } from './timeouts.mjs';

const KEEP = 2;
/** The share of the planned backups that must have been written. One waits while a shard has no leader. */
const WRITTEN_MIN = 0.8;

export function backupFlags(lab, id, everyMs) {
  if (!LASTING.includes(id)) return [];
  return ['--backup-dir', folderOf(lab, id), '--backup-every', `${everyMs}ms`, '--backup-keep', String(KEEP)];
}

/** Each node has kept to its schedule, and deleted its old files. Resolves with the number of all backups. */
export async function requireSchedule(lab, planned) {
  let written = 0;
  for (const id of LASTING) {
    const count = Math.max(...filesOf(lab, id).map(({ number }) => number));
    assert.ok(count >= planned * WRITTEN_MIN, `node ${id} wrote ${count} of ${planned} backups`);
    await retry(() =>
      assert.equal(
        readdirSync(folderOf(lab, id)).filter((name) => name !== '.gitignore').length,
        KEEP,
        `the backups of node ${id}`,
      ),
    );
    written += count;
  }
  return written;
}

/** Keeps the next backup. Resolves with its `path` and a `check`: it has all writes before it, and none after it. */
export async function keepUnderLoad(lab, ledgers) {
  const versions = () => ledgers.map((ledger) => new Map(ledger.versions));
  const least = versions();
  const path = await keepNext(lab, 'under-load');
  // It can have a write that is not acknowledged yet.
  await Promise.all(ledgers.map((ledger) => ledger.more(1)));
  const most = versions();
  const check = (client) =>
    Promise.all(ledgers.map((ledger, at) => ledger.require(client, { least: least[at], most: most[at] })));
  return { path, check };
}

/** The same when nothing changes any more: it has exactly the rows of the cluster. */
export async function keepAtRest({ lab, asRoot }, reader) {
  // The keys of closed clients would expire meanwhile.
  await asRoot(`lease revoke --owner shop --keyspace ${SHARDED}`);
  const rows = await rowsOf(reader);
  return {
    path: await keepNext(lab, 'at-rest'),
    check: async (client) => assert.deepEqual(await rowsOf(client), rows),
  };
}

/** Ends all nodes, and restores a backup into a new one. The users must be back, too. */
export async function requireRestore({ lab, flags, asRoot, newClient }, { path, check }) {
  await lab.cluster.kill(lab.cluster.ids);
  const [place] = await lab.places(1);
  const node = lab.addNode({ id: lab.cluster.ids.length + 1, place, flags: ['--bootstrap', ...flags] });
  await kvorum(['restore', path, '--data-dir', lab.dataDir(node.id)]);
  await startUntilReady(lab, node);
  await asRoot('keyspace restore', path);
  const client = await newClient();
  await check(client).finally(() => client.close());
  const stranger = await lab.http.send(node.address, {
    method: 'GET',
    path: '/kv/a',
    headers: { Authorization: 'Bearer kvt_wrong' },
  });
  assert.equal(stranger.status, 401, 'rights are on after the restore');
}

function keepNext(lab, name) {
  const now = new Date().toISOString().replace(/[-:]|\.\d+/g, '');
  const path = join(lab.root, `${name}.backup`);
  return retry(() => {
    const file = LASTING.flatMap((id) => filesOf(lab, id)).find(({ began }) => began > now);
    assert.ok(file, `no backup after ${now}`);
    linkSync(file.path, path);
    return path;
  });
}

function folderOf(lab, id) {
  return join(lab.root, `backups-${id}`);
}

function filesOf(lab, id) {
  return readdirSync(folderOf(lab, id)).flatMap((name) => {
    const [, began, number] = /-(\d{8}T\d{6}Z)-.*-(\d+)\.backup$/.exec(name) ?? [];
    return began === undefined ? [] : { path: join(folderOf(lab, id), name), began, number: Number(number) };
  });
}

async function rowsOf(client) {
  const rows = [];
  for (const name of ['default', SHARDED]) {
    for await (const row of client.keyspace(name).list())
      rows.push(`${name} ${row.keyText()} ${row.version} ${row.modRevision} ${row.text()}`);
  }
  return rows;
}
