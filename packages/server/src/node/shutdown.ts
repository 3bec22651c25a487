/**
 * How a node stops: the steps of `start.ts` in reverse. A normal stop finishes requests and flushes memory. After a
 * failure nothing is written, because memory may be wrong: everything is only closed.
 */
import type { Clock } from '../env/env.js';
import type { RunningNode } from './running-node.js';
import { closeShards } from './shards.js';
import { closeSockets } from './sockets.js';

/** Resolves when everything is closed; `lifecycle` says whether the node had failed. */
export async function stopNode(node: RunningNode): Promise<void> {
  const { cluster, lifecycle, membership, options, sockets } = node;
  // First, because only a running member can be replaced in an orderly way.
  if (options.leaveOnStop && sockets !== undefined && lifecycle.state === 'running') await membership.leave(cluster);
  await endNode(node, 'stopping');
}

/**
 * As {@link stopNode}, but the node stays a member. The first call decides how the node stops, later ones wait for it.
 */
export function endNode(node: RunningNode, reason: 'stopping' | 'failed'): Promise<void> {
  node.ending ??= end(node, reason);
  return node.ending;
}

async function end(node: RunningNode, reason: 'stopping' | 'failed'): Promise<void> {
  const { env, lifecycle, options } = node;
  node.info.close();
  node.storeChecker.close();
  node.indexSaver.close();
  const backupEnded = node.backupSchedule?.close();
  if (reason === 'stopping') {
    await lifecycle.untilFailed(closeInOrder(node).catch(lifecycle.fail));
  }
  if (reason === 'failed' || lifecycle.failure !== undefined) {
    // A failing disk may also hang, and `closed` must settle all the same.
    await within(env.clock, options.drainTimeoutMs, closeAtOnce(node));
  }
  node.gate.close();
  node.backups.close();
  // The disk of the backups may hang.
  if (backupEnded !== undefined) await within(env.clock, options.drainTimeoutMs, backupEnded);
  // Late, so that probes get answers while the node stops.
  await node.ports.opsPort?.close();
  node.audit.log.close();
  node.probe.close();
  await node.security.close();
  lifecycle.ended();
}

async function closeInOrder(node: RunningNode): Promise<void> {
  const { loop, served, lifecycle, membership, options, ports, storage } = node;
  // Leadership moves before this node goes silent, so that clients need not wait for an election.
  if (lifecycle.state === 'running') await loop.handOver(options.electionTimeoutMs);
  if (lifecycle.failure === undefined) lifecycle.state = 'stopping';
  // Running requests finish while the shards still serve them.
  await Promise.all([ports.clientPort?.close(), node.forwardHost.drain(options.drainTimeoutMs)]);
  node.rights.close();
  node.passwords.close();
  await membership.close();
  loop.end('stopping');
  const steps = node.replicas.close();
  // They stay in the map, so that a late request learns that the node has stopped.
  served.stop();
  // Before the shards, because a snapshot to a slow node would delay the end of its shard.
  await ports.transport?.close();
  await steps;
  await closeShards(node);
  // Log, stores and data directory: the next process may open them.
  await storage.close();
}

/** Writes nothing. The first cause is reported, so later failures are ignored. */
async function closeAtOnce(node: RunningNode): Promise<void> {
  const { loop, served, membership, ports, replicas, sockets, storage } = node;
  // A removal is no error.
  loop.end(node.lifecycle.failure?.kind === 'removed' ? 'stopping' : 'failed');
  node.rights.close();
  node.passwords.close();
  const steps = replicas.close();
  served.stop();
  await Promise.allSettled([...loop.all].map((shard) => shard.abandon()));
  await Promise.allSettled([membership.close(), ports.clientPort?.close(), ports.transport?.close()]);
  if (sockets !== undefined) await closeSockets(sockets);
  await steps;
  await Promise.allSettled([storage.close()]);
}

/** Waits for `work` for at most `limitMs`. */
async function within(clock: Clock, limitMs: number, work: Promise<void>): Promise<void> {
  await new Promise<void>((resolve, reject) => {
    const timer = clock.setTimer(limitMs, resolve);
    work.then(resolve, reject).finally(() => timer.cancel());
  });
}
