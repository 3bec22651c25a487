// Debian's serf, an application of an older memberlist, in one cluster with our nodes. Skipped if it is not installed.
import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { timingPresets } from '../../packages/core/dist/swim/options.js';
import { SERF_VERSIONS } from '../../packages/core/dist/swim/versions.js';
import { requireSoon } from '../lib/until.mjs';
import { startOurs } from './gossip/our-member.mjs';
import { hasSerf, startSerf } from './gossip/serf-member.mjs';
import { GOSSIP_WAIT, startWholeNode } from './gossip/whole-node.mjs';
import { allHear, joinBothWays, killOne, leaveOne, loseDatagrams, partAndHeal } from './gossip/story.mjs';

const skip = hasSerf() ? false : 'no serf on this machine';
const timings = timingPresets.local;

/** Runs a command in a separate network with one private address. */
const ownNetwork = ['--net', 'sh', '-c', 'ip link set lo up && ip address add 10.1.2.3/32 dev lo && exec "$@"', 'sh'];
const noNetwork = spawnSync('unshare', [...ownNetwork, 'true']).status === 0 ? false : 'no network of its own here';

test('three of our nodes and two serf agents, encrypted: join, loss, partition, deaths and leaving', {
  skip,
}, async (t) => {
  const keys = [Buffer.alloc(32, 1).toString('base64')];
  const all = [];
  t.after(() => Promise.all(all.map((member) => member.kill())));
  for (const name of ['k1', 'k2', 'k3']) all.push(await startOurs(name, { timings, keys, versions: SERF_VERSIONS }));
  for (const name of ['s1', 's2']) all.push(await startSerf(name, { keys }));
  const [k1, k2, k3, s1, s2] = all;
  const [ours, foreign] = [
    [k1, k2, k3],
    [s1, s2],
  ];
  await joinBothWays(ours, foreign);

  await k2.setMeta('from ours');
  await allHear(all, { type: 'updated', node: 'k2' });
  assert.equal(await s2.metaOf('k2'), 'from ours');
  await s2.setMeta('from serf');
  await allHear(ours, { type: 'updated', node: 's2', meta: (meta) => meta.includes('from serf') });

  await loseDatagrams(ours, foreign, timings);
  t.diagnostic(`healed after ${Math.round(await partAndHeal(ours, foreign, { keys }))} ms`);

  await leaveOne(k3, [k1, k2, s1, s2], { keys });
  await leaveOne(s2, [k1, k2, s1], { keys });
  t.diagnostic(`k2 dead after ${Math.round(await killOne(k2, [k1, s1], timings))} ms`);
  t.diagnostic(`s1 dead after ${Math.round(await killOne(s1, [k1], timings))} ms`);
});

test('an agent on its default address learns its real address from us', {
  skip: skip || noNetwork,
}, async () => {
  const script = fileURLToPath(new URL('gossip/default-address.mjs', import.meta.url));
  const command = [...ownNetwork, process.execPath, script];
  const { stdout } = await promisify(execFile)('unshare', command, { timeout: 60_000 });
  assert.equal(stdout, 'no conflict\n');
});

test('a whole node with the default settings gossips with an agent', { skip }, async (t) => {
  const { alive, port } = await startWholeNode(t, undefined);
  const serf = await startSerf('s1', {});
  t.after(() => serf.kill());
  await serf.join([port]);
  await requireSoon(async () => (await alive()) === 2, 'the node to see the agent', GOSSIP_WAIT);
  const plain = await startWholeNode(t, 'memberlist');
  await assert.rejects(serf.join([plain.port]));
  assert.equal(await plain.alive(), 1);
});
