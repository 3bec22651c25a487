/** What the scenarios with keyspaces share: three nodes with data, which grow to six and shrink to four under load. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../lib/until.mjs';
import { kvorum } from './commands.mjs';
import { KeyspaceLoad } from './keyspace-load.mjs';
import { requireBalance, sentSnapshots } from './placement.mjs';
import { seconds } from './words.mjs';

const REPLICAS = 3;
const FIRST_MOVE_MS = 60_000;
/** Longer than an election takes. */
const DOWN_MS = 3_000;
const MOVED_RATIO_MAX = 1.2;

/** Starts `size` nodes, and fills new keyspaces. Resolves with the load, which is not started yet. */
export async function startWithData(lab, { size, names, shards, megabytes }) {
  await lab.startManaged({ size });
  const query = shards === undefined ? '' : `?shards=${shards}`;
  await Promise.all(names.map((name) => lab.change(`/keyspaces/${name}${query}`)));
  const load = new KeyspaceLoad(lab, await lab.client(), names);
  await load.fill(megabytes * 1e6);
  return load;
}

/** Three nodes join, any node is killed during the moves and returns, then any two leave. Resolves with the figures. */
export async function resize(lab, load) {
  const shards = await requireBalance(lab);
  await load.start();
  const startedMs = performance.now();
  const places = await lab.places(3);
  await Promise.all(places.map((place, at) => lab.join({ id: 4 + at, place, by: lab.place(at + 1) })));
  const isMoving = () => sentSnapshots(lab, shards).length > 0 || undefined;
  assert.ok(await until(FIRST_MOVE_MS, isMoving), 'a move begins');
  await lab.cluster.kill([lab.chance.pick(lab.cluster.ids)]);
  await sleep(DOWN_MS);
  assert.ok(await lab.cluster.startMissing(), 'the killed node starts again');
  await requireBalance(lab);
  const grownMs = performance.now();

  const [first, second, staying] = lab.chance.shuffled(lab.cluster.ids);
  await Promise.all([first, second].map((id) => leave(lab, id, lab.node(staying).address)));
  await requireBalance(lab);
  const shrunkMs = performance.now();

  const events = await load.finish();
  const keys = await load.requireData(await lab.client());
  await lab.requireEqualReplicas();
  return [
    `6 nodes after ${seconds(grownMs - startedMs)}, 4 after ${seconds(shrunkMs - grownMs)} more`,
    requireFewMoves(lab, shards),
    `${load.calls} calls, the slowest ${seconds(load.slowestMs)}`,
    `${events} watch events and ${keys} keys checked`,
  ].join('; ');
}

async function leave(lab, id, endpoint) {
  const nodeId = (await lab.nodeIds()).get(id);
  lab.expectEnd(id);
  await kvorum(['leave', String(nodeId)], { endpoint });
  await lab.destroy(id);
}

/**
 * At least half of all replicas must go to the three new nodes, and a third must leave the two others. Interrupted and
 * refused snapshots count, too. `shards` have their sizes from before the load.
 */
function requireFewMoves(lab, shards) {
  const bytesOf = (parts) => parts.reduce((sum, { bytes }) => sum + bytes, 0);
  const sent = sentSnapshots(lab, shards);
  const ratio = bytesOf(sent) / (bytesOf(shards) * REPLICAS * (3 / 6 + 2 / 6));
  const text = `${(bytesOf(sent) / 1e6).toFixed(0)} MB moved in ${sent.length} snapshots, ${ratio.toFixed(2)} × the minimum`;
  if (ratio > MOVED_RATIO_MAX) lab.problems.report('moved too much', `${text}, limit ${MOVED_RATIO_MAX} ×`);
  return text;
}
