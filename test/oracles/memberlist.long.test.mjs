// HashiCorp's memberlist, whose protocol our gossip uses, in one cluster with our nodes. Skipped without Go and its
// modules.
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { timingPresets } from '../../packages/core/dist/swim/options.js';
import { startMemberlist } from './gossip/memberlist-member.mjs';
import { startOurs } from './gossip/our-member.mjs';
import { allHear, joinBothWays, killOne, leaveOne, loseDatagrams, partAndHeal } from './gossip/story.mjs';
import { buildGo } from './lib/build-go.mjs';

const KEY_A = Buffer.alloc(32, 1).toString('base64');
const KEY_B = Buffer.alloc(16, 2).toString('base64');
/** Twice as fast as the local preset, which both sides have. */
const timings = { ...timingPresets.local, probeIntervalMs: 500 };

const folder = await mkdtemp(join(tmpdir(), 'kvorum-memberlist-'));
const { program, reason } = await buildGo('memberlist-peer', folder, { timeoutMs: 60_000 });
const skip = program === undefined ? reason : false;

/** Starts members of both kinds, which end with the test. */
async function start(t, counts, options) {
  const names = (letter, count) => Array.from({ length: count }, (_, n) => `${letter}${n + 1}`);
  const all = [];
  t.after(() => Promise.all(all.map((member) => member.kill())));
  for (const name of names('k', counts.ours)) all.push(await startOurs(name, { timings, ...options }));
  for (const name of names('m', counts.foreign))
    all.push(await startMemberlist(program, name, { timings, ...options }));
  return [all.slice(0, counts.ours), all.slice(counts.ours)];
}

test.after(() => rm(folder, { recursive: true, force: true }));

test('three of our nodes and two of memberlist, encrypted and labelled: join, loss, partition, deaths and leaving', {
  skip,
}, async (t) => {
  const options = { keys: [KEY_A], label: 'blue' };
  const [ours, foreign] = await start(t, { ours: 3, foreign: 2 }, options);
  await joinBothWays(ours, foreign);
  const all = [...ours, ...foreign];
  await ours[1].setMeta('from ours');
  await allHear(all, { type: 'updated', node: 'k2', meta: 'from ours' });
  await foreign[1].setMeta('from memberlist');
  await allHear(all, { type: 'updated', node: 'm2', meta: 'from memberlist' });
  await loseDatagrams(ours, foreign, timings);
  t.diagnostic(`healed after ${Math.round(await partAndHeal(ours, foreign, options))} ms`);
  await leaveOne(ours[2], [ours[0], ours[1], ...foreign], options);
  await leaveOne(foreign[1], [ours[0], ours[1], foreign[0]], options);
  t.diagnostic(`m1 dead after ${Math.round(await killOne(foreign[0], [ours[0], ours[1]], timings))} ms`);
});

test('memberlist calls a killed node of ours dead in time', { skip }, async (t) => {
  const [ours, foreign] = await start(t, { ours: 2, foreign: 2 }, {});
  await joinBothWays(ours, foreign);
  t.diagnostic(`k2 dead after ${Math.round(await killOne(ours[1], [ours[0], ...foreign], timings))} ms`);
});

test('both sides change a key without any suspicion, and application messages arrive', {
  skip,
}, async (t) => {
  const [ours, foreign] = await start(t, { ours: 1, foreign: 1 }, { keys: [KEY_A] });
  await joinBothWays(ours, foreign);
  const [[one], [stranger]] = [ours, foreign];
  for (const step of ['install', 'use', 'remove']) {
    const key = step === 'remove' ? KEY_A : KEY_B;
    await stranger.key(step, key);
    const text = `after ${step}`;
    await stranger.say(text);
    const { atMs } = await one.news.until({ type: 'message', text });
    await one.news.until({ type: 'message', text }, { sinceMs: atMs + 0.001 });
    one.gossip.keyRing[step](key);
    one.gossip.broadcastUser(Buffer.from(text));
    await stranger.news.until({ type: 'message', text });
  }
  assert.ok(!one.news.has({ type: 'died' }) && !stranger.news.has({ type: 'died' }));
});

test('neither side accepts members with another label or none', { skip }, async (t) => {
  const [[blue], [blueStranger]] = await start(t, { ours: 1, foreign: 1 }, { label: 'blue' });
  const [[red]] = await start(t, { ours: 1, foreign: 0 }, { label: 'red' });
  const [, [plainStranger]] = await start(t, { ours: 0, foreign: 1 }, {});
  await assert.rejects(plainStranger.join([blue.port]));
  red.gossip.join([{ host: '127.0.0.1', port: blueStranger.port }]);
  await red.news.until({ type: 'joinFailed' });
  await blue.join([blueStranger.port]);
  assert.deepEqual([...blue.gossip.counters.refused.keys()], ['label']);
});
