/** Allowed values for fixed knobs: those with which a cluster can start and a run can end. */
import { incidentNames } from './incidents/incident-knobs.js';
import type { Knobs } from './knobs.js';
import { foundings, gossipPresets, wantedVotersDrawn } from './membership/draw-founding.js';
import { shortages } from './room/room-knobs.js';
import { loadNames, troubleNames } from './troubles/trouble-knobs.js';

/** Knobs that can be any number in a range. */
type NumberKnob = { [Name in keyof Knobs]-?: number extends Knobs[Name] ? Name : never }[keyof Knobs];

interface Range {
  readonly min: number;
  readonly max: number;
  readonly isWhole: boolean;
}

/** What is allowed, as a function and as text. */
export interface Allowed {
  readonly text: string;
  isFine(value: unknown): boolean;
}

const whole = (min: number, max: number): Range => ({ min, max, isWhole: true });
const any = (min: number, max: number): Range => ({ min, max, isWhole: false });

const MIB = 1024 * 1024;
const MINUTES_MS = 600_000;

const ranges: Readonly<Record<NumberKnob, Range>> = {
  nodes: whole(1, 7),
  faultsMs: whole(0, MINUTES_MS),
  heartbeatMs: whole(1, 10_000),
  electionTimeoutMs: whole(2, MINUTES_MS),
  requestTimeoutMs: whole(1, MINUTES_MS),
  latencyMs: any(0, 10_000),
  jitterMs: any(0, 10_000),
  lineBytesPerMs: any(1, MIB),
  diskMs: any(0, 10_000),
  turnMs: any(0, 10_000),
  segmentBytes: whole(4096, 64 * MIB),
  logRetainBytes: whole(0, 1024 * MIB),
  logWindowBytes: whole(0, 1024 * MIB),
  flushRows: whole(1, 1_000_000),
  flushAgeMs: whole(1, MINUTES_MS),
  maxInflightMessages: whole(1, 1024),
  clients: whole(1, 100),
  apiClients: whole(0, 100),
  thinkMs: any(0.1, MINUTES_MS),
  lifeEveryMs: whole(0, MINUTES_MS),
  idleMinutes: whole(0, 10),
  recipePrograms: whole(0, 20),
  rightsEveryMs: whole(0, MINUTES_MS),
  operatorActions: whole(0, 10_000),
  fillings: whole(0, 100),
  incidents: whole(0, 100),
  troubles: whole(0, 100),
  burstCallers: whole(0, 32),
  orderPrograms: whole(0, 32),
  distanceEvents: whole(0, 100),
  farMs: any(0, 10_000),
  gateOperations: whole(1, 10_000),
  queueWorkers: whole(0, 32),
  claimingPrograms: whole(0, 32),
  replacements: whole(0, 100),
  keyspaces: whole(0, 20),
  keys: whole(1, 10_000),
  mirrors: whole(0, 1),
  manyKeys: whole(0, 1),
  progressShare: any(0, 1),
  valueBytesMax: whole(0, MIB),
  faultEveryMs: any(1, MINUTES_MS),
  faultLastsMs: any(1, MINUTES_MS),
  compareEntries: whole(1, 1_000_000),
  compareMs: whole(1, MINUTES_MS),
  storeCheckMs: whole(0, MINUTES_MS),
  quietAfterTicks: whole(1, 1_000_000),
  splitProbability: any(0, 0.9),
  datagramLoss: any(0, 0.9),
  datagramDoubling: any(0, 0.9),
  membershipEveryMs: whole(0, MINUTES_MS),
  firstVoters: whole(1, 7),
  expectedNodes: whole(1, 7),
  deadNodeGraceMs: whole(1000, MINUTES_MS),
  zones: whole(0, 7),
  boundedReaders: any(0, 1),
  transactions: any(0, 1),
  clockDriftBound: any(0, 0.9),
  clockDriftMax: any(0, 0.9),
};

const choices: ReadonlyMap<string, readonly (string | number)[]> = new Map<string, readonly (string | number)[]>([
  ['linearizableReads', ['readIndex', 'lease']],
  ['founding', foundings],
  ['gossipPreset', gossipPresets],
  ['wantedVoters', wantedVotersDrawn],
  ['shortage', shortages],
  ['incident', incidentNames],
  ['trouble', troubleNames],
  ['load', loadNames],
  ['shards', [0, 1, 2, 4, 8, 16]],
  ['targetShards', [0, 2, 4, 8, 16]],
]);

/** The allowed values of a knob; lists are handled elsewhere. */
export function allowedOf(name: string): Allowed {
  const values = choices.get(name);
  if (values !== undefined) {
    const isFine = (value: unknown): boolean => values.some((one) => one === value);
    return { text: values.map((one) => JSON.stringify(one)).join(' or '), isFine };
  }
  const range = new Map<string, Range>(Object.entries(ranges)).get(name);
  if (range === undefined) return { text: 'a knob that is a number', isFine: () => false };
  const { min, max, isWhole } = range;
  return {
    text: `${isWhole ? 'an integer' : 'a number'} from ${min} to ${max}`,
    isFine: (value) =>
      typeof value === 'number' && value >= min && value <= max && (!isWhole || Number.isInteger(value)),
  };
}
