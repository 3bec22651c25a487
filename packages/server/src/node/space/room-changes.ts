/**
 * Tells leaders when the room of this node changes. They ask less and less often while the answers stay the same
 * (`cluster/health/voter-space.ts`, `compaction/history-keeper.ts`), and this ends their pauses. So does what a leader
 * sees itself: a node that comes or goes, whose disk hangs, or that the registry shows as full.
 *
 * For example, a leader waits for a dead node before it compacts, and asks the follower every 32 seconds. The history
 * that piles up there takes half of the room that was left. The follower calls, the leader asks, and the dead node
 * gives way.
 *
 * A node that has room calls nobody. If a call is lost, the leader learns of the change with its next question.
 */
import type { PeersPart } from '../../cluster/cluster-parts.js';
import { roomCall } from '../../membership/calls/call-table.js';
import { type AnswerCall, answerCall } from '../../membership/calls/peer-calls.js';
import { PeerCallError } from '../../transport/calls/peer-call-error.js';

const ANSWER_MS_MAX = 2_000;
/** How often one change is told, if the calls fail. */
const TRIES_MAX = 3;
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
  readonly #calling = new Set<number>();
  /** The nodes that have called since the last tick. */
  readonly #callers = new Set<number>();
  #states: ReadonlyMap<number, string> = new Map();

  constructor(deps: RoomChangesDeps) {
    this.#deps = deps;
  }

  /** @param states what this node knows of each node and of itself, in any words; empty for the usual state */
  tick(states: ReadonlyMap<number, string>): void {
    const { leaders, nodeId: own, onChange } = this.#deps;
    for (const [nodeId, state] of states)
      if (this.#callers.has(nodeId) || state !== (this.#states.get(nodeId) ?? USUAL)) onChange(nodeId);
    this.#callers.clear();
    this.#states = states;
    const state = states.get(own) ?? USUAL;
    if (state === USUAL && this.#told.size === 0) return;
    for (const nodeId of new Set([...leaders(), ...this.#told.keys()])) {
      if (nodeId === own || this.#calling.has(nodeId) || (this.#told.get(nodeId) ?? USUAL) === state) continue;
      if (state === USUAL) this.#told.delete(nodeId);
      else this.#told.set(nodeId, state);
      this.#tell(nodeId).catch(this.#deps.fail);
    }
  }

  call(): [string, AnswerCall] {
    return answerCall(roomCall, ({ nodeId }) => {
      if (this.#states.has(nodeId)) this.#callers.add(nodeId);
      return {};
    });
  }

  async #tell(nodeId: number): Promise<void> {
    const { call, nodeId: own } = this.#deps;
    this.#calling.add(nodeId);
    for (let tries = 0; tries < TRIES_MAX; tries += 1) {
      try {
        await call(nodeId, roomCall, { nodeId: own }, ANSWER_MS_MAX);
        break;
      } catch (error) {
        if (!(error instanceof PeerCallError)) throw error;
        // An older version makes no pauses.
        if (error.code === 'UNKNOWN_CALL') break;
      }
    }
    this.#calling.delete(nodeId);
  }
}
