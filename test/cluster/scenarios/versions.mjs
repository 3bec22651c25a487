/** Clients and commands of released versions with nodes of this one, and the other way round. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { FEATURE_LEVEL_MAX } from '../../../packages/core/dist/kv/feature-level.js';
import { until } from '../../crash/lib/cluster.mjs';
import { SCRIPT } from '../../crash/lib/node-process.mjs';
import { kvorum } from '../lib/commands.mjs';
import { requireKeyspace, requireKeyspaceRefusal } from '../lib/newer-operations.mjs';
import { MANAGED_COMMIT, RECIPES_COMMIT } from '../lib/old-version.mjs';
import { Programs } from '../lib/programs.mjs';

const RELEASED = [MANAGED_COMMIT, RECIPES_COMMIT];
/** Rounds of each activity between two steps, so that each step happens under load. */
const ROUNDS = 10;
/** Writes of each client in each history. */
const WRITES = 5;

export const upgradeClients = {
  name: 'upgrade-clients',
  about: `rolling upgrade from ${RECIPES_COMMIT}, under clients of ${RELEASED.join(', ')} and this version`,
  needs: RELEASED,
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

export const oldClients = {
  name: 'old-clients',
  about: `clients and commands of ${RELEASED.join(' and ')}, also while the node is restored and emptied`,
  needs: RELEASED,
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
    backups.push(await requireCommands(lab, versions[RECIPES_COMMIT].script));
    // The same clients write in the same order in each history, so that counted session ids would repeat.
    const clients = [];
    const refused = [];
    for (const [history, backup] of [undefined, undefined, ...backups, undefined].entries()) {
      await replace(backup);
      for (const commit of RELEASED) clients.unshift(await lab.client(versions[commit]));
      refused.push(...(await writeWithAll(lab, clients, `history-${history}`)));
    }
    await requireSessionsOfBackup(lab, clients, replace);
    return `no acknowledged write lost in 6 new histories; ${refused.length} writes refused with SESSION_EXPIRED`;
  },
};

async function clientsOf(lab, versions) {
  const clients = { current: await lab.client() };
  for (const commit of RELEASED) clients[commit] = await lab.client(versions[commit]);
  return clients;
}

async function requireNewestLevel(lab) {
  let levels;
  const isSo = await until(30_000, async () => {
    const statuses = [...(await lab.cluster.statuses()).values()];
    levels = statuses.flatMap(({ shards }) => shards.map(({ featureLevel }) => featureLevel));
    return levels.every((level) => level === FEATURE_LEVEL_MAX) || undefined;
  });
  assert.ok(isSo, `feature levels after the upgrade: ${levels}`);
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
        if (write > 0 || error.code !== 'SESSION_EXPIRED') throw error;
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
