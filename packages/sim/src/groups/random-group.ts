/**
 * Groups of Raft cores alone, with changing members and learners. A group takes a thirtieth of a cluster's time, and
 * its network is worse: messages are repeated and overtake each other, which streams between nodes exclude. It also
 * varies options that the product does not change.
 */
import type { RaftConfig } from '@kvorum/core/raft/config.js';
import { Cluster } from '@kvorum/core/raft/testing/cluster.js';
import { InvariantError } from '@kvorum/core/raft/testing/invariants.js';
import { USUAL_WEATHER, type Weather } from '@kvorum/core/raft/testing/weather.js';
import { chance, integerIn, pick, stream } from '../world/chance.js';
import type { Violation } from '../checkers/violation.js';
import type { Random } from '@kvorum/server/internal/env/env.js';
import { textOf } from '../words.js';

/** The result of one group. */
export interface GroupRun {
  /** The first broken guarantee that a check found. */
  readonly violation: Violation | undefined;
  /** How often the tested code ended by itself, by an assertion or another error. */
  readonly bugs: number;
  /** The error that ended the group, if it is no broken guarantee. */
  readonly endedBy: string | undefined;
}

export interface GroupOptions {
  /** Restarts all replicas after an assertion of the core, to see whether the checks notice anything. */
  readonly goesOnAfterBugs?: boolean;
}

const STEPS = 30_000;
const SETTLE_ROUNDS_MAX = 2000;

/** Runs one group until its end or the first problem. */
export function runGroup(seed: number, { goesOnAfterBugs = false }: GroupOptions = {}): GroupRun {
  const random = stream(seed, 'group');
  const nodes = integerIn(random, 3, 6);
  // A small number of voters is easily outvoted by nodes that missed something.
  const voters = Math.min(nodes, pick(random, [2, 3, 3, 3, 4, 5, 6]));
  const changesMembership = integerIn(random, 0, 4) > 0;
  const weather = drawWeather(random);
  const raft = drawOptions(random);
  const cluster = new Cluster({ seed, nodes, voters, changesMembership, weather, raft, goesOnAfterBugs });
  try {
    for (let step = 0; step < STEPS; step += 1) cluster.step();
    cluster.settle(SETTLE_ROUNDS_MAX);
    return { violation: undefined, bugs: cluster.bugs, endedBy: undefined };
  } catch (error) {
    const bugs = cluster.bugs + 1;
    // An assertion of the core is not a checker.
    if (!(error instanceof InvariantError)) return { violation: undefined, bugs, endedBy: textOf(error) };
    return { violation: violationOf(error), bugs, endedBy: undefined };
  }
}

/**
 * Each seed has a different mix of network faults, disk faults, delays and membership changes. Each fault that disturbs
 * elections is enabled in at most half of the seeds.
 */
function drawWeather(random: Random): Partial<Weather> {
  const usual = USUAL_WEATHER;
  const sometimes = (...from: readonly number[]): number => (chance(random, 0.5) ? 0 : pick(random, from));
  return {
    tick: pick(random, [100, 150, 250]),
    deliver: pick(random, [600, 1200]),
    ready: 400,
    append: pick(random, [400, 200, 80]),
    apply: pick(random, [200, 60]),
    read: pick(random, [usual.read, 150]),
    compact: pick(random, [usual.compact, 30]),
    change: pick(random, [usual.change, 15, 40]),
    crash: pick(random, [1, usual.crash, 5]),
    cut: sometimes(1, usual.cut),
    heal: pick(random, [usual.heal, 80]),
    reorder: pick(random, [0, usual.reorder, 50]),
    lose: pick(random, [0, usual.lose]),
    repeat: pick(random, [0, usual.repeat, 10]),
    changesMax: pick(random, [1, usual.changesMax, 3]),
    stall: sometimes(1, 5),
    crashAfterSend: sometimes(3, 30),
    hurry: pick(random, [10, 50, 250]),
    hold: sometimes(10, 100),
    ambush: sometimes(30, 100),
    longStall: sometimes(5, 20),
  };
}

/**
 * Options that are fixed in the product: without pre-vote elections collide, and with one entry per message logs are
 * partly copied.
 */
function drawOptions(random: Random): Partial<RaftConfig> {
  const electionTicks = pick(random, [3, 3, 10]);
  return {
    electionTicks,
    heartbeatTicks: pick(random, [1, 2]),
    preVote: chance(random, 0.5),
    checkQuorum: chance(random, 0.5),
    messageBytesMax: pick(random, [0, 120]),
    inflightMessagesMax: pick(random, [1, 4]),
  };
}

function violationOf({ invariant, message }: InvariantError): Violation {
  // The core's group calls its number a seed; here, seeds belong to whole clusters.
  return { checker: invariant, message: message.replace(/^seed (?=\d)/, 'group ') };
}
