/**
 * The search for one planted bug: runs seed after seed until a checker reports a broken guarantee. A node that ends by
 * itself, an exception, or a run without progress proves nothing about the checkers, so the node is restarted and the
 * run continues.
 */
import { type Mutation, withBug } from './plant.js';
import type { Violation } from '../checkers/violation.js';
import { runSeed } from '../run-kinds.js';
import { bugs as allBugs } from './bugs.js';
import { knobsFor } from './workloads.js';
import { runGroup } from '../groups/random-group.js';
import { runPlan } from '../plans/random-plan.js';
import { groupsOf } from '../groups/seed-groups.js';

/**
 * Whole clusters, groups of Raft cores, or planned membership changes.
 * No checker knows the bug.
 */
export type Simulator = 'cluster' | 'group' | 'plan';

export interface Found extends Violation {
  readonly simulator: Simulator;
  /** The number of the group, or the seed of the cluster. */
  readonly number: number;
}

/** The task of a child process. */
export interface HuntOrder {
  readonly mutation: Mutation;
  readonly baseSeed: number;
  readonly seedsMax: number;
}

export interface HuntResult {
  readonly mutation: Mutation;
  /** Number of seeds, including the one that found it. */
  readonly seeds: number;
  readonly found: Found | undefined;
  /** Seeds in which the tested code only ended by itself. */
  readonly merelyEnded: number;
  readonly cpuSeconds: number;
}

/** These are not guarantees of the cluster: an assertion or exception in the tested code came first. */
const mereEnds: ReadonlySet<string> = new Set([
  'nodes run',
  'no uncaught exception',
  'no unhandled rejection',
  'typed errors',
  'enough happens',
]);

/** A run without progress may be caused by the bug, but also by the faults. */
const standstills: ReadonlySet<string> = new Set([
  'liveness',
  'convergence',
  'placement settles',
  'agreement after faults',
]);

/** A group costs a hundredth of a cluster, so a bug in the Raft core gets the groups of this many seeds first. */
const GROUP_SEEDS_FIRST = 400;

/** What one seed shows about a bug. */
interface HuntedRun {
  readonly found: Found | undefined;
  /** How often the tested code ended by itself, by an assertion or another error. */
  readonly bugs: number;
}

/** Searches in this process, which has the bug during that time. */
export async function hunt({ mutation, baseSeed, seedsMax }: HuntOrder): Promise<HuntResult> {
  const cpuAtStart = process.cpuUsage();
  const isInRaft = allBugs[mutation].changes.some(({ file }) => file.startsWith('core/src/raft/'));
  const result = await withBug(mutation, async () => {
    const groupSeeds = isInRaft ? Math.min(seedsMax, GROUP_SEEDS_FIRST) : 0;
    const inGroups = await search(baseSeed, groupSeeds, runGroups);
    if (inGroups.found !== undefined) return inGroups;
    return search(baseSeed, seedsMax, (seed) => runAll(seed, mutation, seed >= baseSeed + groupSeeds));
  });
  const { user, system } = process.cpuUsage(cpuAtStart);
  return { mutation, ...result, cpuSeconds: (user + system) / 1e6 };
}

async function search(
  baseSeed: number,
  seedsMax: number,
  run: (seed: number) => HuntedRun | Promise<HuntedRun>,
): Promise<Pick<HuntResult, 'seeds' | 'found' | 'merelyEnded'>> {
  let merelyEnded = 0;
  for (let seeds = 1; seeds <= seedsMax; seeds += 1) {
    const { found, bugs } = await run(baseSeed + seeds - 1);
    if (found !== undefined) return { seeds, found, merelyEnded };
    if (bugs > 0) merelyEnded += 1;
  }
  return { seeds: seedsMax, found: undefined, merelyEnded };
}

async function runAll(seed: number, mutation: Mutation, hasGroups: boolean): Promise<HuntedRun> {
  const broken = runPlan(seed);
  if (broken !== undefined) return { found: { simulator: 'plan', number: seed, ...broken }, bugs: 0 };
  const groups = hasGroups ? runGroups(seed) : { found: undefined, bugs: 0 };
  if (groups.found !== undefined) return groups;
  const { violations, endedByBug } = await runSeed(seed, { fixed: knobsFor(mutation), goesOnAfterBugs: true });
  const bugs = groups.bugs + endedByBug + violations.filter(({ checker }) => mereEnds.has(checker)).length;
  const violation = violations.find(({ checker }) => !mereEnds.has(checker) && !standstills.has(checker));
  return { found: violation && { simulator: 'cluster', number: seed, ...violation }, bugs };
}

function runGroups(seed: number): HuntedRun {
  let bugs = 0;
  for (const group of groupsOf(seed)) {
    const run = runGroup(group, { goesOnAfterBugs: true });
    bugs += run.bugs;
    if (run.violation === undefined || standstills.has(run.violation.checker)) continue;
    return { found: { simulator: 'group', number: group, ...run.violation }, bugs };
  }
  return { found: undefined, bugs };
}
