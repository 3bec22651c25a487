/** Where the replicas of keyspaces are, and what the nodes have copied to get them there. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { logEvents } from '../../../packages/server/dist/shard/log-events.js';
import { until } from '../../lib/until.mjs';

const SETTLED_MS = 180_000;
/** Each question makes a node ask all others. */
const POLL_MS = 400;

/** The shards of all keyspaces but `default`, each with its keyspace's `movesLeft`; undefined without an answer. */
export async function placedShards(lab) {
  const answer = await lab.http.send(lab.anyAddress(), { method: 'GET', path: '/keyspaces' });
  if (answer.status !== 200) return undefined;
  const { keyspaces } = JSON.parse(answer.body.toString());
  return keyspaces.slice(1).flatMap(({ shards, movesLeft }) => shards.map((shard) => ({ ...shard, movesLeft })));
}

/**
 * Waits until no move is left, each shard has three replicas, the nodes' numbers of replicas differ by at most one, and
 * no node has another replica. Resolves with the shards.
 */
export async function requireBalance(lab) {
  let last;
  const shards = await until(SETTLED_MS, async () => {
    const shards = await placedShards(lab);
    const statuses = [...(await lab.cluster.statuses()).values()];
    last = shards === undefined ? 'no answer' : imbalance(shards, statuses, lab.cluster.ids.length);
    return last === undefined ? shards : sleep(POLL_MS);
  });
  assert.ok(shards !== undefined, `not balanced after ${SETTLED_MS} ms: ${last}`);
  return shards;
}

function imbalance(shards, statuses, nodes) {
  if (statuses.length < nodes) return 'a node does not answer';
  const moving = shards.find(
    ({ movesLeft, replicas, learners, missing, leader }) =>
      movesLeft + learners.length + missing.length > 0 || replicas.length !== 3 || leader === null,
  );
  if (moving !== undefined) return JSON.stringify(moving);
  const counts = [];
  for (const { nodeId, shards: local } of statuses) {
    const wanted = shards.flatMap(({ id, replicas }) => (replicas.includes(nodeId) ? id : []));
    const held = local.slice(2).map(({ shard }) => shard);
    if (held.sort().join() !== wanted.sort().join()) return `node ${nodeId} holds ${held}, and votes in ${wanted}`;
    counts.push(held.length);
  }
  return Math.max(...counts) - Math.min(...counts) > 1 ? `replicas per node: ${counts.join()}` : undefined;
}

/**
 * The snapshots of `shards` that any process has begun to send, by the logs. If the sender was killed meanwhile, `bytes`
 * is the shard's whole size.
 */
export function sentSnapshots(lab, shards) {
  const sent = [];
  for (const name of readdirSync(lab.root).filter((one) => one.endsWith('.log'))) {
    const running = new Map();
    for (const line of readFileSync(join(lab.root, name), 'utf8').split('\n').slice(0, -1)) {
      const { event, shard, to, bytes } = line.startsWith('{') ? JSON.parse(line) : {};
      const size = shards.find(({ id }) => id === shard)?.bytes;
      if (size === undefined) continue;
      if (event === logEvents.sendingSnapshot) {
        sent.push({ bytes: size });
        running.set(`${shard} ${to}`, sent.at(-1));
      }
      if (event === logEvents.snapshotEnded) running.get(`${shard} ${to}`).bytes = bytes;
    }
  }
  return sent;
}

/** What a node has logged about splits. */
export function splitEvents(lab, { id }) {
  return lab.loggedEvents(id, logEvents.splitStarted, logEvents.splitCancelled, logEvents.splitDone);
}
