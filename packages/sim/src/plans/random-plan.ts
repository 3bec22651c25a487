/**
 * Tests the decisions about membership alone, with random input: the steps by which a shard's leader changes its
 * members, the promises by which nodes create a cluster, and exchanges of replicas. Takes a few milliseconds.
 */
import { type BrokenPlan, planEvents, PlanWorld } from '@kvorum/server/internal/autopilot/testing/plan-world.js';
import { PromiseWorld } from '@kvorum/server/internal/membership/testing/promise-world.js';
import { integerIn, pick, stream } from '../world/chance.js';
import { runExchanges } from './random-exchanges.js';

/** Memberships per seed: a single one misses a planted bug four times in ten. */
const WORLDS = 5;
const EVENTS_MAX = 200;
/** Cluster creations per seed: two clusters of the same nodes need several problems in a row. */
const FOUNDINGS = 20;
const FOUNDING_EVENTS = 300;

/** The first broken guarantee, if any. */
export function runPlan(seed: number): BrokenPlan | undefined {
  return runSteps(seed) ?? runFoundings(seed) ?? runExchanges(seed);
}

function runSteps(seed: number): BrokenPlan | undefined {
  const random = stream(seed, 'plan');
  for (let worlds = 0; worlds < WORLDS; worlds += 1) {
    const world = new PlanWorld(integerIn(random, 1, 7));
    for (let events = 0; events < EVENTS_MAX && world.broken === undefined; events += 1) {
      world.apply({ kind: pick(random, planEvents), number: random.uint32() });
    }
    if (world.broken !== undefined) return world.broken;
  }
  return undefined;
}

/** More than half of the nodes are expected each time. */
function runFoundings(seed: number): BrokenPlan | undefined {
  const random = stream(seed, 'foundings');
  for (let founding = 0; founding < FOUNDINGS; founding += 1) {
    const nodes = integerIn(random, 2, 7);
    const expected = integerIn(random, Math.floor(nodes / 2) + 1, nodes);
    const world = new PromiseWorld(random, nodes, expected);
    for (let events = 0; events < FOUNDING_EVENTS; events += 1) world.chaos();
    if (world.makers.size > 1) {
      const makers = [...world.makers].join(' and ');
      return { checker: 'one cluster', message: `of ${nodes} nodes, ${expected} expected, ${makers} each make one` };
    }
  }
  return undefined;
}
