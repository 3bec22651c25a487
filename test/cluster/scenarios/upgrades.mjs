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

/** Rounds of each activity between two steps, so that each step happens under load. */
const ROUNDS = 10;
const KEYSPACE = 'carts';

export const upgradeShards = {
  name: 'upgrade-shards',
  about: `rolling upgrade from ${LAST_RELEASE}, while its client and this one use a sharded keyspace`,
  needs: [LAST_RELEASE],
  limitMs: 240_000,
  async run(lab, versions) {
    const old = versions[LAST_RELEASE];
    await lab.startManaged({ script: old.script });
    const programs = await startPrograms(lab, old);
    const [first, second, third] = lab.cluster.nodes;
    // Until the last node is upgraded, each can go back.
    for (const [node, script] of [[first], [second], [first, old.script], [first], [third]]) {
      await programs.more(ROUNDS);
      if (node === third) await requireTopOfAll(lab);
      await lab.restart(node, () => node.change({ script }));
    }
    const summary = await finishUpgrade(lab, programs);
    await requireDefaultQuota(lab, old);
    await requireBackupOfOld(lab, old);
    return `${summary}; the old command made and restored a backup`;
  },
};

export const upgradeOpen = {
  name: 'upgrade-open',
  about: 'the same without TLS and rights, in namespaces; at first, the operator forgets KVORUM_TRUST_NETWORK',
  needs: ['network', LAST_RELEASE],
  limitMs: 240_000,
  async run(lab, versions) {
    const old = versions[LAST_RELEASE];
    const [untrusted, trusted] = [nodeEnvironment(), { ...nodeEnvironment(), ...TRUSTED_NETWORK }];
    const beforeStart = (node) => node.change({ env: untrusted });
    await lab.startManaged({ inNetwork: true, script: old.script, beforeStart });
    const programs = await startPrograms(lab, old);
    const [first, ...others] = lab.cluster.nodes;
    // The operator first goes back to the old version, and after a second refusal sets the variable.
    for (const remedy of [{ script: old.script }, { env: trusted }]) {
      await programs.more(ROUNDS);
      await requireRefusedStart(lab, first);
      await programs.more(ROUNDS);
      first.change(remedy);
      assert.ok(await first.start(), 'the refused node starts');
      assert.ok(await hasReturned(lab.cluster, first.id), 'the refused node catches up');
    }
    // The other nodes get the variable while they still run the old version.
    for (const change of [{ env: trusted }, { script: undefined }]) {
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
  node.change({ script: undefined });
  assert.match(await lab.failToStart(node), /with exit code 2:/);
  const printed = lab.logLines(node.id).slice(linesBefore).join('\n');
  for (const wayOut of [/peer TLS/, /KVORUM_TRUST_NETWORK=true/]) assert.match(printed, wayOut);
}

async function startPrograms(lab, old) {
  await kvorum(['keyspace', 'create', KEYSPACE, '--shards', '2'], { endpoint: lab.anyAddress() });
  const keyspaceOf = async (version) => (await lab.client(version)).keyspace(KEYSPACE);
  return Programs.start({ old: await keyspaceOf(old), current: await keyspaceOf() }, lab.problems, {
    listsLater: 'current',
  });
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
async function requireBackupOfOld(lab, old) {
  const type = (...words) => kvorum(words, { script: old.script, endpoint: lab.anyAddress() });
  const path = join(lab.root, 'upgraded.backup');
  const before = await lastingKeys(lab);
  await type('backup', path);
  for (const id of lab.cluster.ids) await lab.destroy(id);
  const [place] = await lab.places(1);
  const node = lab.addNode({ id: 4, place, flags: ['--bootstrap'] });
  await kvorum(['restore', path, '--data-dir', lab.dataDir(node.id)], { script: old.script });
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
