/** Which node gets the next request for a shard, and the connections to those nodes. */
import { assert } from '@kvorum/core/base/assert.js';
import type { Clock } from '../env/env.js';
import { knownVoters, type ShardRow } from '../registry/placement.js';
import { isMajority } from '../shard/configuration/membership.js';
import type { PeerTransport } from '../transport/peer-transport.js';
import { ForwardClient } from './forward-client.js';
import type { LocalReplicas } from './local-replicas.js';

/** Pause before the next attempt, in milliseconds: it doubles from the first to the second value. */
const PAUSE_MS_MIN = 2;
const PAUSE_MS_MAX = 100;

/** With less time, another attempt would mostly turn a certain failure of a write into an unknown result. */
const ATTEMPT_MS_MIN = 20;

/**
 * What this node has learned about a shard. All its requests share it, so the writes of a batch go to the same node,
 * wait together, and keep their order.
 */
export interface Route {
  /** From the last answer. */
  leader: number | undefined;
  /** The node to ask if the leader is unknown or cannot be reached. */
  target: number | undefined;
  /** Since when requests that need a quorum have got no answer. */
  silentSinceMs?: number | undefined;
  /** A holder has said since then that it knows no leader. */
  lacksLeader?: boolean;
  pause: { readonly endMs: number; readonly ended: Promise<void> } | undefined;
}

export interface ReplicaPickerDeps {
  readonly clock: Clock;
  readonly replicas: LocalReplicas;
  /** Undefined while there is none. */
  readonly transport: () => Pick<PeerTransport, 'dialForwarding' | 'isConnected'> | undefined;
}

/** One per node. */
export class ReplicaPicker {
  readonly #deps: ReplicaPickerDeps;
  readonly #routes = new WeakMap<ShardRow, Route>();
  readonly #clients = new Map<number, ForwardClient>();

  constructor(deps: ReplicaPickerDeps) {
    this.#deps = deps;
  }

  /** A changed row starts again from what it says. */
  routeOf(row: ShardRow): Route {
    let route = this.#routes.get(row);
    if (route === undefined) {
      route = { leader: undefined, target: undefined, silentSinceMs: undefined, lacksLeader: false, pause: undefined };
      this.#routes.set(row, route);
    }
    return route;
  }

  /**
   * This node if its replica serves and has a leader, else the leader, else any holder. Undefined if none can be reached.
   * @param failed the node of the request's last attempt
   */
  choose(row: ShardRow, route: Route, failed: number | undefined): number | undefined {
    const { replicas } = this.#deps;
    if (failed !== replicas.nodeId && replicas.serving(row.id)?.replica.leader !== undefined) return replicas.nodeId;
    if (this.#isUsable(row, route.leader)) return route.leader;
    if (!this.#isUsable(row, route.target)) route.target = this.#after(row, route.target);
    return route.target;
  }

  /** Whether the local replica knows a leader. Without such a replica: whether most voters can be reached, and may know one. */
  mayHaveQuorum(row: ShardRow): boolean {
    const local = this.#deps.replicas.serving(row.id);
    if (local !== undefined) return local.replica.leader !== undefined;
    return !this.routeOf(row).lacksLeader && isMajority(row.voters, (id) => this.#isUsable(row, id));
  }

  /** The other nodes that vote in the shard and can be reached. */
  otherVoters(row: ShardRow): readonly number[] {
    return knownVoters(row).filter((id) => id !== this.#deps.replicas.nodeId && this.#isUsable(row, id));
  }

  /** Requests that fail together move the route on by one node. */
  noteFailure(row: ShardRow, route: Route, nodeId: number, hint: number | undefined): void {
    if (route.leader === nodeId) route.leader = undefined;
    if (hint !== undefined && hint !== nodeId) route.leader = hint;
    if (route.target === nodeId || route.target === undefined) route.target = this.#after(row, nodeId);
  }

  /** Waiting requests continue in the order in which they came. Undefined if no time would be left for an attempt. */
  pause(route: Route, attempts: number, untilMs: number): Promise<void> | undefined {
    const { clock } = this.#deps;
    const pauseMs = Math.min(PAUSE_MS_MIN * 2 ** attempts, PAUSE_MS_MAX);
    const endMs = route.pause?.endMs ?? clock.nowMs() + pauseMs;
    if (endMs + ATTEMPT_MS_MIN > untilMs) return undefined;
    route.pause ??= {
      endMs,
      ended: new Promise((resolve) => {
        clock.setTimer(pauseMs, () => {
          route.pause = undefined;
          resolve();
        });
      }),
    };
    return route.pause.ended;
  }

  /** For a node that `choose` or `otherVoters` has returned. */
  clientOf(nodeId: number): ForwardClient {
    const known = this.#clients.get(nodeId);
    if (known?.isClosed === false) return known;
    for (const [id, client] of this.#clients) if (client.isClosed) this.#clients.delete(id);
    const transport = this.#deps.transport();
    assert(transport !== undefined, 'a connected node has a transport');
    const client = new ForwardClient(this.#deps.clock, transport, nodeId);
    this.#clients.set(nodeId, client);
    return client;
  }

  /** The next usable holder, in a circle that starts with the one that should lead. */
  #after(row: ShardRow, nodeId: number | undefined): number | undefined {
    const { wanted, voters, holders } = row;
    const all = [...new Set([...wanted.filter((id) => voters.includes(id)), ...voters, ...wanted, ...holders])];
    const first = all.indexOf(nodeId ?? 0) + 1;
    return [...all.slice(first), ...all.slice(0, first)].find((id) => this.#isUsable(row, id));
  }

  #isUsable(row: ShardRow, nodeId: number | undefined): boolean {
    const { replicas, transport } = this.#deps;
    if (nodeId === undefined) return false;
    if (nodeId === replicas.nodeId) return replicas.serving(row.id) !== undefined;
    const client = this.#clients.get(nodeId);
    return transport()?.isConnected(nodeId) === true && (client === undefined || client.isClosed || !client.isSilent);
  }
}
