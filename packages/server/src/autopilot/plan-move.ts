/**
 * The next step from a placed shard's present members towards the nodes that its row wants (docs/architecture.md,
 * "Moving a replica"). Pure.
 *
 * Live nodes are a majority before and after every step. A voter loses its vote only when another node takes it, when
 * fewer replicas are wanted, or when it is corrupt.
 */
import type { ConfChangeSingle } from '@kvorum/core/raft/confchange/conf-change.js';
import type { ConfState } from '@kvorum/core/raft/snapshot.js';
import { isJoint, memberKind } from '../shard/configuration/membership.js';
import { haveSameNodes, type ShardRow } from '../registry/placement.js';
import type { MemberViews } from './member-views.js';
import { keepsMajority, type MembershipStep, type StepReason } from './plan-step.js';

/** A shard as its leader knows it, while no change is pending. */
export interface MoveView {
  readonly row: Pick<ShardRow, 'wanted' | 'corrupt'>;
  readonly leader: number;
  readonly confState: ConfState;
  readonly members: MemberViews;
  /** The voters have not changed for an election timeout, so the requests on a former voter have ended. */
  readonly isDrained: boolean;
}

/** Undefined if the members are as wanted, or the move has to wait. */
export function planMove(view: MoveView): MembershipStep | undefined {
  const { confState } = view;
  if (isJoint(confState)) return confState.autoLeave ? undefined : { reason: 'leaveJoint', changes: [] };
  return possibleSteps(view).find((step) => keepsMajority(confState.voters, step, (id) => isLive(view, id)));
}

/** The row with what the leader knows about the members; undefined if it says so already. */
export function reportMembers(row: ShardRow, confState: ConfState): ShardRow | undefined {
  if (isJoint(confState)) return undefined;
  const { voters } = confState;
  const holders = row.holders.filter((id) => row.wanted.includes(id) || memberKind(confState, id) !== 'none');
  return haveSameNodes(row.voters, voters) && haveSameNodes(row.holders, holders)
    ? undefined
    : { ...row, voters, holders };
}

/** Whether there is neither a step nor a report to make. Cheap, because every idle shard is checked all the time. */
export function isSettled({ wanted, holders, voters, corrupt }: ShardRow, confState: ConfState): boolean {
  if (isJoint(confState) || confState.learners.length > 0 || corrupt.length > 0) return false;
  return haveSameNodes(wanted, confState.voters) && haveSameNodes(wanted, voters) && haveSameNodes(wanted, holders);
}

/** The most urgent first. */
function possibleSteps(view: MoveView): readonly MembershipStep[] {
  const { voters, learners } = view.confState;
  const { corrupt } = view.row;
  const count = view.row.wanted.length;
  const wanted = view.row.wanted.filter((id) => !corrupt.includes(id));
  const missing = wanted.find((id) => !voters.includes(id) && !learners.includes(id));
  const newcomer = wanted.find((id) => learners.includes(id) && view.members.get(id)?.isCaughtUp === true);
  const unwanted = learners.find((id) => !wanted.includes(id) && (view.isDrained || !isLive(view, id)));
  // The leader goes last, because it has to transfer leadership first.
  const rank = (id: number): number => (corrupt.includes(id) ? 0 : !isLive(view, id) ? 1 : id === view.leader ? 3 : 2);
  const [leaver] = voters.filter((id) => !wanted.includes(id)).sort((a, b) => rank(a) - rank(b));
  const steps: MembershipStep[] = [];
  if (missing !== undefined) steps.push(single('addLearner', 'addLearner', missing));
  if (newcomer !== undefined) {
    const growsFirst = leaver === undefined || (voters.length < count && isLive(view, leaver));
    steps.push(growsFirst ? single('moreVoters', 'addVoter', newcomer) : exchange(voters, leaver, newcomer));
  }
  if (leaver !== undefined && (voters.length > count || corrupt.includes(leaver)))
    steps.push(single('fewerVoters', 'addLearner', leaver));
  if (unwanted !== undefined) steps.push(single('dropLearner', 'remove', unwanted));
  return steps;
}

function single(reason: StepReason, type: ConfChangeSingle['type'], nodeId: number): MembershipStep {
  return { reason, changes: [{ type, nodeId }] };
}

function exchange(voters: readonly number[], leaver: number, newcomer: number): MembershipStep {
  const changes: readonly ConfChangeSingle[] = [
    { type: 'addVoter', nodeId: newcomer },
    { type: 'addLearner', nodeId: leaver },
  ];
  // A single voter is the leader, and cannot transfer leadership first.
  return { reason: 'replaceVoter', changes, staysJoint: voters.length === 1 };
}

function isLive({ row, members }: MoveView, nodeId: number): boolean {
  return !row.corrupt.includes(nodeId) && members.get(nodeId)?.isLive === true;
}
