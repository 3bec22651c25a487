/**
 * A read at a past time needs an index from time to revision: the *time marks* (`shard/time/time-marks.ts`). A replica
 * makes them as it applies the log, so one that got its state as a snapshot has a gap. This file backfills the gap from
 * the shard's other voters, so that the marks outlast any number of moves. It is best effort: a node that does not
 * answer is asked three more times, with backoff.
 *
 * For example, a shard moves to node 4 at noon. Node 4 fetches the marks of the other voters and merges them. It can
 * then tell which revision was the newest at 11:30.
 */
import type { PeersPart } from '../cluster/cluster-parts.js';
import type { Clock, Timer } from '../env/env.js';
import { timeMarksCall } from '../membership/calls/call-table.js';
import type { Replica } from '../shard/replica.js';
import { PeerCallError } from '../transport/calls/peer-call-error.js';

const ANSWER_MS = 2_000;
/** The pause before each try. The others may be busy or starting. */
const PAUSES_MS = [0, 1_000, 5_000, 30_000];

export interface MarkFetcherDeps {
  readonly clock: Clock;
  readonly call: PeersPart['call'];
  readonly fail: (error: unknown) => void;
}

/** Begins to fetch for a replica. Returns a function that stops it. */
export type FetchMarks = (replica: Replica) => () => void;

/** Runs the task when the earlier ones for this node have settled. */
type InTurn = (nodeId: number, task: () => Promise<boolean>) => Promise<boolean>;

/**
 * One per node. It has one call to each other node at a time. After an upgrade all its replicas lack marks, and their
 * calls together would make that node refuse those that matter more.
 */
export function createMarkFetcher(deps: MarkFetcherDeps): FetchMarks {
  const lastCalls = new Map<number, Promise<unknown>>();
  const inTurn: InTurn = (nodeId, task) => {
    const result = lastCalls.get(nodeId)?.then(task, task) ?? task();
    lastCalls.set(nodeId, result);
    return result;
  };
  return (replica) => fetchMissing(deps, inTurn, replica);
}

function fetchMissing({ clock, call, fail }: MarkFetcherDeps, inTurn: InTurn, { shard, raw, time }: Replica) {
  const { marks } = time;
  let timer: Timer | undefined;
  let isStopped = false;
  /** False if it is worth asking this node again. */
  const ask = async (nodeId: number): Promise<boolean> => {
    if (isStopped) return true;
    try {
      marks.add(await call(nodeId, timeMarksCall, { shard }, ANSWER_MS));
      return true;
    } catch (error) {
      if (error instanceof PeerCallError) return false;
      throw error;
    }
  };
  // Every member is asked, because one that is new itself may know nothing.
  const askLater = (tries: number, nodeIds?: readonly number[]): void => {
    timer?.cancel();
    const pauseMs = PAUSES_MS[tries];
    if (isStopped || pauseMs === undefined || nodeIds?.length === 0) return;
    timer = clock.setTimer(pauseMs, () => {
      // A child has the marks of its parent by now.
      if (nodeIds === undefined && !marks.hasGap) return;
      const { voters, votersOutgoing } = raw.confState();
      const asked = nodeIds ?? [...new Set([...voters, ...votersOutgoing])].filter((id) => id !== raw.id);
      const askRest = (done: readonly boolean[]): void =>
        askLater(
          tries + 1,
          asked.filter((_, at) => done[at] !== true),
        );
      Promise.all(asked.map((id) => inTurn(id, () => ask(id)))).then(askRest, fail);
    });
  };
  marks.onGap = () => askLater(0);
  if (marks.hasGap) askLater(0);
  return (): void => {
    isStopped = true;
    timer?.cancel();
  };
}
