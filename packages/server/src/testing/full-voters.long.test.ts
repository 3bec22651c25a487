import assert from 'node:assert/strict';
import { test } from 'node:test';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { hasWarning } from '../env/warnings.js';
import { createRealEnv } from '../env/real-env.js';
import { silentLog } from '../env/silent-log.js';
import type { Server } from '../node/server.js';
import { startCluster } from './cluster.js';

const WAIT = { timeoutMs: 15_000, pollMs: 50 };

const MIB = 1024 * 1024;
const value = new Uint8Array(MIB / 4);

test('the leader refuses puts while too few voters have disk space, names the full ones, and accepts puts again automatically', async () => {
  const full = new Set<number>();
  const env = createRealEnv({ log: silentLog });
  const depsOf = (id: number) => {
    const space = () => Promise.resolve({ freeBytes: full.has(id) ? 5 * MIB : 100 * MIB, totalBytes: 100 * MIB });
    return { env: { ...env, disk: { ...env.disk, space } } };
  };
  const cluster = await startCluster(3, { diskReserveBytes: 8 * MIB, electionTimeoutMs: 1000 }, depsOf);
  try {
    await Promise.all([...cluster.nodes.values()].map((node) => node.ready(60_000)));
    const leader = await cluster.leader();
    const [second, third] = await cluster.followers();
    assert.ok(second !== undefined && third !== undefined);
    const warningsOf = async (node: Server) => {
      const { nodes } = await leader.cluster.health();
      return nodes.find(({ nodeId }) => nodeId === node.status().nodeId)?.warnings.join() ?? '';
    };

    await waitFor(async () => (await warningsOf(leader)) === '', 'no warnings', WAIT);
    full.add(second.status().nodeId);
    await waitFor(
      async () =>
        (await leader.cluster.health()).nodes.some(
          (node) => node.nodeId === second.status().nodeId && hasWarning(node, 'DISK_FULL'),
        ),
      'the warning',
      WAIT,
    );
    for (let key = 0; key < 8; key += 1) await leader.put(`key-${key}`, value);
    assert.equal(await warningsOf(leader), '', 'one full follower of three stops nothing');

    full.add(third.status().nodeId);
    await waitFor(async () => (await refusalOf(leader)) !== undefined, 'a refusal', WAIT);
    const names = [second, third]
      .map((node) => node.status())
      .sort((a, b) => a.nodeId - b.nodeId)
      .map(({ nodeId, peerAddress }) => `node ${nodeId} (${peerAddress})`)
      .join(' and ');
    const disks = `the disks of ${names} are almost full (free space is below diskReserveBytes)`;
    const warning = `the cluster refuses writes, because ${disks}. If jobs wait in a queue, start its workers. Free some space, or enlarge the disks; deletes and compaction still work`;
    for (const node of [leader, second, third]) {
      await waitFor(
        async () =>
          (await refusalOf(node)) ===
          `writes are refused, because ${disks}. Free some space; deletes and compaction still work`,
        'the refusal to name the disks',
        WAIT,
      );
    }
    await waitFor(async () => (await warningsOf(leader)) === warning, 'the warning', WAIT);
    await assert.rejects(third.kv.expire(Buffer.from('key-0'), 1), { code: 'NO_SPACE' });
    const { revision } = await third.delete('key-0');
    // A full cluster also compacts by itself, and may be first.
    await leader.kv.compact(revision).catch((error: { code?: string }) => assert.equal(error.code, 'COMPACTED'));

    full.delete(third.status().nodeId);
    await waitFor(async () => (await refusalOf(leader)) === undefined, 'a write', WAIT);
    assert.equal(await warningsOf(leader), '');

    full.clear();
    full.add(leader.status().nodeId);
    await waitFor(async () => (await cluster.leader()) !== leader, 'another leader', WAIT);
    await waitFor(async () => (await refusalOf(leader)) === undefined, 'a write', WAIT);
    await assert.rejects(leader.cluster.transferLeader(leader.status().nodeId), /cannot lead, because its disk/);
  } finally {
    await cluster.close();
  }
});

/** The error of a put when there is not enough space; undefined if it succeeds. */
async function refusalOf(node: Server): Promise<string | undefined> {
  try {
    await node.put('more', value);
    return undefined;
  } catch (error) {
    assert.ok(error instanceof Error && 'code' in error && error.code === 'NO_SPACE', String(error));
    return error.message;
  }
}
