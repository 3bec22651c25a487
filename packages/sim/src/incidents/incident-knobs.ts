/** The knobs of a run in which the operator meets incidents: lasting faults, and copies of disks. */
import type { Random } from '@kvorum/server/internal/env/env.js';
import { definedOf, type FixedKnobs } from '../knobs.js';
import { chance, integerIn, pick, stream } from '../world/chance.js';

export const incidentKnobs: FixedKnobs = { incidents: 3 };

/** Together, they are as likely as each other incident. */
const hangs = ['hung disk', 'hung store', 'all disks pause'] as const;
const kinds = [
  'no fault',
  'broken link',
  hangs,
  'clones',
  'new addresses',
  'rolled-back disk',
  'lost writes',
  'all disks put back',
] as const;
export const incidentNames = kinds.flat();
export type IncidentName = (typeof incidentNames)[number];

export function drawIncident(random: Random): IncidentName {
  const kind = pick(random, kinds);
  return typeof kind === 'string' ? kind : pick(random, kind);
}

/** No run writes this much, so no replica gets a snapshot in place of entries. */
export const LONG_LOG_BYTES = 1024 * 1024;

/** The given knobs, with what such a run needs beyond those of any operator. */
export function withIncidentKnobs(seed: number, fixed: FixedKnobs): FixedKnobs {
  const random = stream(seed, 'knobs of incidents');
  return {
    operatorActions: fixed.incident === undefined ? 3 : 0,
    // Longer than the stops around a rollback: a disk from before a change of members knows the wrong voters.
    deadNodeGraceMs: integerIn(random, 25_000, 35_000),
    ...(chance(random, 0.7) && { logRetainBytes: LONG_LOG_BYTES }),
    ...definedOf(fixed),
  };
}
