/** Nodes with 512 MiB of memory each, on disks that are small and can hang. Needs root and gcc. */
import assert from 'node:assert/strict';
import { readFileSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { mustRun } from '../../../scripts/lib/run.mjs';
import { nodeEnvironment } from '../../lib/node-process.mjs';

export const MIB = 2 ** 20;
const MEMORY_MIB = 512;
const HUNG_DISK = fileURLToPath(new URL('hung-disk.c', import.meta.url));

export class SmallNodes {
  ids;
  /** The highest values that `measure` has seen on any node. `keys` and `disk` are shares of their limits. */
  #peak = { keys: 0, disk: 0, residentMib: 0 };
  #lab;

  constructor(lab, count = 3) {
    this.ids = Array.from({ length: count }, (_, at) => at + 1);
    this.#lab = lab;
  }

  async start({ diskBytes, flags = [] }) {
    const lab = this.#lab;
    const library = join(lab.root, 'hung-disk.so');
    await mustRun('gcc', ['-shared', '-fPIC', '-o', library, HUNG_DISK]);
    const beforeStart = async (node) => {
      await lab.mountDisk(node.id, diskBytes);
      // In a container, Node.js takes half of the limit for its heap.
      const heap = { NODE_OPTIONS: `--max-old-space-size=${MEMORY_MIB / 2}` };
      node.change({ env: nodeEnvironment({ ...heap, LD_PRELOAD: library, HUNG_WHILE: this.#markOf(node.id) }) });
    };
    const memory = ['--memory-bytes', `${MEMORY_MIB}MiB`];
    await lab.startManaged({ size: this.ids.length, flags: [...memory, ...flags], beforeStart });
  }

  hangDisk(id) {
    writeFileSync(this.#markOf(id), '');
  }

  repairDisk(id) {
    rmSync(this.#markOf(id));
  }

  /** Changes the size of a node's disk, so that its files take this share of it. */
  async fitDisk(id, share) {
    const bytes = Math.round(this.#disk(id).usedBytes / share);
    await mustRun('mount', ['-o', `remount,size=${bytes}`, this.#lab.dataDir(id)]);
  }

  /**
   * The shares of its memory for `keys` and of its `disk` that a node uses. Fails if a container would have killed the
   * node. A real cgroup cannot check that, because it would count the disk, which is in memory, too.
   */
  async measure(id) {
    const { address, pid } = this.#lab.node(id);
    assert.ok(address !== undefined, `node ${id} has ended`);
    const residentMib = Number(/^RssAnon:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'latin1'))[1]) / 1024;
    assert.ok(residentMib <= MEMORY_MIB, `node ${id} takes ${Math.round(residentMib)} MiB of memory`);
    const { share } = await memoryForKeys(this.#lab, id);
    const disk = this.#disk(id);
    const now = { keys: share, disk: disk.usedBytes / disk.bytes, residentMib };
    for (const name of Object.keys(now)) this.#peak[name] = Math.max(this.#peak[name], now[name]);
    return now;
  }

  describePeak() {
    const { keys, disk, residentMib } = this.#peak;
    const [ofKeys, ofDisk] = [keys, disk].map((share) => Math.round(100 * share));
    return `at most ${ofKeys} % of the memory for keys, ${ofDisk} % of a disk, and ${Math.round(residentMib)} MiB in use`;
  }

  #disk(id) {
    const { bsize, blocks, bfree } = statfsSync(this.#lab.dataDir(id));
    return { bytes: blocks * bsize, usedBytes: (blocks - bfree) * bsize };
  }

  #markOf(id) {
    return join(this.#lab.root, `node-${id}.hangs`);
  }
}

/** The size of a node's memory for keys, and the share of it that is in use. */
export async function memoryForKeys(lab, id) {
  const { kind, status, body } = await lab.http.send(lab.node(id).address, { method: 'GET', path: '/metrics' });
  assert.equal(status, 200, `the metrics of node ${id}: ${kind} ${body}`);
  const bytes = (name) => Number(new RegExp(`^kvorum_memory_${name}_bytes{.*"data".*} (.+)`, 'm').exec(body)[1]);
  return { limitBytes: bytes('limit'), share: bytes('used') / bytes('limit') };
}
