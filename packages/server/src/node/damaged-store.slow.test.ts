/** Stores that crash the process when LMDB reads them, in nodes with separate processes. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import type { Server } from './server.js';
import { type StartOptions, startServer } from './start.js';
import { fastTimings } from '../testing/cluster.js';
import { freePorts } from '../testing/free-ports.js';

const program = fileURLToPath(new URL('../testing/start-child.js', import.meta.url));
const options = { timeout: 120_000 };
const PAGE_BYTES = 4096;
const KEYS = 200;

const common = {
  ...fastTimings,
  clientAddress: 'off',
  peerAddress: '127.0.0.1:0',
  gossipAddress: '127.0.0.1:0',
  gossipPreset: 'local',
  diskReserveBytes: 0,
  walSegmentBytes: 1 << 20,
} as const;

interface ProcessEnd {
  readonly signal: string | null;
  /** Its output: the node's id, or why it did not start. */
  readonly said: string;
}

/** Starts a node in a separate process, which stops it as soon as it serves. */
function startInProcess(node: StartOptions): Promise<ProcessEnd> {
  const child = spawn(process.execPath, [program, JSON.stringify(node)], { stdio: ['ignore', 'pipe', 'ignore'] });
  let said = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    said += text;
  });
  return new Promise((resolve) => child.once('close', (_code, signal) => resolve({ signal, said: said.trim() })));
}

async function fill(node: Server): Promise<void> {
  await node.ready(20_000);
  for (let i = 0; i < KEYS; i += 1) await node.put(`key-${i}`, `value-${i}.`.padEnd(500, 'x'));
}

/** Clears the pages with a record from the middle: LMDB finds them when it goes from leaf to leaf. */
async function damageStore(dataDir: string): Promise<void> {
  const path = join(dataDir, 'shards/shard-1/store-1/data.mdb');
  const file = await readFile(path);
  const value = `value-${KEYS / 2}.`;
  let cleared = 0;
  for (let at = file.indexOf(value); at >= 0; at = file.indexOf(value)) {
    const page = at - (at % PAGE_BYTES);
    file.fill(0, page, page + PAGE_BYTES);
    cleared += 1;
  }
  assert.ok(cleared > 0, 'the record is in the store');
  await writeFile(path, file);
}

async function withRoot(run: (root: string) => Promise<void>): Promise<void> {
  const root = await mkdtemp(join(tmpdir(), 'kvorum-damaged-store-'));
  try {
    await run(root);
  } finally {
    await rm(root, { recursive: true, force: true });
  }
}

test(
  'a store that crashes the process counts as damaged at the next start: a single node refuses and says why',
  options,
  () =>
    withRoot(async (root) => {
      const dataDir = join(root, 'a');
      const node = await startServer({ ...common, dataDir, bootstrap: true });
      await fill(node);
      await node.close();
      const again = { ...common, dataDir };
      await damageStore(dataDir);
      assert.deepEqual(await startInProcess(again), { signal: 'SIGABRT', said: '' });
      for (let start = 0; start < 2; start += 1) {
        const { signal, said } = await startInProcess(again);
        assert.equal(signal, null);
        assert.match(
          said,
          /^damaged: .*store-1 is damaged: the check that reads the whole store crashed with SIGABRT: .*Assertion/,
        );
      }
      assert.ok(!(await readdir(dataDir)).includes('next'));
    }),
);

test('a member whose store crashes the process joins anew beside its data', options, () =>
  withRoot(async (root) => {
    const [port] = await freePorts(1);
    const seed = `127.0.0.1:${port}`;
    const first = await startServer({ ...common, dataDir: join(root, 'a'), bootstrap: true, gossipAddress: seed });
    try {
      const dataDir = join(root, 'b');
      const second = { ...common, dataDir, join: seed };
      const node = await startServer(second);
      await fill(node);
      await node.close();
      await damageStore(dataDir);
      assert.equal((await startInProcess(second)).signal, 'SIGABRT');
      assert.deepEqual(await startInProcess(second), { signal: null, said: 'node 3' });
    } finally {
      await first.close();
    }
  }),
);

test('an intact store whose reading was interrupted is tested once, and the node starts', options, () =>
  withRoot(async (root) => {
    const dataDir = join(root, 'a');
    const node = await startServer({ ...common, dataDir, bootstrap: true });
    await fill(node);
    await node.close();
    const folder = join(dataDir, 'shards/shard-1');
    assert.ok(!(await readdir(folder)).includes('OPENING'));
    await writeFile(join(folder, 'OPENING'), '');
    assert.deepEqual(await startInProcess({ ...common, dataDir }), { signal: null, said: 'node 1' });
    assert.ok(!(await readdir(folder)).includes('OPENING'));
  }),
);
