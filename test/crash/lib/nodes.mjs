/** The three nodes of the crash test. */
import { mkdtempSync, readdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { logEvents } from '../../../packages/server/dist/shard/log-events.js';
import { Cluster, SHORT_LOG } from '../../lib/cluster.mjs';
import { nodeEnvironment } from '../../lib/node-process.mjs';

const FLAGS = ['--request-timeout-ms', '3000', '--disk-reserve-bytes', '0', '--log-level', 'info'];

/**
 * `onEnded(text)` is called for nodes that end by themselves. `variablesOf(id)` adds to a node's environment, and
 * `logFlags` replace the small sizes of the log. `command` replaces the usual one.
 */
export async function startCluster({ onEnded, variablesOf, logFlags = SHORT_LOG, command }) {
  const cluster = new Cluster({ root: mkdtempSync(join(tmpdir(), 'kvorum-crash-')), onEnded });
  const optionsOf = (id) => ({ command, env: nodeEnvironment(variablesOf?.(id)) });
  await cluster.addStatic({ flags: [...logFlags, ...FLAGS], optionsOf });
  await cluster.startMissing();
  return cluster;
}

/** Log segments that were deleted and snapshots that were installed, over all nodes. */
export function wearOf(cluster) {
  const lines = cluster.ids.flatMap((id) => cluster.logLines(id));
  const freed = (id) => Number.parseInt(readdirSync(join(cluster.dataDir(id), 'wal')).sort()[0], 10) - 1;
  return {
    segmentsFreed: cluster.ids.reduce((sum, id) => sum + freed(id), 0),
    snapshotsInstalled: lines.filter((line) => line.includes(`"event":"${logEvents.snapshotInstalled}"`)).length,
  };
}
