/** Random membership changes for the leader of a shard. */
import type { Random } from '@kvorum/server/internal/env/env.js';
import {
  type ConfChange,
  type ConfChangeSingle,
  type ConfChangeTransition,
  type ConfChangeType,
  LEAVE_JOINT,
} from '@kvorum/core/raft/confchange/conf-change.js';
import type { ConfState } from '@kvorum/core/raft/snapshot.js';
import { chance, integerIn, pick, shuffled } from '../world/chance.js';

/** Every kind of change, as named in the totals. */
export const membershipKinds = [
  'add voter',
  'add learner',
  'promote learner',
  'demote voter',
  'remove voter',
  'remove learner',
  'replace voter',
  'enter joint',
  'leave joint',
  'remove leader',
  'transfer leader',
] as const;

export type MembershipKind = (typeof membershipKinds)[number];

/** A change, or the new leader for a transfer. */
export type Drawn =
  | { readonly kind: Exclude<MembershipKind, 'transfer leader'>; readonly change: ConfChange }
  | { readonly kind: 'transfer leader'; readonly to: number };

export interface DrawFrom {
  readonly random: Random;
  readonly confState: ConfState;
  readonly leader: number;
  /** Nodes that may be added. */
  readonly sound: readonly number[];
  /** Kinds that this run has already made. Others come first, so that each run makes most kinds. */
  readonly made: ReadonlySet<MembershipKind>;
  /** If a kind that is missing is impossible now, the change makes it possible. */
  readonly isHurried: boolean;
}

/** With fewer voters than this, voters are rarely removed. */
const VOTERS_LIKED_MIN = 3;

/** Undefined if the chosen kind is impossible now. */
export function drawChange(from: DrawFrom): Drawn | undefined {
  const { random, confState, leader, made } = from;
  if (chance(random, made.has('transfer leader') ? 0.15 : 0.3)) {
    const others = confState.voters.filter((id) => id !== leader);
    return others.length === 0 ? undefined : { kind: 'transfer leader', to: pick(random, others) };
  }
  if (confState.votersOutgoing.length > 0) return { kind: 'leave joint', change: LEAVE_JOINT };
  // With one voter, many kinds are impossible: the usual choice adds more.
  const wanted = from.isHurried && confState.voters.length > 1 ? membershipKinds.filter((kind) => !made.has(kind)) : [];
  const step = wanted.length === 0 ? undefined : stepTowards(pick(random, wanted), from);
  if (step !== undefined) return step;
  const isFew = confState.voters.length < VOTERS_LIKED_MIN && chance(random, 0.8);
  const kinds = isFew ? growing : all;
  const missing = kinds.filter((kind) => !made.has(kind));
  return draws[pick(random, missing.length > 0 && chance(random, 0.7) ? missing : kinds)](from);
}

/** A change of this kind, or one after which it is possible. */
function stepTowards(kind: MembershipKind, from: DrawFrom): Drawn | undefined {
  if (kind === 'transfer leader') return undefined;
  if (kind === 'leave joint') return enterJoint(from);
  const needsLearner = kind === 'promote learner' || kind === 'remove learner';
  return draws[kind](from) ?? (needsLearner ? demote(from) : (removeLearner(from) ?? removeVoter(from)));
}

type Draw = (from: DrawFrom) => Drawn | undefined;

const addVoter: Draw = (from) => single('add voter', 'addVoter', nonMembers(from));
const addLearner: Draw = (from) => single('add learner', 'addLearner', nonMembers(from));
const promote: Draw = (from) => {
  const learners = shuffled(from.random, from.confState.learners);
  return single('promote learner', 'addVoter', learners);
};
const demote: Draw = (from) => single('demote voter', 'addLearner', followers(from));
const removeVoter: Draw = (from) => single('remove voter', 'remove', followers(from));
const removeLearner: Draw = (from) => single('remove learner', 'remove', from.confState.learners);
const removeLeader: Draw = ({ random, leader }) =>
  single('remove leader', chance(random, 0.7) ? 'remove' : 'addLearner', [leader]);

const replace: Draw = (from) => {
  const { random, confState } = from;
  const [leaving] = shuffled(random, confState.voters);
  const [coming] = shuffled(random, [...confState.learners, ...nonMembers(from)]);
  if (leaving === undefined || coming === undefined) return undefined;
  const changes = [
    { type: chance(random, 0.7) ? ('remove' as const) : ('addLearner' as const), nodeId: leaving },
    { type: 'addVoter' as const, nodeId: coming },
  ];
  return { kind: 'replace voter', change: several(changes, chance(random, 0.7) ? 'auto' : 'implicit') };
};

const enterJoint: Draw = (from) => {
  const { random, confState, sound } = from;
  const ids = shuffled(random, [...new Set([...sound, ...confState.voters, ...confState.learners])]);
  const changes = ids.slice(0, integerIn(random, 1, 3)).map((nodeId): ConfChangeSingle => {
    const isMember = confState.voters.includes(nodeId) || confState.learners.includes(nodeId);
    if (!isMember) return { type: chance(random, 0.7) ? 'addVoter' : 'addLearner', nodeId };
    if (confState.learners.includes(nodeId)) return { type: 'addVoter', nodeId };
    return { type: chance(random, 0.5) ? 'remove' : 'addLearner', nodeId };
  });
  if (changes.length === 0) return undefined;
  return { kind: 'enter joint', change: several(changes, chance(random, 0.6) ? 'explicit' : 'implicit') };
};

const draws: Readonly<Record<Exclude<MembershipKind, 'transfer leader' | 'leave joint'>, Draw>> = {
  'add voter': addVoter,
  'add learner': addLearner,
  'promote learner': promote,
  'demote voter': demote,
  'remove voter': removeVoter,
  'remove learner': removeLearner,
  'remove leader': removeLeader,
  'replace voter': replace,
  'enter joint': enterJoint,
};

type DrawnKind = keyof typeof draws;

const growing: readonly DrawnKind[] = [
  ...(['add voter', 'add voter', 'add learner', 'promote learner', 'promote learner'] as const),
  ...(['replace voter', 'enter joint'] as const),
];

const all: readonly DrawnKind[] = [
  ...(['add voter', 'add voter', 'add learner', 'add learner', 'promote learner', 'promote learner'] as const),
  ...(['demote voter', 'remove voter', 'remove voter', 'remove leader'] as const),
  // Often there is no learner.
  ...(['remove learner', 'remove learner', 'remove learner'] as const),
  ...(['replace voter', 'replace voter', 'enter joint', 'enter joint'] as const),
];

function nonMembers({ random, confState, sound }: DrawFrom): number[] {
  const members = [...confState.voters, ...confState.votersOutgoing, ...confState.learners];
  return shuffled(random, sound).filter((id) => !members.includes(id));
}

function followers({ random, confState, leader }: DrawFrom): number[] {
  return shuffled(random, confState.voters).filter((id) => id !== leader);
}

function single(kind: Exclude<MembershipKind, 'transfer leader'>, type: ConfChangeType, ids: readonly number[]) {
  const [nodeId] = ids;
  return nodeId === undefined ? undefined : { kind, change: several([{ type, nodeId }], 'auto') };
}

function several(changes: readonly ConfChangeSingle[], transition: ConfChangeTransition): ConfChange {
  return { version: 2, transition, changes, context: new Uint8Array(0) };
}
