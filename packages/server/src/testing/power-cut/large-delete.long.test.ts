import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import type { Failpoint } from '../../env/failpoints.js';
import type { Server } from '../../node/server.js';
import { DEFAULT_SHARD } from '../../registry/placement.js';
import { GATHER_SLICE_ROWS } from '../../storage/gathered-batch.js';
import { temporaryDirectory } from '../temporary-directory.js';
import { seed } from './catch-mutant.js';
import { CutWorld, type CutWorldOptions } from './cut-world.js';
import { LmdbCutStores } from './lmdb-stores.js';
import { checkStates } from './verify.js';

const KEYS = GATHER_SLICE_ROWS + 1_000;
const prefix = Buffer.from('old/');

/** The power fails at the failpoint, or with `isLater` at the first pause after it. */
interface Moment {
  readonly at: Failpoint;
  readonly isLater?: boolean;
}

const moments: Readonly<Record<string, Moment>> = {
  'between two slices of applying it': { at: 'applyBefore' },
  'between two slices of gathering it': { at: 'flushBeforeCut', isLater: true },
  'during its commit': { at: 'flushBeforeCommit', isLater: true },
  'after its commit': { at: 'flushAfterCommit' },
};

for (const [name, moment] of Object.entries(moments)) {
  test(`three nodes finish a large delete after a power failure ${name}`, () =>
    cutInDelete(moment, { seed, nodes: 3 }));

  test(`a node with LMDB finishes a large delete after a power failure ${name}`, async () => {
    const root = await temporaryDirectory();
    // LMDB's thread needs real time.
    await cutInDelete(moment, { seed, nodes: 1, stores: () => new LmdbCutStores(root), breathe: () => sleep(1) });
  });
}

async function cutInDelete({ at, isLater }: Moment, options: CutWorldOptions): Promise<void> {
  let isArmed = false;
  /** The first replica that has reached the moment, and the points of its flush that it has passed since. */
  let reached: StateMachine | undefined;
  const passed: Failpoint[] = [];
  const cutAll = (): void => {
    isArmed = false;
    for (const machine of world.machines) machine.cut();
  };
  const world: CutWorld = new CutWorld({
    ...options,
    onHit({ life }, name) {
      const state = [...(life?.shards?.all ?? [])].find(({ shard }) => shard === DEFAULT_SHARD)?.machine;
      if (!isArmed || state === undefined) return;
      if (state === reached && name.startsWith('flush')) passed.push(name);
      const isInDelete =
        at === 'applyBefore' ? state.isApplying : state.keyCount === 1 && state.unflushedRecords >= KEYS;
      if (reached !== undefined || name !== at || !isInDelete) return;
      reached = state;
      if (isLater) queueMicrotask(cutAll);
      else cutAll();
    },
  });
  try {
    const node = await startAll(world);
    await world.drive(Promise.all(Array.from({ length: KEYS / 100 }, (_, part) => putHundred(node, part))));
    const { revision } = await world.drive(node.put('other', ''));
    isArmed = true;
    // Its answer may never come.
    void node.kv.txn({
      compares: [],
      success: [{ kind: 'delete', key: prefix, rangeEnd: Buffer.from('old0') }],
      failure: [],
    });
    await world.until(() => !isArmed, 'the power to fail');
    assert.deepEqual(passed, []);

    // An entry that any node has begun to apply is committed.
    await startAll(world);
    for (const { kv } of world.nodes()) {
      assert.deepEqual(await world.drive(kv.count({})), { count: 1, revision: revision + 1 });
      assert.deepEqual(await world.drive(kv.count({ prefix, revision })), { count: KEYS, revision });
    }
    checkStates(world.nodes());
  } finally {
    cutAll();
    world.end();
  }
}

async function startAll(world: CutWorld): Promise<Server> {
  for (const machine of world.machines) machine.start({ requestTimeoutMs: 30_000 });
  await world.until(() => world.isRecovered(), 'a leader');
  const node = world.nodes()[0] ?? assert.fail('no node runs');
  await world.drive(node.ready());
  return node;
}

function putHundred({ kv }: Server, part: number): Promise<unknown> {
  const keys = Array.from({ length: 100 }, (_, at) => Buffer.from(`old/${part}/${at}`));
  return kv.txn({
    compares: [],
    success: keys.map((key) => ({ kind: 'put', key, value: key, lease: 0n, ttlMs: undefined })),
    failure: [],
  });
}
