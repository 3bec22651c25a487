/** Nodes that join, fail, are replaced and return, in clusters that manage their own membership. */
import assert from 'node:assert/strict';
import { readdirSync, rmSync } from 'node:fs';
import { hasReturned } from '../../failover/killer.mjs';
import { until } from '../../lib/until.mjs';
import { joinFlags } from '../../lib/places.mjs';
import { seconds } from '../lib/words.mjs';

const SOME = 200;
const GRACE_MS = 5_000;
const ROWS_MS = 30_000;
/** Short, so that the test need not wait long for the replacement of a dead voter. */
const SHORT_GRACE = ['--dead-node-grace-ms', String(GRACE_MS)];

export const join = {
  name: 'join',
  about: 'from one node to three; each knows one address',
  needs: [],
  limitMs: 150_000,
  async run(lab) {
    const places = await lab.places(3);
    lab.addNode({ id: 1, place: places[0], flags: ['--bootstrap'] });
    await lab.cluster.startMissing();
    await lab.leader();
    const load = await lab.load();
    await load.more(SOME);
    const startedMs = performance.now();
    await lab.join({ id: 2, place: places[1], by: places[0] });
    await lab.join({ id: 3, place: places[2], by: places[1] });
    await lab.members([1, 2, 3], { voters: 3 });
    const tookMs = performance.now() - startedMs;
    await load.more(SOME);
    return `3 voters ${seconds(tookMs)} after the first new node was started; ${await ended(lab, load)}`;
  },
};

export const crash = {
  name: 'crash',
  about: 'a voter killed, and restarted before it would be replaced',
  needs: [],
  limitMs: 150_000,
  async run(lab) {
    await lab.startManaged();
    const load = await lab.load();
    await load.more(SOME);
    const before = await lab.view();
    await lab.cluster.kill([2]);
    await load.more(SOME);
    const startedMs = performance.now();
    await lab.cluster.startMissing();
    assert.ok(await hasReturned(lab.cluster, 2), 'the node catches up');
    const tookMs = performance.now() - startedMs;
    const after = await lab.members([1, 2, 3], { voters: 3 });
    assert.deepEqual(after.members.map(identity), before.members.map(identity));
    return `back and caught up after ${seconds(tookMs)}, under its own id; ${await ended(lab, load)}`;
  },
};

export const replace = {
  name: 'replace',
  about: `a voter killed for good: a spare node replaces it after ${GRACE_MS / 1000} s`,
  needs: [],
  limitMs: 180_000,
  async run(lab) {
    await lab.startManaged({ size: 4, flags: SHORT_GRACE });
    const load = await lab.load();
    await load.more(SOME);
    const victim = await voterOf(lab);
    const killedMs = performance.now();
    await lab.destroy(victim);
    await lab.members(lab.cluster.ids, { voters: 3 });
    const tookMs = performance.now() - killedMs;
    assert.ok(tookMs >= GRACE_MS, `replaced after ${tookMs} ms, before the grace time was over`);
    await load.more(SOME);
    return `3 live voters ${seconds(tookMs)} after the kill; ${await ended(lab, load)}`;
  },
};

/** A node without its data must not vote: it could vote twice in one term. */
export const wipe = {
  name: 'wipe',
  about: "a voter's directory deleted: it comes back as a new node",
  needs: [],
  limitMs: 180_000,
  async run(lab) {
    const places = await lab.startManaged({ flags: SHORT_GRACE });
    const load = await lab.load();
    await load.more(SOME);
    const victim = await voterOf(lab);
    const ids = await lab.nodeIds();
    const oldId = ids.get(victim);
    const node = lab.node(victim);
    await node.kill();
    rmSync(lab.dataDir(victim), { recursive: true });
    const startedMs = performance.now();
    const another = places.find((_, at) => at !== victim - 1);
    lab.replan(victim, { flags: [...joinFlags(another), ...SHORT_GRACE] });
    assert.ok(await node.start(), 'the node starts again');
    const { members } = await lab.members([1, 2, 3], { voters: 3 });
    const tookMs = performance.now() - startedMs;
    const newId = (await lab.nodeIds()).get(victim);
    assert.ok(newId > Math.max(...ids.values()), `the wiped node ${oldId} came back as node ${newId}`);
    assert.ok(members.every(({ nodeId, membership }) => nodeId !== oldId || membership !== 'voter'));
    await load.more(SOME);
    return `node ${oldId} is node ${newId}, and a voter after ${seconds(tookMs)}; ${await ended(lab, load)}`;
  },
};

