/**
 * The next step from a shard's present membership towards the one in the registry (docs/architecture.md, "Membership").
 * Pure.
 *
 * A step always keeps a quorum of live nodes, in the old membership and in the new one. A missing voter loses its vote
 * only when another node takes it, or when fewer voters are wanted.
 */
import type { ConfChangeSingle } from '@kvorum/core/raft/confchange/conf-change.js';
import { EMPTY_CONF_STATE } from '@kvorum/core/raft/snapshot.js';
import { voteCost } from '../placement/node-choice.js';
import { isMajority } from '../shard/configuration/membership.js';
import { candidates, chooseLeavers, chooseNewcomers } from './choose-nodes.js';
import { isLive, pinOf, type PlanView, stateOf, wantedState } from './plan-view.js';

/** The reason for a step; one per rule, in the order in which they are tried. */
export type StepReason =
  | 'leaveJoint'
  | 'dropLearner'
  | 'addLearner'
  | 'replaceVoter'
  | 'fewerVoters'
  | 'moreVoters'
  | 'pin'
  | 'prefer'
  | 'betterNode';

export interface MembershipStep {
  readonly reason: StepReason;
  /** The changes of the membership; none for leaving a joint configuration. */
  readonly changes: readonly ConfChangeSingle[];
  /** The joint configuration is left by a separate step, because leadership has to move while both halves exist. */
  readonly staysJoint?: boolean;
}

type Rule = (view: PlanView, wantedVoters: number) => MembershipStep | undefined;

const rules: readonly Rule[] = [
  dropLearner,
  addLearner,
  replaceVoter,
  fewerVoters,
  moreVoters,
  followPins,
  followSystemShard,
  takeBetterNode,
];

/** Undefined if everything is as wanted, or has to wait. */
export function planStep(view: PlanView): MembershipStep | undefined {
  const { confState, registry } = view;
  const { cluster } = registry;
  if (cluster === undefined) return undefined;
  if (confState.votersOutgoing.length > 0) {
    return confState.autoLeave ? undefined : { reason: 'leaveJoint', changes: [] };
  }
  for (const rule of rules) {
    const step = rule(view, cluster.wantedVoters);
    if (step !== undefined && isCarried(view, step)) return step;
  }
  return undefined;
}

/** The voters after all steps that are possible with these members. */
export function finalVoters(view: Omit<PlanView, 'confState' | 'held'>, present: readonly number[]): readonly number[] {
  const nodeIds = [...view.registry.nodes.keys()];
  let voters = present;
  // A node gets and loses its vote at most once.
  for (let steps = 0; steps < 2 * nodeIds.length; steps += 1) {
    const learners = nodeIds.filter((id) => !voters.includes(id));
    const step = planStep({ ...view, confState: { ...EMPTY_CONF_STATE, voters, learners }, held: learners });
    if (step === undefined) break;
    voters = votersAfter(voters, step);
  }
  return voters;
}

/** Removes a learner that is no longer wanted. */
function dropLearner(view: PlanView): MembershipStep | undefined {
  const { confState, held } = view;
  const nodeId = confState.learners.find((id) => wantedState(view, id) !== 'active' && !held.includes(id));
  return nodeId === undefined ? undefined : { reason: 'dropLearner', changes: [{ type: 'remove', nodeId }] };
}

/** Adds a node that is not a member yet. */
function addLearner({ confState, registry }: PlanView): MembershipStep | undefined {
  const members = [...confState.voters, ...confState.learners];
  const { nodes } = registry;
  const row = [...nodes.values()].find(({ nodeId, state }) => state === 'active' && !members.includes(nodeId));
  return row && { reason: 'addLearner', changes: [{ type: 'addLearner', nodeId: row.nodeId }] };
}

/** Replaces one voter that is lost, leaving or dead by a learner. */
function replaceVoter(view: PlanView): MembershipStep | undefined {
  const { voters } = view.confState;
  const missing = voters.filter((id) => wantedState(view, id) !== 'active' || stateOf(view, id) === 'dead');
  return exchange(view, 'replaceVoter', missing, candidates(view));
}

function fewerVoters(view: PlanView, wantedVoters: number): MembershipStep | undefined {
  const { voters } = view.confState;
  if (voters.length <= wantedVoters) return undefined;
  const free = voters.filter((id) => pinOf(view, id) !== 'voter' || stateOf(view, id) !== 'heard');
  const leavers = chooseLeavers(view, free, voters, voters.length % 2 === 0 ? 1 : 2);
  if (leavers === undefined) return undefined;
  const step = demotion(leavers);
  if (isCarried(view, step)) return step;
  // Demoting both chosen voters would lose the quorum if another voter is silent. So the silent voter is demoted with
  // the first one, and the second one follows later.
  const silent = free.filter((id) => !isLive(view, id));
  const [first] = leavers;
  const [other] = chooseLeavers(view, silent, voters, 1) ?? [];
  return first === undefined || other === undefined ? undefined : demotion([first, other]);
}

