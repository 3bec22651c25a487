/** A rolling upgrade from the last release, while its client and this one use every kind of call. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { kvorum } from '../lib/commands.mjs';
import { requireNewestLevel } from '../lib/feature-level.mjs';
import { LAST_RELEASE } from '../lib/old-version.mjs';
import { Programs } from '../lib/programs.mjs';
import { ThroughNodes } from '../lib/through-nodes.mjs';

/** Rounds of each activity between two steps, so that each step happens under load. */
const ROUNDS = 10;
const KEYSPACE = 'carts';

export const upgradeShards = {
  name: 'upgrade-shards',
  about: `rolling upgrade from ${LAST_RELEASE}, while its client, this one and an embedded node make calls`,
  needs: [LAST_RELEASE],
  limitMs: 240_000,
  async run(lab, versions) {
    const old = versions[LAST_RELEASE];
    const [place] = await lab.startManaged({ command: old.command });
    const embedded = await lab.embed(place);
    const through = await ThroughNodes.create(lab, { old, embedded, sharded: KEYSPACE });
    const clients = { old: await lab.client(old), current: await lab.client(), embedded };
    const inKeyspace = Object.entries(clients).map(([name, kv]) => [name, kv.keyspace(KEYSPACE)]);
    const programs = await Programs.start(Object.fromEntries(inKeyspace), lab.problems);
    await addPlainPrograms(programs, through.plainAwayFromEmbedded, clients);
    const [first, second, third] = lab.cluster.nodes;
    // Until the last node is upgraded, each can go back.
    for (const [node, command] of [[first], [second], [first, old.command], [first], [third]]) {
      // Before the last node, the same nodes are upgraded as two steps earlier.
      await Promise.all([programs.more(ROUNDS), node === third ? requireTopOfAll(lab) : through.check()]);
      const restart = lab.restart(node, () => node.change({ command }));
      await through.listDuring(restart, clients);
    }
    await requireNewestLevel(lab);
    await programs.more(ROUNDS);
    const summary = `${await programs.finish()} rounds of every kind of call; no call failed`;
    await lab.requireEqualReplicas();
    await through.check();
    await requireDefaultQuota(lab, old);
    await requireBackupOfOld(lab, old, embedded);
    const checks = `${through.checked} checks of long lists, locks and queues`;
    return `${summary}; ${checks}; the old command made and restored a backup`;
  },
};

/** A free lock is taken in another way in a plain keyspace. In this one, the embedded node forwards every call. */
function addPlainPrograms(programs, keyspace, clients) {
  const inKeyspace = Object.entries(clients).map(([name, kv]) => [`${name} in ${keyspace}`, kv.keyspace(keyspace)]);
  return programs.add(Object.fromEntries(inKeyspace), ['locks', 'jobs']);
}

/** Each node counts the load of all nodes, whatever their versions. */
async function requireTopOfAll(lab) {
  for (const { address } of lab.cluster.nodes)
    assert.doesNotMatch(await kvorum(['top', '--by', 'caller'], { endpoint: address }), /is not counted/);
}

/** A quota holds for the old client. */
async function requireDefaultQuota(lab, old) {
  const setQuota = (size) =>
    kvorum(['keyspace', 'alter', 'default', '--max-bytes', size], { endpoint: lab.anyAddress() });
  const client = await lab.client(old);
  const write = () => client.set('large', 'v'.repeat(4_000));
  await setQuota('1KiB');
  await assert.rejects(write(), { code: 'NO_SPACE' });
  await setQuota('1MiB');
  await write();
}

/** The old command, as in an operator's cron job, backs up the upgraded cluster. It restores that on a new node. */
async function requireBackupOfOld(lab, old, embedded) {
  const type = (...words) => kvorum(words, { command: old.command, endpoint: lab.anyAddress() });
  const path = join(lab.root, 'upgraded.backup');
  const before = await lastingKeys(lab);
  await type('backup', path);
  await embedded.close();
  for (const id of lab.cluster.ids) await lab.destroy(id);
  const [place] = await lab.places(1);
  const node = lab.addNode({ id: 4, place, flags: ['--bootstrap'] });
  await kvorum(['restore', path, '--data-dir', lab.dataDir(node.id)], { command: old.command });
  assert.ok(await node.start(), 'the restored node starts');
  await lab.leader();
  await type('keyspace', 'restore', path);
  assert.deepEqual(await lastingKeys(lab), before);
}

/** The keys without a lease, with their values and versions, of `default` and the sharded keyspace. */
async function lastingKeys(lab) {
  const client = await lab.client();
  const lines = [];
  for (const name of ['default', KEYSPACE]) {
    const rows = (await client.keyspace(name).list({ prefix: '' }).toArray()).filter(({ lease }) => !lease);
    assert.ok(rows.length > 0, `${name} has keys`);
    lines.push(...rows.map((row) => `${name} ${row.keyText()} ${row.version} ${row.text()}`));
  }
  await client.close();
  return lines;
}
