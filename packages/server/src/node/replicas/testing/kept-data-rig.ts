/** Has a replica outvoted, and loads what its repair has set aside. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { saveRecoverable } from '../../../recovery/recover.js';
import { readSaved } from '../../../recovery/saved-keyspaces.js';
import { messagesOf } from '../../../testing/warnings.js';
import { DiskCluster, type DiskClusterOptions } from './disk-cluster.js';

/** Nothing is flushed, so all writes are only in the log. */
const neverFlush = { flushPolicy: { rows: 1e6, bytes: 1 << 30, ageMsMax: 1e9 } };
export const KEYS = 20;

export async function keptFolders(cluster: DiskCluster, id: number): Promise<readonly string[]> {
  return (await cluster.machine(id).disk.list('data')).filter((name) => name.startsWith('kept-'));
}

export function warningOf(cluster: DiskCluster, id: number): string {
  const node = cluster.machine(id).life?.node;
  return node === undefined ? '' : messagesOf(node.status(), 'DATA_KEPT');
}

/** Node 1 is stopped, and alone has `KEYS` keys of the keyspace. The others have gone on without them. */
export async function outvote(
  t: TestContext,
  keyspace: string,
  options: DiskClusterOptions = {},
): Promise<DiskCluster> {
  const cluster = await DiskCluster.of(t, { shards: 1, deps: () => neverFlush, ...options });
  // No election while node 2 is away, so only this keyspace gets entries.
  for (const shard of cluster.shards) {
    const leader = await cluster.leader(shard);
    if (leader !== 1) await cluster.drive(cluster.loop(leader).requests(shard).transferLeader(1, 2_000));
  }
  await cluster.settleAll();
  const older = cluster.snapshot(3);
  cluster.machine(2).kill();
  const put = (id: number, key: string) =>
    cluster.drive(cluster.node(id).keyspace(keyspace).put(Buffer.from(key), Buffer.from(key)));
  for (let n = 0; n < KEYS; n += 1) await put(1, `lost-${n}`);
  // A stop would flush.
  await cluster.pass(100);
  await put(1, 'lost-0');
  cluster.machine(1).kill();
  cluster.putBack(3, older);
  for (const id of [2, 3]) await cluster.restart(id);
  await cluster.led();
  for (let n = 0; n < 2 * KEYS; n += 1) await put(2, 'later');
  return cluster;
}

/** Takes the way that the warning names. Resolves with the number of keys in each keyspace that it gives. */
export async function loadKept(cluster: DiskCluster, id: number): Promise<Readonly<Record<string, number>>> {
  const machine = cluster.machine(id);
  const [, folder] = /--save FILE --data-dir \S*\/(data\/kept-[\w-]+)\./.exec(warningOf(cluster, id)) ?? [];
  assert.ok(folder !== undefined, warningOf(cluster, id));
  await cluster.drive(saveRecoverable({ dataDirs: [folder], file: 'saved' }, machine.beside()));
  const counts: Record<string, number> = {};
  for (const { name } of (await readSaved(machine.disk, 'saved')).keyspaces) {
    async function* file(): AsyncGenerator<Uint8Array> {
      yield await machine.disk.readFile('saved');
    }
    await cluster.drive(cluster.node(id).restoreKeyspace(name, file()));
    const isActive = () => cluster.registry(id).local().placement.keyspaces.get(name)?.state === 'active';
    await cluster.until(isActive, name);
    counts[name] = (await cluster.drive(cluster.node(id).keyspace(name).count())).count;
  }
  return counts;
}

export async function awaitRepair(cluster: DiskCluster): Promise<void> {
  for (let round = 0; !warningOf(cluster, 1).includes('--save'); round += 1) {
    assert.ok(round < 100, `no warning: ${cluster.alarms.join('\n')}`);
    await cluster.serve(100);
  }
  await cluster.allReady();
  await cluster.settleAll();
}