export const removed = {
  name: 'removed',
  about: 'a node removed while it was down, and restarted',
  needs: [],
  limitMs: 180_000,
  async run(lab) {
    await lab.startManaged({ size: 4 });
    const load = await lab.load();
    await load.more(SOME);
    const victim = await voterOf(lab);
    const oldId = (await lab.nodeIds()).get(victim);
    const node = lab.node(victim);
    await node.kill();
    // If that was the leader, the next one does not know yet which learner to promote.
    await lab.change(`/cluster/remove?node=${oldId}`, { patienceMs: GRACE_MS });
    const view = await lab.view();
    assert.deepEqual(
      view.removed.map(({ nodeId, why }) => [nodeId, why]),
      [[oldId, 'operator']],
    );
    const startedMs = performance.now();
    assert.ok(await node.start(), 'the node starts again');
    await lab.members([1, 2, 3, 4], { voters: 3 });
    const tookMs = performance.now() - startedMs;
    const newId = (await lab.nodeIds()).get(victim);
    assert.notEqual(newId, oldId);
    const isKept = () => readdirSync(lab.dataDir(victim)).some((name) => name.startsWith('removed-')) || undefined;
    assert.ok(await until(ROWS_MS, isKept), `its old data is kept: ${readdirSync(lab.dataDir(victim)).join(' ')}`);
    const asideMs = performance.now() - startedMs;
    return `node ${oldId} is back as node ${newId} after ${seconds(tookMs)}, its old data set aside after ${seconds(asideMs)}; ${await ended(lab, load)}`;
  },
};

export const move = {
  name: 'move',
  about: 'all nodes stopped, and restarted at other addresses',
  needs: ['network'],
  limitMs: 180_000,
  async run(lab) {
    await lab.startManaged({ inNetwork: true });
    const load = await lab.load();
    await load.more(SOME);
    const first = await ended(lab, load);
    const before = await lab.view();
    await Promise.all(lab.cluster.nodes.map((node) => node.stop()));
    const places = await lab.places(3, { inNetwork: true });
    const startedMs = performance.now();
    for (const [at, place] of places.entries()) lab.replan(at + 1, { place, flags: joinFlags(places[(at + 1) % 3]) });
    assert.ok(await lab.cluster.startMissing(), 'the nodes start');
    const after = await lab.members([1, 2, 3], { voters: 3 });
    await lab.requireCounters(load);
    const tookMs = performance.now() - startedMs;
    assert.deepEqual(after.members.map(identity), before.members.map(identity));
    // Each node updates its own entry.
    const wanted = places.map(({ host, ports }) => `${host}:${ports.peer}`).sort();
    const summary = await until(ROWS_MS, async () => {
      const addresses = (await lab.view())?.members.map(({ peerAddress }) => peerAddress);
      return addresses?.sort().join() === wanted.join() ? performance.now() - startedMs : undefined;
    });
    assert.ok(summary !== undefined, `the registry does not have the new addresses after ${ROWS_MS} ms`);
    return `the same cluster with the same data ${seconds(tookMs)} after the start, its registry correct after ${seconds(summary)}; ${first}`;
  },
};

/** Any process whose node votes. */
async function voterOf(lab) {
  const { members } = await lab.view();
  const isVoter = (nodeId) => members.some((member) => member.nodeId === nodeId && member.membership === 'voter');
  return lab.chance.pick([...(await lab.nodeIds())].filter(([, nodeId]) => isVoter(nodeId)).map(([id]) => id));
}

/** The part of a member that never changes. */
export function identity({ nodeId, incarnation, membership }) {
  return `${nodeId} ${incarnation} ${membership}`;
}

/** Ends the load and compares the replicas. Resolves with a summary. */
export async function ended(lab, load) {
  const { increments } = await load.finish();
  await lab.requireEqualReplicas();
  return `${increments} increments, none failed`;
}
