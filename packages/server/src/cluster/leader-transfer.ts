/**
 * Transfers leadership of all shards to one node. The leader of each shard is asked, on this node or another; if it
 * changes, the new one is asked in the next round.
 */
import { type ErrorCode, KvorumError } from '@kvorum/protocol';
import { oddUpTo } from '../options/voters.js';
import { type TransferAnswer, transferCall } from '../membership/calls/call-table.js';
import type { ClusterView } from '../membership/cluster-service.js';
import type { ClusterParts } from './cluster-parts.js';
import { viewOf } from './cluster-view.js';
import { noSuchNode, refusedChange } from './member-errors.js';
import { waitUntil } from '../env/wait-until.js';
import { nearest } from '../placement/distances.js';
import { isFull } from '../placement/node-choice.js';

/** Time limit of one attempt, in milliseconds: longer than an election. */
const ATTEMPT_MS = 2_000;
/** How long a transfer waits for nodes that have just joined to connect to this one, in milliseconds. */
const CONNECT_MS = 2_000;

export class LeaderTransfer {
  readonly #parts: ClusterParts;

  constructor(parts: ClusterParts) {
    this.#parts = parts;
  }

  /** Resolves when `to` leads all shards, as far as this node knows. */
  async handTo(to: number, timeoutMs: number): Promise<void> {
    const { clock, registry } = this.#parts;
    const untilMs = clock.nowMs() + timeoutMs;
    // The local registry may lack the nodes that have just joined.
    if (!this.#isVoter(to)) await registry.read(true);
    const connectedByMs = clock.nowMs() + CONNECT_MS;
    const { members } = this.#view();
    if (!members.some(({ nodeId }) => nodeId === to)) throw noSuchNode(to, members);
    if (!(await waitUntil(clock, untilMs, () => !this.#mayBecomeVoter(to, connectedByMs)))) {
      const message = `node ${to} cannot lead yet, because the cluster is still adding its voters: try again in a moment. To see what is missing: kvorum health`;
      throw new KvorumError('UNAVAILABLE', message, { mayHaveHappened: false });
    }
    if (!this.#isVoter(to)) throw notVoter(to);
    if (
      isFull(members.find(({ nodeId }) => nodeId === to)) &&
      members.some((one) => one.membership === 'voter' && !isFull(one))
    )
      throw refusedChange(
        `node ${to} cannot lead, because its disk or memory is almost full; free some space, or choose another node`,
      );
    let advice = 'check with kvorum health whether it has caught up';
    while (!this.#isLed(to)) {
      if (clock.nowMs() >= untilMs) {
        const message = `node ${to} did not become the leader within ${timeoutMs} ms; ${advice}`;
        throw new KvorumError('TIMEOUT', message, { mayHaveHappened: true });
      }
      for (const leader of this.#otherLeaders(to)) advice = (await this.#ask(leader, to)) ?? advice;
      const roundMs = Math.min(untilMs, clock.nowMs() + ATTEMPT_MS);
      await waitUntil(clock, roundMs, () => this.#isLed(to));
    }
    // A leader that is asked to transfer to itself keeps its shards for this term, even if it is far from the others.
    const failure = await this.#ask(to, to);
    const { voters } = this.#parts.shards.membership(this.#parts.shards.defaultShard).confState;
    if (failure === undefined || nearest(registry.local().nodes, voters).includes(to)) return;
    const message = `node ${to} leads, but will hand over to a nearer node, because ${failure}; try again`;
    throw new KvorumError('UNAVAILABLE', message, { mayHaveHappened: true });
  }

  /** Answers another node's {@link transferCall}: transfers the leadership that this node has. */
  async answer(to: number): Promise<TransferAnswer> {
    try {
      await this.#handOver(to);
      return {};
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      return { code: error.code, message: error.message };
    }
  }

  /** Returns the error if a leader cannot be reached; the next round may succeed. */
  async #ask(leader: number, to: number): Promise<string | undefined> {
    const { self, peers } = this.#parts;
    if (leader === self.nodeId) {
      await this.#handOver(to);
      return undefined;
    }
    let answer: TransferAnswer;
    try {
      answer = await peers.call(leader, transferCall, { to }, ATTEMPT_MS);
    } catch (error) {
      return `the request to the current leader, node ${leader}, failed: ${error instanceof Error ? error.message : String(error)}`;
    }
    const { code, message } = answer;
    if (code === undefined) return undefined;
    const known: ErrorCode = code === 'MEMBERSHIP_REFUSED' ? code : 'UNAVAILABLE';
    throw new KvorumError(known, String(message), { mayHaveHappened: false });
  }

  async #handOver(to: number): Promise<void> {
    const { shards, self } = this.#parts;
    for (const shard of this.#all()) {
      if (shards.membership(shard).leader !== self.nodeId) continue;
      const result = await shards.transferLeader(shard, to, ATTEMPT_MS);
      // Temporary failures are not thrown, because the next round tries again.
      if (result.kind === 'refused' && result.reason === 'notVoter') throw notVoter(to);
    }
  }

  #view(): ClusterView {
    return viewOf(this.#parts, this.#parts.registry.local());
  }

  #isVoter(id: number): boolean {
    return this.#view().members.find(({ nodeId }) => nodeId === id)?.membership === 'voter';
  }

  /** Whether a shard has fewer voters than it is going to have, as just after a start, and `to` could be one of them. */
  #mayBecomeVoter(to: number, connectedByMs: number): boolean {
    const { clock, registry } = this.#parts;
    const { members, wantedVoters } = this.#view();
    const able = members
      .filter(({ isConnected, gossip }) => isConnected || gossip === 'alive' || clock.nowMs() < connectedByMs)
      .filter(({ state, pin }) => state === 'active' && pin !== 'learner');
    const expected = Math.max(able.length, registry.local().cluster?.minimumVoters ?? 1);
    const count = oddUpTo(Math.min(wantedVoters, expected));
    return (
      able.some(({ nodeId }) => nodeId === to) &&
      this.#all().some((shard) => {
        const { voters } = this.#parts.shards.membership(shard).confState;
        return !voters.includes(to) && voters.length < count;
      })
    );
  }

  #all(): readonly number[] {
    const { systemShard, defaultShard } = this.#parts.shards;
    return [systemShard, defaultShard];
  }

  #isLed(to: number): boolean {
    return this.#all().every((shard) => this.#parts.shards.membership(shard).leader === to);
  }

  #otherLeaders(to: number): readonly number[] {
    const leaders = this.#all().flatMap((shard) => this.#parts.shards.membership(shard).leader ?? []);
    return [...new Set(leaders)].filter((leader) => leader !== to);
  }
}

function notVoter(to: number): KvorumError {
  return refusedChange(`node ${to} is not a voter, so it cannot lead; to make it a voter: kvorum promote ${to}`);
}
