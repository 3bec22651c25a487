/**
 * Finds out what the replicas of a keyspace know about their shards, with one request for each node that is needed.
 * Every client asks for this when it connects, and then every few seconds, so a request for each shard would be too much.
 *
 * No answer is kept, because nothing tells this node when a leader elsewhere hands over. But callers share a request
 * that is on its way, so a crowd costs little more than one client.
 */
import type { ForwardingMetrics } from '../env/node-metrics.js';
import type { ShardRow } from '../registry/placement.js';
import { type KeyspaceView, operations } from '../service/operations/operations.js';
import type { AllShards } from './find-shard.js';
import type { ReplicaPicker, ReplicaPickerDeps } from './replica-picker.js';
import type { ReplicaViews } from './local-replicas.js';
import type { AnyOperation } from './replica-failure.js';
import { ValueWriter } from './value-codec.js';

/** Longer than a caller waits, because later callers share the request. */
const REQUEST_MS = 1_000;

interface ShardViewsDeps extends Pick<ReplicaPickerDeps, 'clock' | 'replicas'> {
  readonly metrics: ForwardingMetrics;
}

/** One per node. */
export class ShardViews {
  readonly #deps: ShardViewsDeps;
  readonly #holders: ReplicaPicker;
  readonly #writer = new ValueWriter('omit');
  /** By keyspace id and node. */
  readonly #requests = new Map<string, Promise<ReplicaViews>>();

  constructor(deps: ShardViewsDeps, holders: ReplicaPicker) {
    this.#deps = deps;
    this.#holders = holders;
  }

  /**
   * First asks a few nodes that together have all shards. Where that names no leader within half of the time, it asks
   * the other voters, too. `views` is by shard, and `isLate` says that the time is over.
   */
  async collect(all: AllShards, untilMs: number): Promise<{ views: Map<number, KeyspaceView>; isLate: boolean }> {
    const { clock, replicas } = this.#deps;
    const views = new Map(replicas.viewsOf(all.keyspace.shards));
    const isLacking = ({ id }: ShardRow): boolean => views.get(id)?.leader === undefined;
    const votersOfLacking = () => all.rows.filter(isLacking).map((row) => this.#holders.otherVoters(row));
    const answers = new Map<number, Promise<void>>();
    const take = (answer: ReplicaViews): void => {
      const byShard = new Map(answer);
      for (const row of all.rows.filter(isLacking)) {
        const view = byShard.get(row.id);
        if (view === undefined) continue;
        views.set(row.id, view);
        this.#holders.routeOf(row).leader = view.leader;
      }
    };
    const endsInTime = (nodeIds: readonly number[], waitMs: number) =>
      new Promise<boolean>((resolve) => {
        if (nodeIds.length === 0) return resolve(true);
        const timer = clock.setTimer(Math.max(0, waitMs), () => resolve(false));
        const open = new Set(nodeIds);
        for (const nodeId of open) {
          const answer = answers.getOrInsertComputed(nodeId, () => this.#ask(nodeId, all).then(take));
          void answer.then(() => {
            open.delete(nodeId);
            if (open.size > 0 && all.rows.some(isLacking)) return;
            timer.cancel();
            resolve(true);
          });
        }
      });
    await endsInTime(fewNodesOf(votersOfLacking()), (untilMs - clock.nowMs()) / 2);
    return { views, isLate: !(await endsInTime(votersOfLacking().flat(), untilMs - clock.nowMs())) };
  }

  /** A failure counts as no views. */
  #ask(nodeId: number, { keyspace }: AllShards): Promise<ReplicaViews> {
    const key = `${keyspace.id} ${nodeId}`;
    const running = this.#requests.get(key);
    if (running !== undefined) return running;
    const { clock, metrics } = this.#deps;
    metrics.forwardedRequests += 1;
    this.#writer.value({ ofShards: keyspace.shards });
    const answer = this.#holders
      .clientOf(nodeId)
      .call({
        shard: keyspace.shards[0] ?? 0,
        operation: operations.findKeyspace as AnyOperation,
        request: this.#writer.take(),
        timeoutMs: REQUEST_MS,
        untilMs: clock.nowMs() + REQUEST_MS,
        route: { leader: undefined },
      })
      .then(
        (views): ReplicaViews => (Array.isArray(views) ? views : []),
        (): ReplicaViews => [],
      )
      .finally(() => this.#requests.delete(key));
    this.#requests.set(key, answer);
    return answer;
  }
}

/** A node from each list. Those that are in the most lists come first. */
function fewNodesOf(lists: readonly (readonly number[])[]): number[] {
  const counts = new Map<number, number>();
  for (const id of lists.flat()) counts.set(id, (counts.get(id) ?? 0) + 1);
  const chosen: number[] = [];
  for (const list of lists) {
    if (list.some((id) => chosen.includes(id))) continue;
    chosen.push(...list.toSorted((a, b) => (counts.get(b) ?? 0) - (counts.get(a) ?? 0)).slice(0, 1));
  }
  return chosen;
}
