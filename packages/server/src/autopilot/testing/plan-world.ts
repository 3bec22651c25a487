/**
 * A shard's membership under random events, changed only by planned steps: for property tests of the plan, and for the
 * simulator. Its checks are independent of the plan's code.
 */
import type { ConfState } from '@kvorum/core/raft/snapshot.js';
import { type MembershipStep, planStep } from '../plan-step.js';
import type { PlanView } from '../plan-view.js';
import { EMPTY_REGISTRY, type NodeRow } from '../../registry/registry.js';

/** Numbers choose among the existing nodes, or wanted voters. */
export interface PlanEvent {
  readonly kind: (typeof planEvents)[number];
  readonly number: number;
}

/** Repeated according to their frequency. */
export const planEvents = [
  ...repeat('step', 12),
  ...repeat('catchUp', 4),
  ...repeat('join', 2),
  ...repeat('die', 2),
  ...repeat('recover', 3),
  ...repeat('graceEnds', 1),
  ...repeat('fallBehind', 1),
  ...repeat('leave', 1),
  ...repeat('lose', 1),
  ...repeat('want', 1),
  ...repeat('prefer', 1),
  ...repeat('pin', 1),
  ...repeat('unpin', 1),
  ...repeat('fillOrFree', 1),
];

/** An invariant that a step broke. */
export interface BrokenPlan {
  readonly checker: string;
  readonly message: string;
}

interface Node {
  row: NodeRow;
  state: 'heard' | 'silent' | 'dead';
  isCaughtUp: boolean;
}

const zones = ['a', 'b', 'c', ''];
const NODES_MAX = 12;

export class PlanWorld {
  readonly nodes = new Map<number, Node>();
  wantedVoters = 3;
  voters: readonly number[] = [1];
  learners: readonly number[] = [];
  preferred: readonly number[] = [];
  broken: BrokenPlan | undefined;
  #lastId = 0;

  /** @param nodes that are connected from the start */
  constructor(nodes = 1) {
    for (let node = 0; node < nodes; node += 1) this.#join(node);
    this.settle();
  }

  apply({ kind, number }: PlanEvent): void {
    if (kind === 'step') this.step(number);
    if (kind === 'join' && this.nodes.size < NODES_MAX) this.#join(number);
    if (kind === 'catchUp') this.#catchUp();
    if (kind === 'prefer') this.preferred = [...this.nodes.keys()].filter((id) => (number >> (id % 16)) % 2 === 1);
    if (kind === 'want') this.wantedVoters = [1, 3, 5, 7][number % 4] ?? 3;
    if (kind === 'graceEnds') {
      for (const node of this.nodes.values()) if (node.state === 'silent') node.state = 'dead';
    }
    const ids = [...this.nodes.keys()];
    const node = this.nodes.get(ids[number % ids.length] ?? 0);
    if (node !== undefined) befall(node, kind, number);
  }

  /** The shard's leader takes a step, if there are both. */
  step(number = 0): MembershipStep | undefined {
    const view = this.view(number);
    const step = view && planStep(view);
    if (step === undefined) return undefined;
    const before = this.voters;
    const voters = new Set(before);
    const learners = new Set(this.learners);
    for (const { type, nodeId } of step.changes) {
      voters.delete(nodeId);
      learners.delete(nodeId);
      if (type === 'addVoter') voters.add(nodeId);
      if (type === 'addLearner') learners.add(nodeId);
    }
    this.voters = [...voters].sort((a, b) => a - b);
    this.learners = [...learners].sort((a, b) => a - b);
    this.broken ??= this.#check(step, before);
    this.#retire();
    return step;
  }

  /** All live nodes catch up, and steps are taken until there are none; false if they never end. */
  settle(): boolean {
    for (let steps = 0; steps < 100; steps += 1) {
      this.#catchUp();
      this.#retire();
      if (this.step(steps) === undefined) return true;
    }
    return false;
  }

