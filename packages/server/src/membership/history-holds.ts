/** Who keeps a compaction from deleting old revisions, and how to say that to other nodes and to people. Pure. */
import { boolean, count, list, type Message, object, oneOf, optional, orElse } from '../registry/json-fields.js';

/** `node`: one that does not answer. */
const blockerKinds = ['watch', 'list', 'node'] as const;

export interface Blocker {
  readonly nodeId: number;
  readonly kind: (typeof blockerKinds)[number];
}

export interface Hold extends Pick<Blocker, 'kind'> {
  /** The first revision that it needs. */
  readonly from: number;
  /** It has not advanced for a while, so it gives way if writes need the room. */
  readonly isIdle: boolean;
}

/** What the readers of one replica need of the revisions before a compaction's. */
export interface Needs {
  /** How far the compaction may go while there is room. */
  readonly neededFrom: number;
  /** How far it may go otherwise: to the first hold that is not idle. Undefined on a node without a replica. */
  readonly holds?: readonly Hold[] | undefined;
}

/** What a node is about to run out of because compactions wait. */
const lacks = ['disk space', 'memory'] as const;
export type Lack = (typeof lacks)[number];

export interface Lacking {
  readonly nodeId: number;
  readonly lack: Lack;
}

/** Without `shard`, it is about the default keyspace. `waitsFor`: whom the last question was held up by. */
export const compactionQuestion = {
  revision: count(1),
  shard: optional(count(1)),
  waitsFor: optional(object({ nodeId: count(1), kind: oneOf(blockerKinds) })),
};
export type CompactionQuestion = Message<typeof compactionQuestion>;

export const compactionAnswer = {
  neededFrom: count(0),
  hasEtcdClients: optional(boolean),
  holds: optional(list(object({ kind: oneOf(blockerKinds), from: count(0), isIdle: boolean }))),
  /** What the node is about to run out of because compactions wait. */
  lack: orElse(oneOf(lacks), undefined),
};
export type CompactionAnswer = Message<typeof compactionAnswer>;

/** The most questions in one call. */
export const QUESTIONS_MAX = 256;

/**
 * At most two holds below `revision`: the lowest of all readers of a kind, and the lowest of those that advance.
 * @param activeFrom for those that advance
 */
export function holdsOf(kind: Hold['kind'], neededFrom: number, activeFrom: number, revision: number): Hold[] {
  const idle = neededFrom < activeFrom ? [{ kind, from: neededFrom, isIdle: true }] : [];
  return activeFrom < revision ? [...idle, { kind, from: activeFrom, isIdle: false }] : idle;
}

export function lowestOf<T extends Hold>(holds: readonly T[]): T | undefined {
  return holds.toSorted((a, b) => a.from - b.from)[0];
}

/** `a watch on node 2`, or `node 2`. */
export function blockerText({ nodeId, kind }: Blocker): string {
  return kind === 'node' ? `node ${nodeId}` : `a ${kind} on node ${nodeId}`;
}

/** For `health`, in place of the advice to add room. */
export function blockerAdvice(blocker: Blocker): string {
  const wayOut =
    blocker.kind === 'node'
      ? 'It does not answer, and the wait ends within seconds'
      : 'Stop that reader, such as an export, or wait: it ends after five minutes at the latest';
  return `Old versions take the room, because their compaction waits for ${blockerText(blocker)}. ${wayOut}`;
}
