/** Rolling upgrades from the last release, while its client and this one use every kind of call. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { hasReturned } from '../../failover/killer.mjs';
import { nodeEnvironment } from '../../lib/cluster.mjs';
import { kvorum } from '../lib/commands.mjs';
import { requireNewestLevel } from '../lib/feature-level.mjs';
import { TRUSTED_NETWORK } from '../lib/lab.mjs';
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
    const programs = await startPrograms(lab, old, { embedded: embedded.keyspace(KEYSPACE) });
    const clients = { old: await lab.client(old), embedded };
    await addPlainPrograms(programs, through.plainAwayFromEmbedded, clients);
    const upgraded = new Set();
    const [first, second, third] = lab.cluster.nodes;
    // Until the last node is upgraded, each can go back.
    for (const [node, command] of [[first], [second], [first, old.command], [first], [third]]) {
      // Before the last node, the same nodes are upgraded as two steps earlier.
      await Promise.all([programs.more(ROUNDS), node === third ? requireTopOfAll(lab) : through.check(upgraded)]);
      const restart = lab.restart(node, () => node.change({ command }));
      await through.listDuring(restart, clients);
      if (command === undefined) upgraded.add(node.id);
      else upgraded.delete(node.id);
    }
    const summary = await finishUpgrade(lab, programs);
    await through.check(upgraded);
    await requireDefaultQuota(lab, old);
    await requireBackupOfOld(lab, old, embedded);
    const checks = `${through.checked} checks of long lists, locks and queues`;
    return `${summary}; ${checks}; the old command made and restored a backup`;
  },
};

export const upgradeOpen = {
  name: 'upgrade-open',
  about: 'an upgrade without TLS and rights, in namespaces; at first, the operator forgets KVORUM_TRUST_NETWORK',
  needs: ['network', LAST_RELEASE],
  limitMs: 240_000,
  async run(lab, versions) {
    const old = versions[LAST_RELEASE];
    const [untrusted, trusted] = [nodeEnvironment(), { ...nodeEnvironment(), ...TRUSTED_NETWORK }];
    const beforeStart = (node) => node.change({ env: untrusted });
    await lab.startManaged({ inNetwork: true, command: old.command, beforeStart });
    await kvorum(['keyspace', 'create', KEYSPACE, '--shards', '2'], { endpoint: lab.anyAddress() });
    const programs = await startPrograms(lab, old);
    const [first, ...others] = lab.cluster.nodes;
    // The operator first goes back to the old version, and after a second refusal sets the variable.
    for (const remedy of [{ command: old.command }, { env: trusted }]) {
      await programs.more(ROUNDS);
      await requireRefusedStart(lab, first);
      await programs.more(ROUNDS);
      first.change(remedy);
      assert.ok(await first.start(), 'the refused node starts');
      assert.ok(await hasReturned(lab.cluster, first.id), 'the refused node catches up');
    }
    // The other nodes get the variable while they still run the old version.
    for (const change of [{ env: trusted }, { command: undefined }]) {
      for (const node of others) {
        await programs.more(ROUNDS);
        await lab.restart(node, () => node.change(change));
      }
    }
    return `without the variable, only node 1 was refused; ${await finishUpgrade(lab, programs)}`;
  },
};

/** Stops the node. This version then refuses to start, and names both ways out. */
async function requireRefusedStart(lab, node) {
  assert.equal(await node.stop(), 0, `exit code of node ${node.id}`);
  const linesBefore = lab.logLines(node.id).length;
  node.change({ command: undefined });
  assert.match(await lab.failToStart(node), /with exit code 2:/);
  const printed = lab.logLines(node.id).slice(linesBefore).join('\n');
  for (const wayOut of [/peer TLS/, /KVORUM_TRUST_NETWORK=true/]) assert.match(printed, wayOut);
}

async function startPrograms(lab, old, others = {}) {
  const keyspaceOf = async (version) => (await lab.client(version)).keyspace(KEYSPACE);
  const clients = { old: await keyspaceOf(old), current: await keyspaceOf(), ...others };
  return Programs.start(clients, lab.problems, { listsLater: 'current' });
}

/** A free lock is taken in another way in a plain keyspace. In this one, the embedded node forwards every call. */
function addPlainPrograms(programs, keyspace, clients) {
  const inKeyspace = Object.entries(clients).map(([name, kv]) => [`${name} in ${keyspace}`, kv.keyspace(keyspace)]);
  return programs.add(Object.fromEntries(inKeyspace), ['locks', 'jobs']);
}

async function finishUpgrade(lab, programs) {
  await programs.afterUpgrade();
  await requireNewestLevel(lab);
  await programs.more(ROUNDS);
  const rounds = await programs.finish();
  await lab.requireEqualReplicas();
  return `${rounds} rounds of every kind of call; no call failed`;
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
