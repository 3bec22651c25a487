/**
 * Which failpoints a seed uses. They are dealt like cards instead of drawn, so that a few consecutive seeds contain
 * each of them. Each round is shuffled again.
 */
import { type Failpoint, failpoints } from '@kvorum/server/internal/env/failpoints.js';
import { shuffled, stream } from '../world/chance.js';

/** Failpoints per seed. */
const PER_SEED = 9;

const PER_KEYSPACE_RUN = 3;

/**
 * All failpoints except those that no run reaches: restores, and marking a replica as corrupt. `restore-cuts` and
 * `corruption-mark` test those.
 */
export const simulatedFailpoints: readonly Failpoint[] = failpoints.filter((name) => !/^(restore|corrupt)/.test(name));

/** Those that a cluster without keyspaces reaches. */
export const usualFailpoints = simulatedFailpoints.filter((name) => !name.startsWith('replica'));

/** The steps by which a placed replica begins and ends. */
export const keyspaceFailpoints = simulatedFailpoints.filter((name) =>
  /^(replica|snapshot|generation|current)/.test(name),
);

/** The steps by which a node that has left puts its data aside. Usual runs reach them only by chance. */
export const leaveFailpoints = simulatedFailpoints.filter((name) => name.startsWith('move'));

const SEEDS_PER_ROUND = Math.ceil(usualFailpoints.length / PER_SEED);

/** The failpoints of a seed that a cluster of this size can reach. */
export function dealFailpoints(seed: number, nodes: number): readonly Failpoint[] {
  const round = Math.floor(seed / SEEDS_PER_ROUND);
  const from = (seed % SEEDS_PER_ROUND) * PER_SEED;
  const dealt = shuffled(stream(round, 'failpoints'), usualFailpoints).slice(from, from + PER_SEED);
  return dealt.filter((name) => nodes >= 3 || !needsSnapshots(name));
}

/** For the run with keyspaces that has this number. */
export function dealKeyspaceFailpoints(run: number): readonly Failpoint[] {
  const runsPerRound = Math.ceil(keyspaceFailpoints.length / PER_KEYSPACE_RUN);
  return keyspaceFailpoints.filter((_, at) => at % runsPerRound === run % runsPerRound);
}

/** Only a node that receives a snapshot gets there. In small clusters, nobody can write while a node is away. */
export function needsSnapshots(name: Failpoint): boolean {
  return /^(snapshot|generation(BeforeSwitch|AfterSync|AfterSwitch|BeforeRemove|AfterRemove)$)/.test(name);
}

/** Reached if segments are small. */
export function needsSegments(name: Failpoint): boolean {
  return /^(segment|table|copy|recovery.*Remove$)/.test(name);
}