function demotion(leavers: readonly number[]): MembershipStep {
  return { reason: 'fewerVoters', changes: leavers.map((nodeId) => ({ type: 'addLearner', nodeId })) };
}

function moreVoters(view: PlanView, wantedVoters: number): MembershipStep | undefined {
  const { voters } = view.confState;
  if (voters.length >= wantedVoters) return undefined;
  const newcomers = chooseNewcomers(view, candidates(view), voters, voters.length % 2 === 0 ? 1 : 2);
  return newcomers && { reason: 'moreVoters', changes: newcomers.map((nodeId) => ({ type: 'addVoter', nodeId })) };
}

/**
 * Learners that are pinned as voters replace voters without a pin; voters pinned as learners are replaced by any
 * learner.
 */
function followPins(view: PlanView): MembershipStep | undefined {
  const { voters } = view.confState;
  const ready = candidates(view);
  const wanting = ready.filter((id) => pinOf(view, id) === 'voter');
  const free = voters.filter((id) => pinOf(view, id) !== 'voter');
  const unwilling = voters.filter((id) => pinOf(view, id) === 'learner');
  return exchange(view, 'pin', free, wanting) ?? exchange(view, 'pin', unwilling, ready);
}

/** A preferred learner replaces a voter that is not preferred. */
function followSystemShard(view: PlanView): MembershipStep | undefined {
  const { confState, preferred } = view;
  const others = confState.voters.filter((id) => !preferred.includes(id) && pinOf(view, id) !== 'voter');
  const wanting = candidates(view).filter((id) => preferred.includes(id));
  return exchange(view, 'prefer', others, wanting);
}

/**
 * A learner replaces an unpinned voter if that gives the vote better storage, or spreads the votes over more zones. Only
 * the system shard decides this, and the default shard follows. It is no repair, so it waits until all voters are live.
 */
function takeBetterNode(view: PlanView): MembershipStep | undefined {
  const { voters } = view.confState;
  if (!view.isSystemShard || !voters.every((id) => isLive(view, id))) return undefined;
  const { nodes } = view.registry;
  const ready = candidates(view);
  const hasBetter = (voter: number): boolean => {
    const staying = voters.filter((id) => id !== voter);
    const cost = voteCost(nodes, voter, staying);
    return ready.some((id) => voteCost(nodes, id, staying) < cost);
  };
  const leavers = voters.filter((id) => pinOf(view, id) !== 'voter' && hasBetter(id));
  return exchange(view, 'betterNode', leavers, ready);
}

/** One joint change, so that no voter is ever missing. The replaced voter stays as a learner for the time being. */
function exchange(
  view: PlanView,
  reason: StepReason,
  leavers: readonly number[],
  newcomers: readonly number[],
): MembershipStep | undefined {
  const { voters } = view.confState;
  const [leaver] = chooseLeavers(view, leavers, voters, 1) ?? [];
  if (leaver === undefined) return undefined;
  const staying = voters.filter((id) => id !== leaver);
  const [newcomer] = chooseNewcomers(view, newcomers, staying, 1) ?? [];
  if (newcomer === undefined) return undefined;
  const leaving: ConfChangeSingle = { type: 'addLearner', nodeId: leaver };
  const changes: readonly ConfChangeSingle[] = [{ type: 'addVoter', nodeId: newcomer }, leaving];
  // A single voter is the leader, and cannot transfer leadership first.
  return staying.length > 0 ? { reason, changes } : { reason, changes, staysJoint: true };
}

function isCarried(view: PlanView, step: MembershipStep): boolean {
  return keepsMajority(view.confState.voters, step, (id) => isLive(view, id));
}

/** Whether live nodes are a majority before and after a step: a joint change needs both. */
export function keepsMajority(voters: readonly number[], step: MembershipStep, live: (id: number) => boolean): boolean {
  return isMajority(voters, live) && isMajority(votersAfter(voters, step), live);
}

export function votersAfter(voters: readonly number[], { changes }: MembershipStep): readonly number[] {
  const after = new Set(voters);
  for (const { type, nodeId } of changes) {
    if (type === 'addVoter') after.add(nodeId);
    else after.delete(nodeId);
  }
  return [...after];
}
