/**
 * A compaction deletes old MVCC versions, which a watch or a paged list on any node may still need. This file finds the
 * low watermark, or safe point, of a shard: it asks every node with a replica for the oldest revision that its readers
 * need, and takes the minimum. Each node first makes its watches report their position to their clients, so that a
 * client that loses its node can resume on another one. A node that does not answer blocks automatic compactions for up
 * to five minutes, because its clients may be moving.
 *
 * History piles up while a compaction is blocked. If a node is about to run out of room for that, or writes are
 * refused, the compaction waits only for readers that advance. Idle readers and silent nodes *give way*: they are
 * overridden, and their reads may fail with `COMPACTED`.
 *
 * For example, the leader wants to compact to revision 900, and a watch on node 2 still needs 700. So it may compact to
 * 700. If that watch is idle and node 3 reports that its disk is filling up, it may compact to 900.
 */
import type { Clock } from '../env/env.js';
import type { ClusterMember } from '../membership/cluster-service.js';
import {
  type CompactionAnswer,
  type CompactionQuestion,
  type Hold,
  type Blocker,
  type Lack,
  type Lacking,
  lowestOf,
  type Needs,
} from '../membership/history-holds.js';
import { ETCD_HISTORY_MS, HELD_MS_MAX, MOVING_MS } from './limits.js';
import type { AskNode } from './shared-calls.js';

export interface CompactionCallsDeps {
  readonly clock: Clock;
  readonly nodeId: number;
  /** Undefined for the default keyspace. */
  readonly shard?: number | undefined;
  readonly members: () => Promise<readonly Pick<ClusterMember, 'nodeId' | 'isConnected'>[]>;
  readonly ask: AskNode;
  /** For how long this node has had no connection to another one. */
  readonly unconnectedMs: (nodeId: number) => number;
  /** What the readers of this node need. */
  readonly needs: (question: CompactionQuestion, mayWait: boolean) => Promise<Needs>;
  /** What this node is about to run out of because compactions wait. */
  readonly lack: () => Lack | undefined;
  /** The node and the resource for which this one refuses writes as a leader, if deleted history could help. */
  readonly refusal: () => Lacking | undefined;
  readonly onGaveWay: (blocker: Blocker, lacking: Lacking) => void;
  readonly compactRevision: () => number;
}

export interface Compactable {
  readonly revision: number;
  /** A node lacks room, so the next question must not wait long. */
  readonly isUrgent: boolean;
}

type NodeHold = Hold & Blocker;

export class CompactionCalls {
  readonly #deps: CompactionCallsDeps;
  /** Nodes that did not answer last time, and since when. */
  readonly #silentSinceMs = new Map<number, number>();
  /** The last call of etcd's API on this node, and the last answer of another node that has such calls. */
  #etcdCallMs = Number.NEGATIVE_INFINITY;
  #etcdAnswerMs = Number.NEGATIVE_INFINITY;
  /** Whom the last automatic compaction had to wait for. */
  #waitsFor: Blocker | undefined;
  #lacksRoom = false;
  #wasUrgent = false;

  constructor(deps: CompactionCallsDeps) {
    this.#deps = deps;
  }

  noteEtcdCall(): void {
    this.#etcdCallMs = this.#deps.clock.nowMs();
  }

  /** On any node, as far as the answers to {@link compactable} have told. */
  get hasEtcdClients(): boolean {
    return this.#isRecent(Math.max(this.#etcdCallMs, this.#etcdAnswerMs));
  }

  /** Whether a node has last answered that it lacks room because compactions wait. */
  get lacksRoom(): boolean {
    return this.#lacksRoom;
  }

