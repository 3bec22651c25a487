/**
 * Configured nodes on simulated machines, any of which can be members: for tests of membership changes with complete
 * nodes. One seed and virtual time; the power can fail at any step.
 */
import assert from 'node:assert/strict';
import {
  type ConfChangeTransition,
  type ConfChangeType,
  LEAVE_JOINT,
} from '@kvorum/core/raft/confchange/conf-change.js';
import type { ConfChange } from '@kvorum/core/raft/confchange/conf-change.js';
import type { ConfState } from '@kvorum/core/raft/snapshot.js';
import { below } from '../../env/testing/seeded-random.js';
import type { FirstMembers } from '../../node/start-deps.js';
import type { Replica } from '../../shard/replica.js';
import { type ConfChangeResult, membersOf } from '../../shard/configuration/membership.js';
import { MemoryStoreDisk } from '../../storage/testing/memory-store-disk.js';
import { smallRewrite } from '../machines/machine.js';
import { PeerCluster } from '../machines/peer-cluster.js';
import { hostOf } from '../machines/world.js';

/** In milliseconds. */
export const DEAD_NODE_GRACE_MS = 2000;
/** The shard of the tests: the default keyspace. */
const SHARD = 1;
const CHANGE_MS_MAX = 3000;

export interface MemberClusterOptions {
  readonly seed?: number;
  /** Configured nodes. */
  readonly nodes: number;
  /** The members, until a test changes them. Default: all, and the cluster manages its own members. */
  readonly first?: FirstMembers;
}

export class MemberCluster extends PeerCluster {
  constructor({ seed = 1, nodes, first }: MemberClusterOptions) {
    super(nodes, { seed, step: { ms: 4, ticks: 40 }, waitMsMax: 30_000 });
    const deps = { firstMembers: first, rewrite: smallRewrite };
    const stores = () => new MemoryStoreDisk({ commit: () => this.ticks(20), flush: () => this.ticks(20) });
    const node = { deadNodeGraceMs: DEAD_NODE_GRACE_MS, requestTimeoutMs: 3000 };
    this.addPeers(node, () => ({ deps, stores, syncTicks: 120 }));
  }

  /** Starts all nodes; resolves when a leader serves. */
  async start(): Promise<void> {
    for (const machine of this.machines) if (machine.life === undefined) machine.start();
    await this.until(() => this.leader() !== undefined, 'a leader');
  }

  replica(id: number): Replica {
    const replica = this.loop(id).shard(SHARD);
    assert.ok(replica !== undefined);
    return replica;
  }

  /** The ConfState applied on the node. */
  confState(id: number): ConfState {
    return this.replica(id).raw.confState();
  }

  /** The leader, once it has committed in its term. */
  leader(): number | undefined {
    const leading = this.machines.flatMap((machine, at) => {
      const replica = machine.life?.node === undefined ? undefined : machine.life.shards?.shard(SHARD);
      return replica?.isLeader === true && replica.raw.basicStatus().hasCommittedInTerm
        ? [{ id: at + 1, term: replica.raw.term }]
        : [];
    });
    return leading.sort((a, b) => b.term - a.term)[0]?.id;
  }

  async leads(id: number): Promise<void> {
    await this.until(() => this.leader() !== undefined, 'a leader');
    if (this.leader() === id) return;
    const leader = this.leader() ?? 0;
    const result = await this.drive(this.loop(leader).requests(SHARD).transferLeader(id, CHANGE_MS_MAX));
    assert.equal(result.kind, 'transferred', JSON.stringify(result));
    await this.until(() => this.leader() === id, `node ${id} to lead`);
  }

  /** Blocks all traffic between the two until the network is healed. */
  cutLink(a: number, b: number): void {
    this.network.cut(hostOf(a), hostOf(b));
    this.network.cut(hostOf(b), hostOf(a));
  }

  /** Lets node `id` propose a change. */
  async ask(id: number, change: ConfChange): Promise<ConfChangeResult> {
    return this.drive(this.loop(id).requests(SHARD).changeMembership(change, CHANGE_MS_MAX));
  }

  /** Makes a change through the present leader, and repeats it after temporary refusals. */
  async change(change: ConfChange): Promise<ConfState> {
    for (let attempt = 0; attempt < 20; attempt += 1) {
      await this.until(() => this.leader() !== undefined, 'a leader');
      const result = await this.ask(this.leader() ?? 0, change);
      if (result.kind === 'applied') return result.confState;
      const isForNow = result.kind === 'refused' && ['handingOver', 'pending', 'notLeader'].includes(result.reason);
      assert.ok(isForNow, JSON.stringify(result));
      await this.steps(20);
    }
    throw new assert.AssertionError({ message: 'the change was refused again and again' });
  }

  async put(id: number, key: string, value: string): Promise<void> {
    await this.drive(this.node(id).put(key, value));
  }

  /** Writes through the leader until all its members have applied the same, outside a joint configuration. */
  async settle(): Promise<ConfState> {
    await this.until(() => this.isSettled(), 'all members to have applied the same');
    const confState = this.confState(this.leader() ?? 0);
    const hashes = membersOf(confState).map((id) => JSON.stringify(this.replica(id).machine?.chainHash));
    assert.equal(new Set(hashes).size, 1, 'state hashes differ');
    for (const id of membersOf(confState)) assert.deepEqual(this.confState(id), confState);
    return confState;
  }

  isSettled(): boolean {
    const leader = this.leader();
    if (leader === undefined) return false;
    const confState = this.confState(leader);
    const isLeaving = confState.votersOutgoing.length > 0 && confState.autoLeave;
    if (isLeaving || !confState.voters.includes(leader)) return false;
    const { lastIndex } = this.replica(leader).raw.basicStatus();
    return membersOf(confState).every(
      (id) => this.machine(id).life?.node !== undefined && this.replica(id).machine?.appliedIndex === lastIndex,
    );
  }

  /** The smallest possible steps: a millisecond at most, and a few microtasks. */
  async moments(count: number): Promise<void> {
    for (let moment = 0; moment < count; moment += 1) {
      this.clock.advance(below(this.random, 2));
      await this.ticks(12);
    }
  }

  override async step(): Promise<void> {
    await super.step();
    for (const { life, host } of this.machines) assert.equal(life?.failure, undefined, host);
  }

  protected override describe(): string {
    const lines = this.machines.map(({ host, life }) => {
      const replica = life?.shards?.shard(SHARD);
      return `${host} ${JSON.stringify(replica && { ...replica.raw.basicStatus(), ...replica.raw.confState() })}`;
    });
    return [...lines, super.describe()].join('\n');
  }
}

/** `+4` adds or promotes a voter, `~4` adds a learner or demotes, `-4` removes; several make one joint change. */
export function change(text: string, transition: ConfChangeTransition = 'auto'): ConfChange {
  const types: Readonly<Record<string, ConfChangeType>> = { '+': 'addVoter', '~': 'addLearner', '-': 'remove' };
  const changes = text.split(' ').map((one) => {
    const type = types[one.charAt(0)];
    assert.ok(type !== undefined);
    return { type, nodeId: Number(one.slice(1)) };
  });
  return { version: 2, transition, changes, context: new Uint8Array(0) };
}

export const leave = LEAVE_JOINT;
