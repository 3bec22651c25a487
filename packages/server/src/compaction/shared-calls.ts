/**
 * Before a compaction, a shard's leader asks the other nodes which revisions their readers still need
 * (`compaction-calls.ts`). With hundreds of shards, a call for each would crowd out other calls between nodes, such as
 * those of `health`. So this file batches the questions (request coalescing): those for the same node travel in one
 * call, and only one such call to each node is in flight. `shareCalls` sends them, and `answerCompaction` answers.
 *
 * For example, a node leads 200 shards that all ask in the same tick. Each other node gets one call with up to 200
 * questions. Questions that come up meanwhile go with the next call.
 */
import type { PeersPart } from '../cluster/cluster-parts.js';
import type { Clock } from '../env/env.js';
import { compactionCall } from '../membership/calls/call-table.js';
import { type AnswerCall, answerCall } from '../membership/calls/peer-calls.js';
import { type CompactionAnswer, type CompactionQuestion, QUESTIONS_MAX } from '../membership/history-holds.js';
import { PeerCallError } from '../transport/calls/peer-call-error.js';

/** Time limit of one node's answer, in milliseconds. */
const ANSWER_MS_MAX = 2_000;
/** Calls in which a node waits for its watches at a time. It answers further ones at once, with what is known. */
const WAITING_CALLS_MAX = 8;

/** Resolves with undefined if the node does not answer. */
export type AskNode = (nodeId: number, question: CompactionQuestion) => Promise<CompactionAnswer | undefined>;

interface Asked {
  readonly question: CompactionQuestion;
  readonly resolve: (answer: CompactionAnswer | undefined) => void;
}

export interface SharedCallsDeps {
  readonly clock: Pick<Clock, 'defer'>;
  readonly call: PeersPart['call'];
  readonly fail: (error: unknown) => void;
}

/** One per node. */
export function shareCalls({ clock, call, fail }: SharedCallsDeps): AskNode {
  /** By node, while a call to it runs or is about to. */
  const queues = new Map<number, Asked[]>();
  const answersTo = async (nodeId: number, [first, ...more]: readonly CompactionQuestion[]) => {
    if (first === undefined) return [];
    try {
      const answer = await call(nodeId, compactionCall, { ...first, more }, ANSWER_MS_MAX);
      return [answer, ...(answer.more ?? [])];
    } catch (error) {
      if (!(error instanceof PeerCallError)) throw error;
      // The node is starting, so it has no readers that count.
      const hasNoReaders = error.code === 'UNKNOWN_CALL';
      return [first, ...more].map(({ revision }) => (hasNoReaders ? { neededFrom: revision } : undefined));
    }
  };
  const askAll = async (nodeId: number, queue: Asked[]): Promise<void> => {
    while (queue.length > 0) {
      const asked = queue.splice(0, QUESTIONS_MAX);
      const answers = await answersTo(
        nodeId,
        asked.map(({ question }) => question),
      );
      for (const [at, { resolve }] of asked.entries()) resolve(answers[at]);
    }
    queues.delete(nodeId);
  };
  return (nodeId, question) =>
    new Promise((resolve) => {
      const running = queues.get(nodeId);
      const queue = running ?? [];
      queue.push({ question, resolve });
      queues.set(nodeId, queue);
      if (running === undefined) clock.defer(() => void askAll(nodeId, queue).catch(fail));
    });
}

/** @param answer undefined for a shard without a replica here, which has no readers */
export function answerCompaction(
  answer: (question: CompactionQuestion, mayWait: boolean) => Promise<CompactionAnswer> | undefined,
): [string, AnswerCall] {
  let running = 0;
  return answerCall(compactionCall, async ({ more, ...first }) => {
    const mayWait = running < WAITING_CALLS_MAX;
    const answerOne = async (one: CompactionQuestion) => (await answer(one, mayWait)) ?? { neededFrom: one.revision };
    running += 1;
    try {
      const [own, ...others] = await Promise.all([answerOne(first), ...(more ?? []).map(answerOne)]);
      return { ...own, more: more && others };
    } finally {
      running -= 1;
    }
  });
}