  /** To a node that wants to compact. */
  async answer(question: CompactionQuestion, mayWait = true): Promise<CompactionAnswer> {
    const needs = await this.#deps.needs(question, mayWait);
    return { ...needs, lack: this.#deps.lack(), hasEtcdClients: this.#isRecent(this.#etcdCallMs) || undefined };
  }

  /**
   * How far a compaction to `revision` may go now, at most `revision`.
   *
   * @param waitsForSilent a node that does not answer delays compaction for {@link HELD_MS_MAX}, because its readers
   * may be moving to another node. Manual compaction does not wait, as it may be needed just because a node is down.
   */
  async compactable(revision: number, waitsForSilent: boolean): Promise<Compactable> {
    const answers = await this.#askAll({ revision, shard: this.#deps.shard, waitsFor: this.#waitsFor });
    const holds: NodeHold[] = [];
    /** How far it may go if it waits for every reader. */
    let forAll = revision;
    let short: Lacking | undefined;
    for (const [nodeId, answer] of answers) {
      const silent = answer === undefined && waitsForSilent ? this.#holdOfSilent(nodeId) : [];
      forAll = Math.min(forAll, answer?.neededFrom ?? silent[0]?.from ?? revision);
      holds.push(...(answer?.holds ?? silent).map((hold) => ({ ...hold, nodeId })));
      if (answer?.lack !== undefined) short ??= { nodeId, lack: answer.lack };
    }
    this.#lacksRoom = short !== undefined;
    const lacking = short ?? this.#deps.refusal();
    const compactRevision = this.#deps.compactRevision();
    // Delete unneeded history first, because that may free enough. A manual compaction is not repeated, so it skips this step.
    const skipsIdle = lacking !== undefined && (forAll <= compactRevision || this.#wasUrgent || !waitsForSilent);
    this.#wasUrgent = lacking !== undefined;
    const active = skipsIdle ? lowestOf(holds.filter(({ isIdle }) => !isIdle)) : undefined;
    const allowed = skipsIdle ? Math.max(forAll, active?.from ?? revision) : forAll;
    if (skipsIdle && allowed > Math.max(forAll, compactRevision)) this.#giveWay(holds, allowed, lacking);
    const blocker = allowed < revision ? (active ?? lowestOf(holds)) : undefined;
    if (waitsForSilent) this.#waitsFor = blocker && { nodeId: blocker.nodeId, kind: blocker.kind };
    return { revision: allowed, isUrgent: lacking !== undefined };
  }

  /** By node, with this one. Undefined for one that does not answer. */
  async #askAll(question: CompactionQuestion): Promise<ReadonlyMap<number, CompactionAnswer | undefined>> {
    const { ask, clock, members, nodeId: own } = this.#deps;
    const others = (await members()).filter(({ nodeId }) => nodeId !== own);
    for (const nodeId of this.#silentSinceMs.keys()) {
      if (!others.some((other) => other.nodeId === nodeId)) this.#silentSinceMs.delete(nodeId);
    }
    const asked = others.map(async ({ nodeId, isConnected }) => {
      const answer = isConnected ? await ask(nodeId, question) : undefined;
      if (answer !== undefined) this.#silentSinceMs.delete(nodeId);
      if (answer?.hasEtcdClients === true) this.#etcdAnswerMs = clock.nowMs();
      return [nodeId, answer] as const;
    });
    const ownAnswer = this.answer(question).then((answer) => [own, answer] as const);
    return new Map(await Promise.all([ownAnswer, ...asked]));
  }

  #giveWay(holds: readonly NodeHold[], revision: number, lacking: Lacking): void {
    for (const { nodeId, kind, from } of holds) {
      if (from >= revision) continue;
      // Its readers cannot resume any more, so a further wait would only fill the room again.
      if (kind === 'node') this.#silentSinceMs.set(nodeId, Number.NEGATIVE_INFINITY);
      this.#deps.onGaveWay({ nodeId, kind }, lacking);
    }
  }

  #isRecent(atMs: number): boolean {
    return this.#deps.clock.nowMs() - atMs < ETCD_HISTORY_MS;
  }

  /** None after {@link HELD_MS_MAX}. */
  #holdOfSilent(nodeId: number): readonly Hold[] {
    const { clock, unconnectedMs } = this.#deps;
    const sinceMs = this.#silentSinceMs.getOrInsertComputed(nodeId, () => clock.nowMs());
    const silentMs = clock.nowMs() - sinceMs;
    const isIdle = Math.max(silentMs, unconnectedMs(nodeId)) >= MOVING_MS;
    return silentMs < HELD_MS_MAX ? [{ kind: 'node', from: 0, isIdle }] : [];
  }
}
