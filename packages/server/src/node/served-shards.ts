/** All shards with keys that are open on a node, and what they share. */
import { assert } from '@kvorum/core/base/assert.js';
import { SharedAnswers } from '../cluster/health/voter-space.js';
import { HISTORY_POLL_MS } from '../compaction/limits.js';
import { createMarkFetcher } from '../compaction/mark-fetcher.js';
import { answerCompaction, shareCalls } from '../compaction/shared-calls.js';
import type { PeersPart } from '../cluster/cluster-parts.js';
import type { Timer } from '../env/env.js';
import { snapshotCall, timeMarksCall } from '../membership/calls/call-table.js';
import { type AnswerCall, answerCall } from '../membership/calls/peer-calls.js';
import { blockerAdvice, type Lack } from '../membership/history-holds.js';
import { isFull } from '../placement/node-choice.js';
import { DEFAULT_SHARD } from '../registry/placement.js';
import { ReadScheduler } from '../service/read-scheduler.js';
import { WatchMemory, WatchTotals } from '../service/watch/watch-memory.js';
import type { Replica } from '../shard/replica.js';
import { hasReserve, isNodeFull } from './budget.js';
import { ServedShard, type ServedShardDeps, type SharedParts } from './served-shard.js';
import { HistoryRoom, type HistoryRoomDeps } from './space/history-room.js';
import { RoomChanges } from './space/room-changes.js';

type HolderAdvice = Partial<Record<Lack | 'voters', string>>;

type ServedShardsDeps = ServedShardDeps & HistoryRoomDeps;

/** By shard: a dropped keyspace and a new one of the same name can both be here for a moment. */
export class ServedShards {
  readonly #deps: ServedShardsDeps;
  readonly #byShard = new Map<number, ServedShard>();
  readonly #answers: SharedAnswers;
  readonly #shared: SharedParts;
  readonly #changes: RoomChanges;
  /** Undefined unless the shards run. */
  #timer: Timer | undefined;
  readonly watchTotals: WatchTotals;

  constructor(deps: ServedShardsDeps) {
    const { cluster, env, fail } = deps;
    const { clock } = env;
    const { watchesMax, buffer } = deps.budget.plan;
    const call: PeersPart['call'] = (...request) => cluster.peers.call(...request);
    this.#deps = deps;
    this.watchTotals = new WatchTotals(new WatchMemory(watchesMax), buffer);
    this.#answers = new SharedAnswers({ ...cluster, clock });
    this.#shared = {
      watchTotals: this.watchTotals,
      readTurns: new ReadScheduler(clock),
      fetchMarks: createMarkFetcher({ clock, fail, call }),
      ask: shareCalls({ clock, fail, call }),
      room: new HistoryRoom(deps),
    };
    this.#changes = new RoomChanges({
      ...{ nodeId: cluster.self.nodeId, call, fail },
      leaders: () => this.all.flatMap(({ replica }) => replica.leader ?? []),
      onChange: (nodeId) => {
        this.#answers.forget(nodeId);
        for (const shard of this.#byShard.values()) shard.endPauses(nodeId);
      },
    });
  }

  /** Call it when the shards are open. All of them act at the same moment, so that they can share their calls. */
  start(): void {
    for (const shard of this.all) shard.start();
    let round = 0;
    const tickAll = (): void => {
      const lacksRoom = this.#shared.room.lack !== undefined || isNodeFull(this.#deps);
      round += 1;
      this.#shared.room.noteGrowth(this.#byShard.values());
      for (const shard of this.all) shard.tick(round, lacksRoom);
    };
    this.#timer = this.#deps.env.clock.setInterval(HISTORY_POLL_MS, tickAll, HISTORY_POLL_MS / 4);
  }

  /** Cancels all timers, and ends all watches and lists. Idempotent. */
  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    for (const shard of this.all) shard.close();
  }

  /** Call it with every tick of the loop, when the memory is counted. */
  tick(): void {
    if (this.#timer === undefined) return;
    const nowMs = this.#deps.env.clock.nowMs();
    this.#shared.room.tick(this.#byShard.values(), nowMs);
    this.#changes.tick(this.#nodeStates(), nowMs);
  }

  /** For `health`: by what this node lacks because compactions wait, or a voter that stops its writes. */
  blockerAdvice(): HolderAdvice {
    const { holder, lack } = this.#shared.room;
    if (holder === undefined) return {};
    const advice = blockerAdvice(holder);
    const isCause = ({ compactions, voterSpace }: ServedShard) =>
      compactions.lacksRoom && voterSpace.refusal !== undefined;
    return { ...(lack && { [lack]: advice }), ...(this.all.some(isCause) && { voters: advice }) };
  }

  /** @param replica of a placed shard */
  open(name: string, shard: number, replica?: Replica): ServedShard {
    assert(!this.#byShard.has(shard), 'a shard is opened once');
    const placed = replica && { replica, answers: this.#answers };
    const served = new ServedShard(name, shard, this.#deps, this.#shared, placed);
    this.#byShard.set(shard, served);
    return served;
  }

  /** From now on, requests do not find the shard. */
  close(shard: number): void {
    this.#byShard.get(shard)?.close();
    this.#byShard.delete(shard);
  }

  ofShard(shard: number): ServedShard | undefined {
    return this.#byShard.get(shard);
  }

  get all(): readonly ServedShard[] {
    return [...this.#byShard.values()];
  }

  /** Calls from other nodes. */
  calls(): ReadonlyMap<string, AnswerCall> {
    return new Map([
      answerCompaction((question, mayWait) =>
        this.ofShard(question.shard ?? DEFAULT_SHARD)?.compactions.answer(question, mayWait),
      ),
      this.#changes.call(),
      answerCall(
        timeMarksCall,
        ({ shard }) => this.#deps.loop.shard(shard)?.time.marks.all() ?? { historyId: 0, marks: [] },
      ),
      answerCall(snapshotCall, ({ shard, nodeId }) => {
        const replica = this.#deps.loop.shard(shard);
        if (replica?.isLeader === true && replica.machine?.isCompacting === false) replica.snapshots.sendNewest(nodeId);
        return {};
      }),
    ]);
  }

  /** By node: what is unusual about it, as far as it could change the answer to a leader. */
  #nodeStates(): ReadonlyMap<number, string> {
    const { cluster, faults, loop } = this.#deps;
    const states = new Map<number, string>();
    for (const [nodeId, row] of cluster.registry.local().nodes) {
      const absence = faults.unconnectedMs(nodeId) > 0 ? 'away ' : loop.hasHungDisk(nodeId) ? 'hung ' : '';
      states.set(nodeId, isFull(row) ? `${absence}full` : absence);
    }
    const { holder, lack = '' } = this.#shared.room;
    const full = isNodeFull(this.#deps) ? `full ${hasReserve(this.#deps)} ` : '';
    return states.set(cluster.self.nodeId, holder === undefined ? full : full + lack);
  }
}
