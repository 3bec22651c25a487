/**
 * Which failpoints a seed uses. They are dealt like cards instead of drawn, so that a few consecutive seeds contain
 * each of them. Each round is shuffled again.
 */
import { type Failpoint, failpoints } from '@kvorum/server/internal/env/failpoints.js';
import { shuffled, stream } from '../world/chance.js';

/** Failpoints per seed. */
const PER_SEED = 9;

/**
 * All failpoints except those that no run reaches: restores, and marking a replica as corrupt. `restore-cuts` and
 * `corruption-mark` test those.
 */
export const simulatedFailpoints: readonly Failpoint[] = failpoints.filter(
  (name) => !/^(restore|corrupt|replica)/.test(name),
);

const SEEDS_PER_ROUND = Math.ceil(simulatedFailpoints.length / PER_SEED);

/** The failpoints of a seed that a cluster of this size can reach. */
export function dealFailpoints(seed: number, nodes: number): readonly Failpoint[] {
  const round = Math.floor(seed / SEEDS_PER_ROUND);
  const from = (seed % SEEDS_PER_ROUND) * PER_SEED;
  const dealt = shuffled(stream(round, 'failpoints'), simulatedFailpoints).slice(from, from + PER_SEED);
  return dealt.filter((name) => nodes >= 3 || !needsSnapshots(name));
}

/** Only a node that receives a snapshot gets there. In small clusters, nobody can write while a node is away. */
export function needsSnapshots(name: Failpoint): boolean {
  return /^(snapshot|generation(BeforeSwitch|AfterSync|AfterSwitch|BeforeRemove|AfterRemove)$)/.test(name);
}

/** Reached if segments are small. */
export function needsSegments(name: Failpoint): boolean {
  return /^(segment|table|copy|recovery.*Remove$)/.test(name);
}
