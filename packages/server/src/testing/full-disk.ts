/**
 * Fill, delete, write again: what an operator does when the disk is full. Runs as a test on simulated small disks, and
 * as a program (`full-disk-child.ts`) on real small file systems.
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { type Dirent, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import type { Server } from '../node/server.js';
import type { StartOptions } from '../node/start.js';
import type { RewriteOptions } from '../storage/stores/store-rewriter.js';
import { type TestCluster } from './cluster.js';

const MIB = 1024 * 1024;

/**
 * Disk sizes by node id, starting with 1. The last node leads first: if others have smaller disks, its own never gets
 * full.
 */
export const equalDisks: readonly number[] = [32 * MIB, 32 * MIB, 32 * MIB];
export const unequalDisks: readonly number[] = [24 * MIB, 24 * MIB, 64 * MIB];

export const smallDiskOptions: StartOptions = {
  diskReserveBytes: 8 * MIB,
  walSegmentBytes: MIB / 2,
  logRetainBytes: MIB / 2,
  logRetainBytesNode: MIB,
  heartbeatMs: 50,
  electionTimeoutMs: 500,
};

/** Earlier than usual, and for less space. */
export const soonRewritten: RewriteOptions = {
  lookMs: 200,
  unusedBytesMin: 4 * MIB,
  unusedMsMin: 500,
  sliceRows: 1000,
};

const VALUE_BYTES = MIB / 2;
/** More than any disk here can store. */
const PUTS_MAX = 200;
/** Time limit until puts work again after the compaction. */
const BACK_MS_MAX = 15_000;
/** Time limit until the files are small again, below this size. */
const SMALL_BYTES = 10 * MIB;
const SHRUNK_MS_MAX = 45_000;

/** A human-readable report. */
export interface FullDiskReport {
  readonly puts: number;
  readonly fullBytes: readonly number[];
  readonly backMs: number;
  readonly emptyBytes: readonly number[];
}

/** Fails with an assertion if a step does not work. A second round shows that the first one left nothing behind. */
export async function fillDeleteWrite(
  cluster: TestCluster,
  dataDirs: readonly string[],
  rounds: number,
): Promise<readonly FullDiskReport[]> {
  const reports: FullDiskReport[] = [];
  for (let round = 0; round < rounds; round += 1) {
    await lead(cluster, dataDirs.length);
    const node = await cluster.leader();
    const puts = await fill(node);
    const fullBytes = dataDirs.map(usedBytes);
    let revision = 0;
    for (let key = 0; key < puts; key += 1) ({ revision } = await node.delete(`key-${key}`));
    await node.kv.compact(revision);
    const sinceMs = Date.now();
    while (!(await putIfRoom(node, 'after'))) {
      assert.ok(Date.now() - sinceMs < BACK_MS_MAX, 'writes are refused for good');
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
    const backMs = Date.now() - sinceMs;
    const isSmall = () => (dataDirs.every((path) => usedBytes(path) < SMALL_BYTES) ? true : undefined);
    await waitFor(isSmall, 'the files to shrink', { timeoutMs: SHRUNK_MS_MAX });
    for (let key = 0; key < 8; key += 1) assert.ok(await putIfRoom(node, 'after'), 'there is room for good');
    reports.push({ puts, fullBytes, backMs, emptyBytes: dataDirs.map(usedBytes) });
  }
  for (const node of cluster.nodes.values()) assert.equal(node.status().state, 'running');
  return reports;
}

async function lead(cluster: TestCluster, nodeId: number): Promise<void> {
  const leader = await cluster.leader();
  if (leader.status().nodeId !== nodeId) await leader.cluster.transferLeader(nodeId);
}

/** Writes keys until the disk is full; returns their number. */
async function fill(node: Server): Promise<number> {
  for (let key = 0; key < PUTS_MAX; key += 1) {
    if (!(await putIfRoom(node, `key-${key}`))) return key;
  }
  return assert.fail('the disk never got full');
}

/** Whether there was room for it. */
async function putIfRoom(node: Server, key: string): Promise<boolean> {
  try {
    await node.put(key, randomBytes(VALUE_BYTES));
    return true;
  } catch (error) {
    assert.ok(error instanceof Error && 'code' in error && error.code === 'NO_SPACE', String(error));
    return false;
  }
}

/** Disk space used by the files below a directory. A running node may remove files and folders meanwhile. */
export function usedBytes(path: string): number {
  let bytes = 0;
  for (const entry of entriesOf(path)) {
    const inner = join(path, entry.name);
    if (entry.isDirectory()) bytes += usedBytes(inner);
    else if (entry.isFile()) bytes += (statSync(inner, { throwIfNoEntry: false })?.blocks ?? 0) * 512;
  }
  return bytes;
}

/** None if the directory is gone. */
function entriesOf(path: string): readonly Dirent[] {
  try {
    return readdirSync(path, { withFileTypes: true });
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return [];
    throw error;
  }
}
