/**
 * The model test of the queue: random steps (`steps.ts`) must give the same answers in a real queue and in the model
 * (`model.ts`). A failure is shrunk, and prints its seed and its steps.
 *
 * To test another way to run workers, pass its `WorkerKind` (`workers.ts`) to {@link checkQueue}.
 */
import { openTestNode } from '@kvorum/server/internal/embedded/stepped-node.js';
import * as fc from 'fast-check';
import type { Kv } from '../../kv-interface.js';
import { Run } from './run.js';
import { showSteps, type Step, stepLists } from './steps.js';
import type { WorkerKind } from './workers.js';

export const layouts = ['in a plain keyspace', 'under a prefix', 'in a sharded keyspace'] as const;

interface Setting {
  readonly layout: (typeof layouts)[number];
  /** One for each worker that runs beside the others. */
  readonly kinds: readonly WorkerKind[];
}

/** Each run has its own seed, counted from the first. */
export async function checkQueue(setting: Setting, firstSeed: number, runs: number): Promise<void> {
  for (let seed = firstSeed; seed < firstSeed + runs; seed += 1) {
    const [all = []] = await fc.sample(fc.noBias(stepLists), { seed, numRuns: 1 });
    const paceMs = seed % 2;
    const test = (steps: readonly Step[]): Promise<void> => run(setting, paceMs, steps);
    await test(all).catch(async (error: unknown) => {
      const { steps, cause } = await shrink(all, error, test);
      const heading = `the queue differs from its model for the seed ${seed}, with ${paceMs} ms after each step:`;
      throw new Error(`${heading}${showSteps(steps)}\n${String(cause)}`, { cause });
    });
  }
}

/** Leaves out ever shorter ranges of steps. The shrinker of fast-check starts again after each success, and takes minutes. */
async function shrink(all: readonly Step[], first: unknown, test: (steps: readonly Step[]) => Promise<void>) {
  let smallest = { steps: all, cause: first };
  for (const length of [32, 16, 8, 4, 2, 1, 1]) {
    for (let end = smallest.steps.length; end >= length; end -= length) {
      const steps = smallest.steps.toSpliced(end - length, length);
      await test(steps).catch((cause: unknown) => (smallest = { steps, cause }));
    }
  }
  return smallest;
}

async function run({ layout, kinds }: Setting, paceMs: number, steps: readonly Step[]): Promise<void> {
  const { node, address } = await openTestNode({}, '127.0.0.1:0');
  try {
    const isSharded = layout === 'in a sharded keyspace';
    if (isSharded) await node.cluster.keyspaces.create('sharded', { shards: 4 });
    const [keyspace, prefix] = [isSharded ? 'sharded' : 'default', layout === 'under a prefix' ? 'app/' : ''];
    const name = isSharded ? '{shop}/q' : 'q';
    const open = (): Kv => (prefix === '' ? node.keyspace(keyspace) : node.prefix(prefix));
    const urlOf = (route: string): string =>
      `http://${address}/ks/${keyspace}/queues/${encodeURIComponent(name)}/${route}?prefix=${prefix}`;
    const each = new Run({ node, open, name, urlOf }, kinds, paceMs);
    for (const step of steps) await each.step(step);
    await each.drain();
  } finally {
    await node.close({ timeoutMs: 0 });
  }
}
