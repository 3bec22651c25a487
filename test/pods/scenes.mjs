/**
 * Scenes of one StatefulSet, while clients never stop. They depend on each other. Each resolves with its measurements
 * as text. Pods are identified by their numbers.
 */
import assert from 'node:assert/strict';
import { realNames } from '@kvorum/server/internal/env/real-names.js';
import { run } from '../../scripts/lib/run.mjs';
import { nodeEnvironment } from '../crash/lib/cluster.mjs';
import { SCRIPT } from '../crash/lib/node-process.mjs';
import { seconds } from '../cluster/lib/words.mjs';

/** Increments between two changes, so that each happens under load. */
const SOME = 50;
/** Longer than any time without pods. */
const CALL_MS = 60_000;
/** The default time after which a client's call fails. */
const USUAL_CALL_MS = 10_000;
/** Long, like all times here, because everything takes many times as long on a busy machine. */
const CAUGHT_UP_MS = 60_000;
/** The clients need few calls to notice problems, and leave the processor to the nodes. */
const pausesMs = { writerMs: 50, readerMs: 50 };

export const scenes = [
  {
    name: 'three pods that find no cluster create one',
    async run(story) {
      const { set, lab, template } = story;
      const startedMs = performance.now();
      await set.create([0, 1, 2]);
      await set.ready();
      await lab.members([0, 1, 2], { voters: 3 });
      const tookMs = since(startedMs);
      const target = `${template.host}:${template.clientPort}`;
      story.load = await lab.load({ timeoutMs: CALL_MS, tls: story.tls }, { target, pausesMs });
      return `ready after ${tookMs}`;
    },
  },
  {
    name: 'nodes find the names and service records of pods',
    async run({ set, template }) {
      const { service } = template;
      const hosts = set.pods.map(({ place }) => place.host).sort();
      assert.deepEqual([...(await realNames.addresses(service))].sort(), hosts);
      const records = await realNames.service(`_gossip._tcp.${service}`);
      assert.deepEqual(
        records.map(({ host, port }) => `${host}:${port}`).sort(),
        set.pods.map(({ name }) => `${name}.${service}:${template.ports.get('gossip')}`).sort(),
      );
      const found = await Promise.all(records.map(({ host }) => realNames.addresses(host)));
      assert.deepEqual(found.flat().sort(), hosts);
      await assert.rejects(realNames.addresses(`nobody.${service}`), { code: 'ENOTFOUND' });
      return `${hosts.length} pods behind one name`;
    },
  },
  {
    name: 'a pod recreated with an empty volume is a new node, and replaces the old one when that is removed',
    async run({ set, lab, load }) {
      const old = (await lab.nodeIds()).get(2);
      const startedMs = performance.now();
      await set.delete([2]);
      set.deleteVolume(2);
      await set.create([2]);
      await set.ready();
      const readyAfter = since(startedMs);
      const given = (await lab.nodeIds()).get(2);
      assert.ok(given > old, `the pod whose node was ${old} has node ${given}`);
      // Its successor must have caught up.
      await lab.change(`/cluster/remove?node=${old}`, { patienceMs: CAUGHT_UP_MS });
      await lab.members([0, 1, 2], { voters: 3 });
      await load.more(SOME);
      return `ready after ${readyAfter}, a voter after ${since(startedMs)}`;
    },
  },
  {
    name: 'no pods, and three again, two of them at old addresses of others: the same cluster',
    async run({ set, lab, load }) {
      const before = await identities(lab);
      const hosts = set.pods.map(({ place }) => place.host);
      const startedMs = performance.now();
      await set.delete([0, 1, 2]);
      await set.create([0, 1, 2], { hosts: [hosts[1], hosts[0]] });
      await set.ready();
      await lab.members([0, 1, 2], { voters: 3 });
      const tookMs = since(startedMs);
      assert.deepEqual(await identities(lab), before);
      await load.more(SOME);
      return `ready after ${tookMs}`;
    },
  },
  {
    name: 'from three pods to five and back: leaving voters first give their seats to others',
    async run(story) {
      const { set, lab, load } = story;
      const startedMs = performance.now();
      await set.create([3, 4]);
      await set.ready();
      await scale(story, 5, '--gone');
      await lab.members([0, 1, 2, 3, 4], { voters: 5 });
      const grownAfter = since(startedMs);
      await load.more(SOME);
      const backMs = performance.now();
      await scale(story, 3);
      await set.delete([3, 4]);
      await scale(story, 3, '--gone');
      await lab.members([0, 1, 2], { voters: 3 });
      await load.more(SOME);
      return `five voters after ${grownAfter}, three again after ${since(backMs)}`;
    },
  },
  {
    name: 'during a rolling restart no call fails, and each pod is the same node at a new address',
    async run({ set, lab, load }) {
      const before = await identities(lab);
      const { writers } = load.parts;
      let longestMs = 0;
      writers.onIncrement = (_writer, beganMs) => {
        longestMs = Math.max(longestMs, performance.now() - beganMs);
      };
      const startedMs = performance.now();
      for (const ordinal of [2, 1, 0]) {
        await load.more(SOME);
        await set.delete([ordinal]);
        await set.create([ordinal]);
        await set.ready([ordinal]);
      }
      const tookMs = since(startedMs);
      await load.more(writers.count * 10);
      assert.deepEqual(await identities(lab), before);
      assert.ok(longestMs < USUAL_CALL_MS, `an increment took ${Math.round(longestMs)} ms`);
      return `3 pods in ${tookMs}, the longest increment took ${seconds(longestMs)}`;
    },
  },
  {
    name: 'all answers to clients were correct, and all pods have the same data',
    async run({ lab, load }) {
      const { increments, retries } = await load.finish();
      await lab.requireEqualReplicas();
      return `${increments} increments, none failed (${retries} attempts repeated by the client)`;
    },
  },
];

function since(startedMs) {
  return seconds(performance.now() - startedMs);
}

/** What the chart's jobs run before the number of pods decreases, and after it has changed. */
async function scale({ template: { name, host, clientPort }, client }, pods, ...flags) {
  const endpoints = Array.from({ length: pods }, (_, pod) => `https://${name}-${pod}.${host}:${clientPort}`).join();
  const args = ['scale', String(pods), '--statefulset', name, '--voters', '5', ...flags];
  const { ca: KVORUM_CA, cert: KVORUM_CERT, key: KVORUM_KEY } = client;
  const env = { ...nodeEnvironment(), KVORUM_ENDPOINTS: endpoints, KVORUM_CA, KVORUM_CERT, KVORUM_KEY };
  const { code, output } = await run(process.execPath, [SCRIPT, ...args], { env });
  assert.equal(code, 0, `kvorum ${args.join(' ')}: ${output}`);
}

/** The member fields that stay the same unless a pod loses its volume. */
async function identities(lab) {
  const { members } = await lab.view();
  return members.map(({ nodeId, incarnation, membership }) => `${nodeId} ${incarnation} ${membership}`).sort();
}