  /** Undefined without a quorum. */
  view(number = 0): PlanView | undefined {
    const heard = this.voters.filter((id) => this.#isHeard(id));
    const leader = heard[number % heard.length];
    if (leader === undefined || heard.length * 2 <= this.voters.length) return undefined;
    const confState: ConfState = {
      voters: this.voters,
      learners: this.learners,
      votersOutgoing: [],
      learnersNext: [],
      autoLeave: false,
    };
    const cluster = {
      format: 1,
      name: 'kvorum',
      wantedVoters: this.wantedVoters,
      firstVoters: [1],
      minimumVoters: 0,
    } as const;
    const nodes = new Map([...this.nodes].map(([id, { row }]) => [id, row]));
    const added = [...this.nodes].filter(([id]) => [...this.voters, ...this.learners].includes(id));
    const members = new Map(added.map(([id, node]) => [id, { ...node, isLive: node.state === 'heard' }]));
    return {
      isSystemShard: this.preferred.length === 0,
      leader,
      confState,
      registry: { ...EMPTY_REGISTRY, cluster, nodes },
      members,
      preferred: this.preferred,
      held: [],
    };
  }

  describe(): string {
    const nodes = [...this.nodes].map(([id, { row, state, isCaughtUp }]) => {
      return `${id}:${row.state}/${state}${isCaughtUp ? '' : '/behind'}${row.pin === undefined ? '' : `/${row.pin}`}`;
    });
    return `voters ${this.voters.join()} learners ${this.learners.join()} of ${nodes.join(' ')}, wanted ${this.wantedVoters}`;
  }

  #check({ reason, changes }: MembershipStep, before: readonly number[]): BrokenPlan | undefined {
    const description = `${reason} ${changes.map(({ type, nodeId }) => `${type} ${nodeId}`).join(', ')}: ${this.describe()}`;
    const broken = (checker: string): BrokenPlan => ({
      checker,
      message: `${description}, voters before ${before.join()}`,
    });
    const after = this.voters;
    for (const half of [before, after]) {
      if (half.filter((id) => this.#isHeard(id)).length * 2 <= half.length) return broken('live quorum');
    }
    if (after.length < before.length && before.length <= this.wantedVoters) return broken('seats are kept');
    if (after.length < before.length && after.length < this.wantedVoters) return broken('seats are kept');
    const newcomers = after.filter((id) => !before.includes(id));
    if (!newcomers.every((id) => this.nodes.get(id)?.isCaughtUp === true)) return broken('new voters have caught up');
    if (after.length !== before.length && after.length % 2 === 0) return broken('odd voters');
    return undefined;
  }

  #isHeard(id: number): boolean {
    return this.nodes.get(id)?.state === 'heard';
  }

  #catchUp(): void {
    for (const node of this.nodes.values()) node.isCaughtUp = node.state === 'heard';
  }

  /** A node that is not wanted and in no shard loses its row. */
  #retire(): void {
    for (const [id, { row }] of this.nodes) {
      if (row.state !== 'active' && !this.voters.includes(id) && !this.learners.includes(id)) this.nodes.delete(id);
    }
  }

  #join(number: number): void {
    this.#lastId += 1;
    const row: NodeRow = {
      nodeId: this.#lastId,
      incarnation: this.#lastId.toString(16).padStart(16, '0'),
      peerAddress: 'a:1',
      clientAddress: '',
      zone: zones[number % zones.length] ?? '',
      version: '',
      state: 'active',
    };
    this.nodes.set(row.nodeId, { row, state: 'heard', isCaughtUp: false });
  }
}

/** Applies an event to one node. */
function befall(node: Node, kind: PlanEvent['kind'], number: number): void {
  if (kind === 'die' && node.state === 'heard') node.state = 'silent';
  if (kind === 'recover' && node.row.state !== 'lost') node.state = 'heard';
  if (kind === 'lose') Object.assign(node, { row: { ...node.row, state: 'lost' }, state: 'dead' });
  if (kind === 'die' || kind === 'lose' || kind === 'fallBehind') node.isCaughtUp = false;
  if (kind === 'leave' && node.row.state === 'active') node.row = { ...node.row, state: 'leaving' };
  if (kind === 'pin') node.row = { ...node.row, pin: number % 2 === 0 ? 'voter' : 'learner' };
  if (kind === 'fillOrFree') node.row = { ...node.row, isShortOfSpace: node.row.isShortOfSpace !== true || undefined };
  if (kind === 'unpin') node.row = { ...node.row, pin: undefined };
}

function repeat<T extends string>(kind: T, times: number): readonly T[] {
  return Array.from({ length: times }, () => kind);
}
