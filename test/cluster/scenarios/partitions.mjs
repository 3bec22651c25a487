/** Network partitions between nodes, while clients reach all of them. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { resumption } from '../../failover/killer.mjs';
import { seconds } from '../lib/words.mjs';

/** Longer than any call should wait here, to distinguish waiting from failing. */
const PATIENT = { timeoutMs: 30_000 };
const RESUME_MS_MAX = 10_000;
const HEALED_MS = 2_000;
const ONE_FOLLOWER_MS = 60_000;

/** Nothing passes between the leader and the others. */
export const partition = {
  name: 'partition',
  about: 'the leader cut off from both others',
  needs: ['network'],
  limitMs: 90_000,
  run: (lab) =>
    cutLeader(lab, async ({ leader, others }) => {
      await leader.dropFrom(others);
      for (const other of others) await other.dropFrom([leader]);
    }),
};

/** What the leader sends is lost; it still receives from the others. */
export const muteLeader = {
  name: 'mute-leader',
  about: 'one direction: nobody receives from the leader',
  needs: ['network'],
  limitMs: 90_000,
  run: (lab) =>
    cutLeader(lab, async ({ leader, others }) => {
      for (const other of others) await other.dropFrom([leader]);
    }),
};

/** What the others send to the leader is lost; they still receive from it. */
export const deafLeader = {
  name: 'deaf-leader',
  about: 'one direction: the leader receives from nobody',
  needs: ['network'],
  limitMs: 90_000,
  run: (lab) => cutLeader(lab, ({ leader, others }) => leader.dropFrom(others)),
};

async function cutLeader(lab, cut) {
  const places = await lab.startManaged({ inNetwork: true });
  const load = await lab.load(PATIENT);
  await load.more(100);
  const old = await lab.leader();
  const leader = places[old - 1];
  const others = places.filter((place) => place !== leader);
  await cut({ leader, others });
  const { firstMs, lastMs } = await resumption(load.parts.writers, performance.now(), lab.signal);
  assert.ok(lastMs <= RESUME_MS_MAX, `all writers continued after ${lastMs} ms, limit ${RESUME_MS_MAX}`);
  for (const node of others) assert.notEqual(await leaderSeenBy(lab, places.indexOf(node) + 1), old);
  for (const place of places) await place.heal();
  await sleep(HEALED_MS);
  const { increments } = await load.finish();
  await lab.requireEqualReplicas();
  return `writes continued after ${seconds(firstMs)}, those of all clients after ${seconds(lastMs)}; ${increments} increments, none failed`;
}

async function leaderSeenBy(lab, id) {
  const { shards } = (await lab.cluster.statuses()).get(id);
  return shards.find(({ keyspace }) => keyspace === 'default').leader;
}

/** The leader hands over once, to the node that reaches both. The follower that it cannot reach causes no election. */
export const oneFollower = {
  name: 'one-follower',
  about: 'the leader cut off from one follower only, for 60 s',
  needs: ['network'],
  limitMs: 150_000,
  async run(lab) {
    const places = await lab.startManaged({ inNetwork: true });
    const load = await lab.load();
    await load.more(100);
    const leader = await lab.leader();
    const once = await termsOf(lab, 1);
    const [cutOff, between] = [1, 2, 3].filter((id) => id !== leader);
    const follower = places[cutOff - 1];
    await places[leader - 1].dropFrom([follower]);
    await follower.dropFrom([places[leader - 1]]);
    await sleep(ONE_FOLLOWER_MS);
    const during = await termsOf(lab);
    for (const place of places) await place.heal();
    await sleep(HEALED_MS);
    const { increments } = await load.finish();
    await lab.requireEqualReplicas();
    assert.deepEqual(during, once, 'not exactly one new term while the follower was cut off');
    assert.deepEqual(await termsOf(lab), once, 'terms changed when the follower was back');
    assert.equal(await lab.leader(), between);
    return `1 transfer, to the node that reaches both; ${increments} increments, none failed`;
  },
};

/** Terms of all shards on all nodes: a new leader has a new term. */
async function termsOf(lab, later = 0) {
  const statuses = await lab.cluster.statuses();
  return [...statuses].map(([id, { shards }]) => `node ${id}: ${shards.map(({ term }) => term + later).join(' ')}`);
}
