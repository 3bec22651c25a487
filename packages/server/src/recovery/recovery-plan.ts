/** Which shards of a running cluster have lost their majority, and what is left of them. Pure. */
import type { CopiesAnswer, CopyReport } from '../membership/calls/call-table.js';
import { isReplaced, type KeyspaceRow, knownVoters, type ShardRow, successorOf } from '../registry/placement.js';
import type { Registry } from '../registry/registry.js';
import { isMajority } from '../shard/configuration/membership.js';
import { compareCopies } from './best-copy.js';

/** A replica on a node that answers. Its revision and keys leave out the entries that it has not applied. */
export interface SurvivingCopy extends Pick<CopyReport, 'lastIndex' | 'lastTerm' | 'revision' | 'keys' | 'isCorrupt'> {
  /** The node that has the copy. */
  readonly nodeId: number;
}

/** A shard that has lost its majority. */
export interface BrokenShard {
  /** Unique in the cluster. */
  readonly id: number;
  /** From the first slot to the one after the last. */
  readonly slots: readonly [number, number];
  /** Holders that no node hears. */
  readonly lostNodes: readonly number[];
  /** The best one first: intact before corrupt, then by term and index. */
  readonly copies: readonly SurvivingCopy[];
  /** Set if `copies` are those of this parent, because no survivor had finished its split. */
  readonly parent?: number;
  /** Nodes with a copy that cannot be read. */
  readonly damaged: readonly number[];
  /** Nodes that are heard, but cannot say yet what they have. */
  readonly busy: readonly number[];
  /** It takes the place of this shard when all `planned` nodes are `replicas`. Null until a recovery has begun one. */
  readonly successor: {
    readonly id: number;
    readonly replicas: readonly number[];
    readonly planned: readonly number[];
  } | null;
}

/** What is left to recover in a keyspace. */
export interface KeyspaceRecovery {
  /** The name of the keyspace. */
  readonly name: string;
  /** Whether it was created with `shards`. */
  readonly isSharded: boolean;
  /** Of the whole keyspace. */
  readonly shardCount: number;
  /** Empty if there is nothing to recover. */
  readonly shards: readonly BrokenShard[];
  /** Further keyspaces that have no majority without the lost nodes. */
  readonly otherKeyspaces: readonly string[];
}

/** @param answers by node; those that did not answer are left out */
export function planKeyspaceRecovery(
  { placement }: Pick<Registry, 'placement'>,
  keyspace: KeyspaceRow,
  answers: ReadonlyMap<number, CopiesAnswer>,
): KeyspaceRecovery {
  const heard = new Set([...answers].flatMap(([nodeId, { connected }]) => [nodeId, ...connected]));
  const see = (row: ShardRow): SeenShard => seeShard(row, answers, heard);
  const shards = keyspace.shards.flatMap((id): readonly BrokenShard[] => {
    const row = placement.shards.get(id);
    if (row === undefined) return [];
    const { hasMajority, ...own } = see(row);
    if (hasMajority && row.isStopped !== true) return [];
    const parent = own.copies.length === 0 ? placement.shards.get(row.parent ?? 0) : undefined;
    const { copies = [], busy = [] } = parent === undefined ? {} : see(parent);
    const seen = parent === undefined ? own : { ...own, parent: parent.id, copies, busy: [...own.busy, ...busy] };
    const next = successorOf(placement, id);
    const isUnderWay = next !== undefined && canFinish(next, see(next), seen);
    const successor = isUnderWay ? { id: next.id, replicas: next.voters, planned: next.planned } : null;
    return [{ id, slots: row.slots, ...seen, successor }];
  });
  const lost = new Set(shards.flatMap(({ lostNodes }) => lostNodes));
  const others = [...placement.shards.values()].filter(
    (row) =>
      row.keyspace !== keyspace.name &&
      placement.keyspaces.get(row.keyspace)?.state === 'active' &&
      !isMajority(knownVoters(row), (nodeId) => !lost.has(nodeId)),
  );
  return {
    name: keyspace.name,
    isSharded: keyspace.isSharded === true,
    shardCount: keyspace.shards.length,
    shards,
    otherKeyspaces: [...new Set(others.map((row) => row.keyspace))].sort(),
  };
}

/** The copy that founds the successor. */
export function bestCopy({ copies: [best] }: Pick<BrokenShard, 'copies'>, acceptCorrupt: boolean) {
  return best?.isCorrupt === true && !acceptCorrupt ? undefined : best;
}

interface SeenShard extends Pick<BrokenShard, 'lostNodes' | 'copies' | 'damaged' | 'busy'> {
  readonly hasMajority: boolean;
}

function seeShard(row: ShardRow, answers: ReadonlyMap<number, CopiesAnswer>, heard: ReadonlySet<number>): SeenShard {
  const holders = row.holders.toSorted((a, b) => a - b);
  const reports = holders.flatMap((nodeId) => {
    const copy = answers.get(nodeId)?.copies.find(({ shard }) => shard === row.id);
    if (copy === undefined) return [];
    // A copy with damaged values votes, but a recovery from it loses keys.
    return { ...copy, nodeId, votes: !copy.isCorrupt, isCorrupt: copy.isCorrupt || copy.hasDamagedValues === true };
  });
  reports.sort(compareCopies);
  const isBusy = (nodeId: number): boolean => {
    const answer = answers.get(nodeId);
    if (answer === undefined) return heard.has(nodeId);
    // A replica that still runs may get further.
    const isRunning = reports.some((copy) => copy.nodeId === nodeId && copy.isStopped !== true);
    // Its children have newer data, and the node is about to put them in its place.
    const hasSplit = !isReplaced(row) && answer.copies.some(({ shard }) => row.children?.includes(shard));
    return answer.busy.includes(row.id) || ((row.isStopped === true || hasSplit) && isRunning);
  };
  const canVote = (nodeId: number): boolean =>
    isBusy(nodeId) || reports.some((copy) => copy.nodeId === nodeId && copy.votes);
  const { voters = knownVoters(row), votersOutgoing = [] } = reports[0] ?? {};
  return {
    lostNodes: holders.filter((nodeId) => !heard.has(nodeId)),
    copies: reports.map(({ nodeId, lastIndex, lastTerm, revision, keys, isCorrupt }) => {
      return { nodeId, lastIndex, lastTerm, revision, keys, isCorrupt };
    }),
    damaged: holders.filter((nodeId) => answers.get(nodeId)?.damaged.includes(row.id)),
    busy: holders.filter(isBusy),
    hasMajority: isMajority(voters, canVote) && (votersOutgoing.length === 0 || isMajority(votersOutgoing, canVote)),
  };
}

/** Otherwise the next recovery ends this successor, which has served no request, and begins another. */
function canFinish(successor: ShardRow, seen: SeenShard, old: Omit<SeenShard, 'hasMajority'>): boolean {
  if (seen.hasMajority) return true;
  const [founder = 0] = successor.founders;
  if (successor.voters.length > 0 || seen.lostNodes.length + seen.damaged.length + seen.copies.length > 0) return false;
  // Its founder has not begun yet.
  const { source, acceptsCorrupt = false } = successor.recovery ?? {};
  const hasCopy =
    old.busy.includes(founder) ||
    old.copies.some(({ nodeId, isCorrupt }) => nodeId === founder && (acceptsCorrupt || !isCorrupt));
  return source === 'nothing' || (source !== 'backup' && hasCopy);
}
