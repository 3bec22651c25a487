/**
 * Before a compaction, every node with a replica is asked for the highest revision that may be compacted. Each node makes its watches
 * report their position to their readers, and returns the first revision that a reader still needs. So a reader that
 * loses its node can resume on another one.
 */
import type { Clock } from '../env/env.js';
import { PeerCallError } from '../transport/calls/peer-call-error.js';
import { compactionCall } from '../membership/calls/call-table.js';
import { type AnswerCall, answerCall } from '../membership/calls/peer-calls.js';
import type { ClusterMember } from '../membership/cluster-service.js';
import type { PeersPart } from '../cluster/cluster-parts.js';
import { ETCD_HISTORY_MS, HELD_MS_MAX } from './limits.js';

export interface CompactionCallsDeps {
  readonly clock: Clock;
  readonly nodeId: number;
  /** Undefined for the default keyspace. */
  readonly shard?: number | undefined;
  readonly members: () => Promise<readonly Pick<ClusterMember, 'nodeId' | 'isConnected'>[]>;
  readonly call: PeersPart['call'];
  /** How far a compaction to `revision` may go for the readers of this node. */
  readonly neededFrom: (revision: number) => Promise<number>;
}

/** Time limit of one node's answer, in milliseconds. */
const ANSWER_MS_MAX = 2_000;

/** Answers the calls of other nodes. `find` returns undefined for a shard without a replica here, which has no readers. */
export function answerCompaction(
  find: (shard: number | undefined) => Pick<CompactionCalls, 'answer'> | undefined,
): [string, AnswerCall] {
  return answerCall(
    compactionCall,
    async ({ revision, shard }) => (await find(shard)?.answer(revision)) ?? { neededFrom: revision },
  );
}

export class CompactionCalls {
  readonly #deps: CompactionCallsDeps;
  /** Nodes that did not answer last time, and since when. */
  readonly #silentSinceMs = new Map<number, number>();
  /** The last call of etcd's API on this node, and the last answer of another node that has such calls. */
  #etcdCallMs = Number.NEGATIVE_INFINITY;
  #etcdAnswerMs = Number.NEGATIVE_INFINITY;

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

  /** To a node that wants to compact to `revision`. */
  async answer(revision: number): Promise<{ readonly neededFrom: number; readonly hasEtcdClients?: true }> {
    const neededFrom = await this.#deps.neededFrom(revision);
    return this.#isRecent(this.#etcdCallMs) ? { neededFrom, hasEtcdClients: true } : { neededFrom };
  }

  /**
   * How far a compaction to `revision` may go now, at most `revision`.
   *
   * @param waitsForSilent a node that does not answer delays compaction for {@link HELD_MS_MAX}, because its readers
   * may be moving to another node. Manual compaction does not wait, as it may be needed just because a node is down.
   */
  async compactable(revision: number, waitsForSilent: boolean): Promise<number> {
    const others = (await this.#deps.members()).filter(({ nodeId }) => nodeId !== this.#deps.nodeId);
    for (const nodeId of this.#silentSinceMs.keys()) {
      if (!others.some((other) => other.nodeId === nodeId)) this.#silentSinceMs.delete(nodeId);
    }
    const asked = others.map(async ({ nodeId, isConnected }) => {
      const neededFrom = isConnected ? await this.#ask(nodeId, revision) : undefined;
      if (neededFrom === undefined) return waitsForSilent && this.#isNewlySilent(nodeId) ? 0 : revision;
      this.#silentSinceMs.delete(nodeId);
      return neededFrom;
    });
    return Math.min(await this.#deps.neededFrom(revision), ...(await Promise.all(asked)));
  }

  /** Undefined if there is no answer. */
  async #ask(nodeId: number, revision: number): Promise<number | undefined> {
    const { call, shard } = this.#deps;
    try {
      const { neededFrom, hasEtcdClients } = await call(nodeId, compactionCall, { revision, shard }, ANSWER_MS_MAX);
      if (hasEtcdClients === true) this.#etcdAnswerMs = this.#deps.clock.nowMs();
      return neededFrom;
    } catch (error) {
      if (!(error instanceof PeerCallError)) throw error;
      // The node runs an older version, so its readers are ignored.
      return error.code === 'UNKNOWN_CALL' ? revision : undefined;
    }
  }

  #isRecent(atMs: number): boolean {
    return this.#deps.clock.nowMs() - atMs < ETCD_HISTORY_MS;
  }

  #isNewlySilent(nodeId: number): boolean {
    const nowMs = this.#deps.clock.nowMs();
    const sinceMs = this.#silentSinceMs.get(nodeId) ?? nowMs;
    this.#silentSinceMs.set(nodeId, sinceMs);
    return nowMs - sinceMs < HELD_MS_MAX;
  }
}
