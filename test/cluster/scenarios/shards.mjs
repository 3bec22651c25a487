/** A sharded keyspace that moves while it serves, and is repaired after two of its nodes are lost for good. */
import assert from 'node:assert/strict';
import { slotOf } from '@kvorum/protocol';
import { until } from '../../lib/until.mjs';
import { kvorum, printedCommands } from '../lib/commands.mjs';
import { requireBalance } from '../lib/placement.mjs';
import { resize, startWithData } from '../lib/resize.mjs';
import { seconds } from '../lib/words.mjs';

const NAME = 'sessions';
const SHARDS = 16;
/** How long a call to a shard without a majority waits. */
const STALLED_MS = 2_000;
const NOTICED_MS = 30_000;

export const shards = {
  name: 'shards',
  about: `${SHARDS} shards on 3, 6, then 4 nodes, under load and with a kill; then two nodes of a shard are lost`,
  needs: [],
  limitMs: 600_000,
  async run(lab, _versions, { megabytes }) {
    const load = await startWithData(lab, { size: 3, names: [NAME], shards: SHARDS, megabytes });
    const resized = await resize(lab, load);
    const { stopped, serving } = await loseTwo(lab, { voters: 1 });
    const client = await lab.client();
    const kv = client.keyspace(NAME);
    const requireServing = () => Promise.all(serving.map((shard) => requireWrite(kv, shard)));
    const stalled = stopped.map((shard) =>
      assert.rejects(kv.get(keyIn(shard), { timeoutMs: STALLED_MS }), ({ code }) => /TIMEOUT|UNAVAILABLE/.test(code)),
    );
    await Promise.all([requireServing(), ...stalled]);
    const health = await requireSlotsNamed(lab, stopped);

    const startedMs = performance.now();
    const [words] = printedCommands(health, 'recover --keyspace');
    let isRepairing = true;
    const meanwhile = async () => {
      await until(Number.POSITIVE_INFINITY, () => requireServing().then(() => (isRepairing ? undefined : true)));
    };
    const repair = kvorum([...words, '--yes'], { endpoint: lab.anyAddress() }).finally(() => {
      isRepairing = false;
    });
    await Promise.all([repair, meanwhile()]);
    const tookMs = performance.now() - startedMs;
    await requireRepaired(lab, load, client);
    return `${megabytes} MB; ${resized}; ${stopped.length} shards stopped while ${serving.length} served, and were whole after ${seconds(tookMs)}`;
  },
};

export const shardsOffline = {
  name: 'shards-offline',
  about: `${SHARDS} shards on 6 nodes; two voters of the cluster are lost, then \`kvorum recover\` on the others`,
  needs: [],
  limitMs: 600_000,
  async run(lab, _versions, { megabytes }) {
    const load = await startWithData(lab, { size: 6, names: [NAME], shards: SHARDS, megabytes });
    const { stopped } = await loseTwo(lab, { voters: 2 });
    const startedMs = performance.now();
    await recoverOffline(lab);
    const tookMs = performance.now() - startedMs;
    const keys = await requireRepaired(lab, load, await lab.client());
    return `${megabytes} MB; ${stopped.length} shards had lost their majority; all ${keys} keys were back after ${seconds(tookMs)}`;
  },
};

/**
 * Destroys two nodes, of which `voters` vote in the cluster: those that stop the most shards, but not all. Resolves with
 * the shards that have lost their majority, and the others.
 */
