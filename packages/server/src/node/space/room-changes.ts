/**
 * Leaders poll other nodes for their free space, with exponential backoff while the answers stay the same
 * (`cluster/health/voter-space.ts`, `compaction/history-keeper.ts`). A disk could fill up between two polls. So this
 * file adds push notifications: a node whose state changes calls its leaders, which reset their backoff and poll again.
 * A leader also resets it for what it sees itself: a node that comes or goes, whose disk hangs, or that the registry
 * shows as full.
 *
 * For example, a dead node blocks a compaction, and the leader polls the remaining follower every 32 seconds. The
 * history that piles up there takes half of the room that was left. The follower notifies the leader, which polls it at
 * once, and then compacts without waiting for the dead node.
 *
 * A node that always has room calls nobody. If all tries to notify fail, the leader learns of the change at its next
 * poll.
 */
import type { PeersPart } from '../../cluster/cluster-parts.js';
import { roomCall } from '../../membership/calls/call-table.js';
import { type AnswerCall, answerCall } from '../../membership/calls/peer-calls.js';
import { PeerCallError } from '../../transport/calls/peer-call-error.js';

const ANSWER_MS_MAX = 2_000;
/** The pauses after calls that fail. By their end, the leader has asked anyway. */
const RETRY_MS = [250, 1_000, 4_000, 16_000];
/** The state of a node that has nothing to tell. */
const USUAL = '';

export interface RoomChangesDeps {
  readonly nodeId: number;
  readonly call: PeersPart['call'];
  /** The nodes that lead the shards of this one. */
  readonly leaders: () => Iterable<number>;
  /** That node has changed. */
  readonly onChange: (nodeId: number) => void;
  readonly fail: (error: unknown) => void;
}

/** One per node. */
export class RoomChanges {
  readonly #deps: RoomChangesDeps;
  /** What each node was last told, unless that is the usual state. */
  readonly #told = new Map<number, string>();
  /** The nodes that have yet to hear of a change. */
  readonly #due = new Map<number, { readonly atMs: number; readonly failures: number }>();
  readonly #calling = new Set<number>();
  /** The nodes that have called since the last tick. */
  readonly #callers = new Set<number>();
  #states: ReadonlyMap<number, string> = new Map();

  constructor(deps: RoomChangesDeps) {
    this.#deps = deps;
  }

  /** @param states what this node knows of each node and of itself, in any words; empty for the usual state */
  tick(states: ReadonlyMap<number, string>, nowMs: number): void {
    const { nodeId: own, onChange, fail } = this.#deps;
    for (const [nodeId, state] of states)
      if (this.#callers.has(nodeId) || state !== (this.#states.get(nodeId) ?? USUAL)) onChange(nodeId);
    this.#callers.clear();
    this.#states = states;
    this.#noteDue(states.get(own) ?? USUAL, nowMs);
    for (const [nodeId, { atMs, failures }] of this.#due)
      if (nowMs >= atMs && !this.#calling.has(nodeId)) this.#tell(nodeId, failures, nowMs).catch(fail);
  }

  call(): [string, AnswerCall] {
    return answerCall(roomCall, ({ nodeId }) => {
      if (this.#states.has(nodeId)) this.#callers.add(nodeId);
      return {};
    });
  }

  #noteDue(state: string, nowMs: number): void {
    const { leaders, nodeId: own } = this.#deps;
    if (state === USUAL && this.#told.size === 0) return;
    for (const nodeId of new Set([...leaders(), ...this.#told.keys()])) {
      if (nodeId === own || (this.#told.get(nodeId) ?? USUAL) === state) continue;
      if (state === USUAL) this.#told.delete(nodeId);
      else this.#told.set(nodeId, state);
      this.#due.set(nodeId, { atMs: nowMs, failures: 0 });
    }
  }

  async #tell(nodeId: number, failures: number, nowMs: number): Promise<void> {
    const { call, nodeId: own } = this.#deps;
    this.#due.delete(nodeId);
    this.#calling.add(nodeId);
    try {
      await call(nodeId, roomCall, { nodeId: own }, ANSWER_MS_MAX);
    } catch (error) {
      if (!(error instanceof PeerCallError)) throw error;
      const pauseMs = RETRY_MS[failures];
      if (pauseMs !== undefined && !this.#due.has(nodeId))
        this.#due.set(nodeId, { atMs: nowMs + pauseMs, failures: failures + 1 });
    } finally {
      this.#calling.delete(nodeId);
    }
  }
}
