// Debian's Alertmanager, which uses plain memberlist, in one cluster with a whole node whose gossipProtocol is
// memberlist. Skipped if it is not installed.
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePorts } from '../../packages/server/dist/testing/free-ports.js';
import { requireSoon } from '../lib/until.mjs';
import { endProcess } from './gossip/end-process.mjs';
import { GOSSIP_WAIT, startWholeNode } from './gossip/whole-node.mjs';

const PROGRAM = 'prometheus-alertmanager';
const skip = spawnSync(PROGRAM, ['--version']).status === 0 ? false : `no ${PROGRAM} on this machine`;

/** Starts one that joins the gossip port `peer`; returns a function that asks for its peers. */
async function startAlertmanager(t, peer) {
  const folder = await mkdtemp(join(tmpdir(), 'kvorum-alertmanager-'));
  const config = join(folder, 'config.yml');
  await writeFile(config, 'route: { receiver: nobody }\nreceivers: [{ name: nobody }]\n');
  const [web, gossip] = await freePorts(2);
  const options = {
    'config.file': config,
    'storage.path': folder,
    'web.listen-address': `127.0.0.1:${web}`,
    'cluster.listen-address': `127.0.0.1:${gossip}`,
    'cluster.peer': `127.0.0.1:${peer}`,
    'log.level': 'debug',
  };
  const args = Object.entries(options).map(([name, value]) => `--${name}=${value}`);
  const child = spawn(PROGRAM, args, { stdio: ['ignore', 'ignore', 'pipe'] });
  const log = [];
  child.stderr.on('data', (chunk) => log.push(String(chunk)));
  t.after(async () => {
    await endProcess(child);
    await rm(folder, { recursive: true, force: true });
  });
  const peers = async () => {
    const answer = await fetch(`http://127.0.0.1:${web}/api/v2/status`).catch(() => undefined);
    return (await answer?.json())?.cluster.peers?.map(({ address }) => address) ?? [];
  };
  return { address: `127.0.0.1:${gossip}`, peers, log, stop: () => endProcess(child) };
}

test('Alertmanager and a node see each other, and the node notices its death', { skip }, async (t) => {
  const { alive, port } = await startWholeNode(t, 'memberlist');
  const alertmanager = await startAlertmanager(t, port);
  await requireSoon(
    async () => (await alertmanager.peers()).includes(`127.0.0.1:${port}`),
    'Alertmanager to see us',
    GOSSIP_WAIT,
  );
  await requireSoon(async () => (await alive()) === 2, 'the node to see Alertmanager', GOSSIP_WAIT);
  assert.doesNotMatch(alertmanager.log.join(''), /conflict/i);
  await alertmanager.stop();
  await requireSoon(async () => (await alive()) === 1, 'the node to see it dead', GOSSIP_WAIT);
});

test('with the default protocol, both report that they are incompatible', { skip }, async (t) => {
  const { alive, port } = await startWholeNode(t, undefined);
  const alertmanager = await startAlertmanager(t, port);
  const says = () => /gossipProtocol must be the same on all nodes/.test(alertmanager.log.join(''));
  await requireSoon(says, 'Alertmanager to be told', GOSSIP_WAIT);
  assert.equal(await alive(), 1);
});
