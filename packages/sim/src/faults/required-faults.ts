/**
 * Which rare kinds of faults a seed must have. Like failpoints they are dealt instead of drawn, so that any fifty
 * consecutive seeds contain each of them. Each round is shuffled again.
 */
import { shuffled, stream } from '../world/chance.js';

/**
 * These faults may hit only a minority of nodes, so one can rule out the others. `damageNeeded` needs an odd number of
 * nodes, so it is listed twice.
 */
const cards = [
  'bitFlip',
  'zeroedSector',
  'misdirectedWrite',
  'wipe',
  'silentCorruption',
  'damageNeeded',
  'damageNeeded',
] as const;

export type SureFault = (typeof cards)[number];

/** The kinds that are dealt. */
export const sureFaultKinds: readonly SureFault[] = [...new Set(cards)];

/** The kind that a seed with this many nodes must have; none if it is impossible. */
export function dealSureFaults(seed: number, nodes: number): readonly SureFault[] {
  const round = Math.floor(seed / cards.length);
  const dealt = shuffled(stream(round, 'sure faults'), cards)[seed % cards.length];
  const isPossible = nodes >= 3 && (dealt !== 'damageNeeded' || nodes % 2 === 1);
  return dealt === undefined || !isPossible ? [] : [dealt];
}

/** Whether the kind destroys data, which the cluster survives only on a minority. */
export function isSureKind(kind: string): boolean {
  return sureFaultKinds.some((one) => one === kind);
}