async function loseTwo(lab, { voters }) {
  const all = await requireBalance(lab);
  // So every remaining replica has all acknowledged writes, and none may be missing afterwards.
  await lab.requireEqualReplicas();
  const { members } = await lab.view();
  const votersIn = (pair) => members.filter((one) => pair.includes(one.nodeId) && one.membership === 'voter').length;
  const stoppedBy = (pair) => all.filter(({ replicas }) => pair.every((nodeId) => replicas.includes(nodeId)));
  const processes = new Map([...(await lab.nodeIds())].map(([id, nodeId]) => [nodeId, id]));
  const nodeIds = [...processes.keys()];
  const [pair] = nodeIds
    .flatMap((first, at) => nodeIds.slice(at + 1).map((second) => [first, second]))
    .filter((one) => votersIn(one) === voters && stoppedBy(one).length < all.length)
    .sort((one, other) => stoppedBy(other).length - stoppedBy(one).length);
  const stopped = stoppedBy(pair);
  assert.ok(stopped.length > 0, 'two such nodes share a shard');
  await Promise.all(pair.map((nodeId) => lab.destroy(processes.get(nodeId))));
  return { stopped, serving: all.filter((shard) => !stopped.includes(shard)) };
}

function keyIn({ firstSlot, endSlot }) {
  for (let n = 0; ; n += 1) {
    const key = `probe/${n}`;
    if (slotOf(Buffer.from(key)) >= firstSlot && slotOf(Buffer.from(key)) < endSlot) return key;
  }
}

/** Leaves no key behind. */
async function requireWrite(kv, shard) {
  const key = keyIn(shard);
  const { revision } = await kv.set(key, 'x');
  assert.equal((await kv.get(key))?.modRevision, revision, `the revision of ${key}`);
  await kv.delete(key);
}

/** Resolves with the output of `health`, which must name exactly the slots of these shards. */
async function requireSlotsNamed(lab, stopped) {
  const ranges = [];
  for (const { firstSlot, endSlot } of stopped) {
    if (ranges.at(-1)?.[1] === firstSlot - 1) ranges.at(-1)[1] = endSlot - 1;
    else ranges.push([firstSlot, endSlot - 1]);
  }
  const wanted = ranges.map((range) => range.join('-')).join();
  let output;
  const isNamed = await until(NOTICED_MS, async () => {
    output = await kvorum(['health'], { endpoint: lab.anyAddress(), code: 1 });
    const named = /^- .*?\bslots (.*)/m.exec(output)?.[1].match(/\b\d+-\d+\b/g);
    return (/^Codes: .*KEYSPACE_DOWN/m.test(output) && named?.join() === wanted) || undefined;
  });
  assert.ok(isNamed, `health does not name the slots ${wanted}:\n${output}`);
  return output;
}

/** Types `recover --plan`, and then what it and each further command print. */
async function recoverOffline(lab) {
  await Promise.all(lab.cluster.nodes.map((node) => node.stop()));
  const folders = lab.cluster.ids.flatMap((id) => ['--data-dir', lab.dataDir(id)]);
  const [apply] = printedCommands(await kvorum(['recover', '--plan', ...folders]), 'recover --apply');
  const output = await kvorum(apply);
  const [[, ...args]] = printedCommands(output, 'serve');
  const first = lab.cluster.nodes.find(({ id }) => args.includes(lab.dataDir(id)));
  first.change({ args });
  assert.ok(await first.start(), 'the recovered node starts');
  const flags = /^ +(--join) (\S+)$/m.exec(output).slice(1);
  for (const { id } of lab.cluster.nodes) if (id !== first.id) lab.replan(id, { flags });
  assert.ok(await lab.cluster.startMissing(), 'the other nodes start');
  for (const words of printedCommands(output, 'keyspace restore')) await kvorum(words);
}

/** All data is there, every shard takes writes, and the cluster is healthy, with new nodes if fewer than three are left. */
async function requireRepaired(lab, load, client) {
  const keys = await load.requireData(client);
  if (lab.cluster.ids.length < 3) {
    const [place] = await lab.places(1);
    await lab.join({ id: 7, place, by: lab.place(lab.cluster.ids[0]) });
  }
  await lab.members(lab.cluster.ids, { voters: 3 });
  const all = await requireBalance(lab);
  assert.equal(all.length, SHARDS);
  await Promise.all(all.map((shard) => requireWrite(client.keyspace(NAME), shard)));
  await lab.requireEqualReplicas();
  return keys;
}
