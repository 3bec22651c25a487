/** Clients and commands of released versions with nodes of this one, and the other way round. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { SCRIPT } from '../../lib/node-process.mjs';
import { kvorum } from '../lib/commands.mjs';
import {
  requireDefaultQuota,
  requireDefaultQuotaRefusal,
  requireKeyspace,
  requireKeyspaceRefusal,
  requireNewestLevel,
} from '../lib/newer-operations.mjs';
import {
  CHAINS_COMMIT,
  forReleasesWithShards,
  KEYSPACES_COMMIT,
  MANAGED_COMMIT,
  QUOTAS_COMMIT,
  RECIPES_COMMIT,
  RELEASES,
  releasesFrom,
} from '../lib/old-version.mjs';
import { Programs } from '../lib/programs.mjs';

/** Rounds of each activity between two steps, so that each step happens under load. */
const ROUNDS = 10;
/** Writes of each client in each history. */
const WRITES = 5;

export const upgradeClients = {
  name: 'upgrade-clients',
  about: `rolling upgrade from ${RECIPES_COMMIT}, under clients of ${RELEASES.join(', ')} and this version`,
  needs: RELEASES,
  limitMs: 240_000,
  async run(lab, versions) {
    const { script } = versions[RECIPES_COMMIT];
    await lab.startManaged({ script });
    const clients = await clientsOf(lab, versions);
    const programs = await Programs.start(clients, lab.problems);
    await requireCommands(lab, SCRIPT);
    const [first, second, third] = lab.cluster.nodes;
    // Until the last node is upgraded, each can go back.
    for (const [node, to] of [[first], [second], [first, script], [first], [third]]) {
      await programs.more(ROUNDS);
      if (node === third) await requireKeyspaceRefusal(lab, { upgraded: first, older: [third] });
      await lab.restart(node, () => node.change({ script: to }));
    }
    await requireNewestLevel(lab);
    await requireKeyspace(lab, clients.current);
    await programs.more(ROUNDS);
    // The history has its first id now. Watches and sessions from before it must also continue on another node.
    for (const node of lab.cluster.nodes) {
      await lab.restart(node, () => undefined);
      await programs.more(ROUNDS);
    }
    const rounds = await programs.finish();
    await lab.requireEqualReplicas();
    return `${rounds} rounds of writes, lists, watches, transactions, leases, locks, settings and jobs; no call failed`;
  },
};

export const upgradeShards = forReleasesWithShards('upgrade-shards', (commit) => ({
  about: `rolling upgrade from ${commit}, while its client and this one use a sharded keyspace`,
  limitMs: 240_000,
  async run(lab, versions) {
    const old = versions[commit];
    await lab.startManaged({ script: old.script });
    await kvorum(['keyspace', 'create', 'carts', '--shards', '2'], { endpoint: lab.anyAddress() });
    const cartsOf = async (version) => (await lab.client(version)).keyspace('carts');
    const programs = await Programs.start({ old: await cartsOf(old), current: await cartsOf() }, lab.problems);
    const [first, second, third] = lab.cluster.nodes;
    for (const [node, script] of [[first], [second], [first, old.script], [first], [third]]) {
      await programs.more(ROUNDS);
      if (node === third) await requireTopOfBoth(commit, { upgraded: first, older: third });
      if (node === third && RELEASES.indexOf(commit) <= RELEASES.indexOf(CHAINS_COMMIT))
        await requireDefaultQuotaRefusal(lab, { upgraded: first, older: third });
      await lab.restart(node, () => node.change({ script }));
    }
    await requireNewestLevel(lab);
    await requireKeyspace(lab, await lab.client(old));
    await requireDefaultQuota(lab, old);
    await programs.more(ROUNDS);
    const rounds = await programs.finish();
    await lab.requireEqualReplicas();
    return `${rounds} rounds of every kind of call; no call failed`;
  },
}));

export const oldClients = {
  name: 'old-clients',
  about: `clients and commands of ${RELEASES.join(', ')}, also while the node is restored and emptied`,
  needs: RELEASES,
  limitMs: 240_000,
  async run(lab, versions) {
    const [place] = await lab.places(1);
    const node = lab.addNode({ id: 1, place, flags: [] });
    const replace = async (backup) => {
      await node.kill();
      rmSync(lab.dataDir(1), { recursive: true });
      if (backup !== undefined) await kvorum(['restore', backup, '--data-dir', lab.dataDir(1)]);
      assert.ok(await node.start(), 'the node starts');
    };
    assert.ok(await node.start(), 'the node starts');
    // Its backup command could never verify expiring keys, so it comes before them.
    const backups = [await requireCommands(lab, versions[MANAGED_COMMIT].script)];
    const programs = await Programs.start(await clientsOf(lab, versions), lab.problems);
    await programs.more(ROUNDS);
    await programs.finish();
    await requireSharedValues(await clientsOf(lab, versions));
    for (const commit of RELEASES.slice(1)) backups.push(await requireCommands(lab, versions[commit].script));
    // The same clients write in the same order in each history, so that counted session ids would repeat.
    const clients = [];
    /** The clients that are told of a new history. */
    const told = new Set();
    const refused = [];
    const histories = [undefined, undefined, ...backups, undefined];
    for (const [history, backup] of histories.entries()) {
      await replace(backup);
      for (const commit of RELEASES) {
        clients.unshift(await lab.client(versions[commit]));
        if (releasesFrom(KEYSPACES_COMMIT).includes(commit)) told.add(clients[0]);
      }
      refused.push(...(await writeWithAll(lab, clients, `history-${history}`)));
    }
    await requireSessionsOfBackup(
      lab,
      clients.filter((client) => !told.has(client)),
      replace,
    );
    await requireCache(lab, versions[QUOTAS_COMMIT].script);
    return `no acknowledged write lost in ${histories.length + 1} new histories; ${refused.length} first writes refused`;
  },
};

/** Nodes count who causes the load from 0.5.0 on. `older` runs `commit`. */
async function requireTopOfBoth(commit, { upgraded, older }) {
  const top = ({ address }) => kvorum(['top', '--by', 'caller'], { endpoint: address });
  if (releasesFrom(CHAINS_COMMIT).includes(commit)) {
    for (const node of [upgraded, older]) assert.doesNotMatch(await top(node), /is not counted/);
    return;
  }
  assert.match(await top(upgraded), /^Node \d is not counted: it runs kvorum 0.4.0 or older/m);
  await assert.rejects(top(older), /0.4.0 or older/);
}

async function clientsOf(lab, versions) {
  const clients = { current: await lab.client() };
  for (const commit of RELEASES) clients[commit] = await lab.client(versions[commit]);
  return clients;
}

/** What docs/upgrading.md says of settings and large jobs that programs of several versions share. */
async function requireSharedValues(clients) {
  const { current } = clients;
  const [older, newer, ...later] = releasesFrom(RECIPES_COMMIT).map((commit) => clients[commit]);
  const open = (client) => client.config('shared/', { map: { a: 1, b: 1 } });
  await (await open(current)).set('map', { a: 2 });
  const maps = await Promise.all([current, older, newer].map(async (client) => (await open(client)).values.map));
  assert.deepEqual(maps, [{ a: 2 }, { a: 2 }, { a: 2, b: 1 }]);
  for (const client of later) assert.deepEqual((await open(client)).values.map, { a: 2 });

  const samples = [undefined, null, 1, 'a', [1], ['a'], { a: 1, b: 1 }, { a: 'a' }, { a: null }];
  for (const text of ['{', ...samples.slice(1).map((value) => JSON.stringify(value))]) {
    await current.setMany(samples.map((_, name) => [`kinds/${name}`, text]));
    const read = async (client, options) => {
      const config = await client.config('kinds/', Object.fromEntries(samples.entries()), {
        ...options,
        onInvalid: () => undefined,
      });
      config.close();
      return config.values;
    };
    assert.deepEqual(await read(current, { shallow: true }), await read(older), text);
  }

  const largest = 'x'.repeat(1536 * 1024 - 'queues/large/jobs/'.length - 17 - 2);
  await assert.rejects(older.queue('large').add(`${largest}x`), { code: 'REQUEST_TOO_LARGE' });
  for (const [producer, worker] of [
    [older, current],
    [current, older],
    [current, newer],
    ...later.map((client) => [current, client]),
    ...later.map((client) => [client, current]),
  ]) {
    await producer.queue('large').add(largest);
    const job = await worker.queue('large').take();
    assert.ok(job.value === largest, 'the largest job is whole');
    await job.done();
  }
}

/**
 * Every acknowledged write is stored. Only a client's first write may fail, because its session is from another
 * history. Resolves with the keys of those.
 */
async function writeWithAll(lab, clients, prefix) {
  const reader = await lab.client();
  const refused = [];
  for (const [number, client] of clients.entries()) {
    for (let write = 0; write < WRITES; write += 1) {
      const key = `${prefix}/${number}/${write}`;
      const { revision } = await client.set(key, 'x').catch((error) => {
        if (write > 0 || !['SESSION_EXPIRED', 'HISTORY_CHANGED'].includes(error.code)) throw error;
        refused.push(key);
        return {};
      });
      assert.equal((await reader.get(key))?.modRevision, revision, `the revision of ${key}`);
    }
  }
  return refused;
}

/** Sessions in a backup stay valid for clients that know nothing of histories. */
async function requireSessionsOfBackup(lab, clients, replace) {
  const backup = join(lab.root, 'with-sessions.backup');
  await kvorum(['backup', backup, '-e', lab.cluster.nodes[0].address]);
  await writeWithAll(lab, clients, 'after-the-backup');
  await replace(backup);
  assert.deepEqual(await writeWithAll(lab, clients, 'restored'), []);
}

/** The command of `script` takes a cache with `evict-oldest` for a cache, and its backups keep that policy. */
async function requireCache(lab, script) {
  const endpoint = lab.cluster.nodes[0].address;
  const settings = ['--replicas', '1', '--max-bytes', '1MiB', '--when-full', 'evict-oldest'];
  await kvorum(['keyspace', 'create', 'pages', ...settings], { endpoint });
  assert.match(await kvorum(['keyspace', 'describe', 'pages'], { endpoint, script }), /When full, it evicts/);
  const backup = await requireCommands(lab, script);
  await kvorum(['keyspace', 'drop', 'pages', '--yes'], { endpoint });
  await kvorum(['keyspace', 'restore', backup, 'pages'], { endpoint });
  assert.match(await kvorum(['keyspace', 'describe', 'pages'], { endpoint }), /written longest ago/);
}

/** The everyday commands of `script` work with the running nodes. Resolves with the path of the backup that it made. */
async function requireCommands(lab, script) {
  const ask = (...words) => kvorum([...words, '-e', lab.cluster.nodes[0].address], { script });
  await ask('put', 'command/key', 'value');
  assert.equal((await ask('get', 'command/key')).trim(), 'value');
  assert.match(await ask('ls', '--prefix', 'command/'), /command\/key/);
  assert.match(await ask('members'), /leader/);
  for (const words of [['del', 'command/key'], ['status'], ['health']]) await ask(...words);
  const backup = join(lab.root, `${randomUUID()}.backup`);
  await ask('backup', backup);
  await kvorum(['backup', 'verify', backup]);
  return backup;
}
