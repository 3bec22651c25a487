/**
 * Whether the voters have disk and memory for more puts. A node sees only its own, so a leader whose log grows asks
 * the other voters. If fewer than a quorum have space, it refuses puts: full disks would stop their nodes, and without
 * a quorum not even deletes work. A cluster without writes asks nothing.
 *
 * While a voter is full, the leader also asks after pauses, which double as long as the answers stay the same. A node
 * whose room changes ends them (`node/space/room-changes.ts`).
 */
import { jointVoteResult } from '@kvorum/core/raft/quorum/joint.js';
import type { ConfState } from '@kvorum/core/raft/snapshot.js';
import { type Warning, warn } from '../../env/warnings.js';
import type { Clock, Log } from '../../env/env.js';
import type { Lacking } from '../../membership/history-holds.js';
import type { ClusterMember } from '../../membership/cluster-service.js';
import type { MemoryShortage } from '../../shard/node-budget.js';
import { fetchStats } from './fetch-stats.js';
import type { ClusterParts } from '../cluster-parts.js';
import type { NodeAnswer } from './diagnose.js';
import { inKeyspaces, listed, nameOf, START_WORKERS } from './words.js';

export interface VoterSpaceDeps extends Pick<ClusterParts, 'self' | 'shards' | 'peers'> {
  readonly clock: Clock;
  readonly log: Log;
  /** The shard whose voters are asked. */
  readonly shard: number;
  readonly members: () => Promise<readonly ClusterMember[]>;
  /** Bytes written to this node's log since its start. */
  readonly loggedBytes: () => number;
  /** Whether the registry names a full voter. Memory can fill up long before the log has grown enough for a check. */
  readonly hasFullVoter: () => boolean;
  /** Changes with each write, compaction and election of the shard. */
  readonly position: () => number;
  readonly fail: (error: unknown) => void;
  /** Default: each check asks the voters itself. */
  readonly answers?: SharedAnswers | undefined;
}

/**
 * Number of times that the voters are asked while the log grows by the reserve, so that most of it is left when puts
 * are refused.
 */
const ASKS_PER_RESERVE = 16;
/** Minimum bytes written between two checks, even with a small reserve. */
const ASKED_BYTES_MIN = 64 * 1024;
/** The least time between two checks that no write asks for, in milliseconds. */
const ASK_AGAIN_MS = 1_000;
const PAUSE_MS_MAX = 32_000;
/** Time limit of one node's answer, in milliseconds. */
const ANSWER_MS_MAX = 2_000;
/** How long an answer serves other shards, in milliseconds; also the first pause. */
const SHARED_MS = 250;

/** The shards of a node share one log, so their checks are due together. With this, each node is asked once for all. */
export class SharedAnswers {
  readonly #deps: Pick<VoterSpaceDeps, 'clock' | 'self' | 'peers'>;
  readonly #recent = new Map<number, { readonly atMs: number; readonly answer: Promise<NodeAnswer> }>();

  constructor(deps: Pick<VoterSpaceDeps, 'clock' | 'self' | 'peers'>) {
    this.#deps = deps;
  }

  of(member: ClusterMember): Promise<NodeAnswer> {
    const atMs = this.#deps.clock.nowMs();
    for (const [id, earlier] of this.#recent) if (atMs - earlier.atMs >= SHARED_MS) this.#recent.delete(id);
    const known = this.#recent.get(member.nodeId);
    if (known !== undefined) return known.answer;
    const answer = fetchStats(this.#deps, member, ANSWER_MS_MAX);
    this.#recent.set(member.nodeId, { atMs, answer });
    return answer;
  }

  forget(nodeId: number): void {
    this.#recent.delete(nodeId);
  }
}

/** One per shard and node. */
export class VoterSpace {
  readonly #deps: VoterSpaceDeps;
  readonly #askedBytes: number;
  #isRefusing = false;
  #hasReserve = true;
  #shortages: readonly (MemoryShortage | undefined)[] = [];
  /** Which voters are full, in words, as of the last check. */
  #full: string | undefined;
  #lacking: Lacking | undefined;
  /** The voters that do not answer, or whose disks hang, in words. */
  #away = '';
  #askedAtBytes = Number.MIN_SAFE_INTEGER;
  #askedAtMs = Number.NEGATIVE_INFINITY;
  #asking: Promise<void> | undefined;
  #askedAtPosition = 0;
  #pauseMs = SHARED_MS;
  /** What the last answers said about room. */
  #answered = '';
  /** A voter has changed since the last check began. */
  #isOutdated = false;
  #isClosed = false;

  /** @param reserveBytes this node's `diskReserveBytes`; with 0, the growth of the log causes no checks */
  constructor(deps: VoterSpaceDeps, reserveBytes: number) {
    this.#deps = deps;
    this.#askedBytes =
      reserveBytes === 0 ? Number.POSITIVE_INFINITY : Math.max(reserveBytes / ASKS_PER_RESERVE, ASKED_BYTES_MIN);
  }

  /**
   * Whether this node, as leader, refuses puts. Call it before each proposal: it also asks the voters when that is due.
   */
  refusesPuts(): boolean {
    const { hasFullVoter, loggedBytes } = this.#deps;
    const isDue = this.#isOutdated || (this.#ageMs() >= this.#pauseMs && hasFullVoter());
    if (isDue || loggedBytes() - this.#askedAtBytes >= this.#askedBytes) void this.#ask();
    return this.#isRefusing;
  }

  /** Why this node refuses puts because of other nodes; undefined if it does not. */
  get refusal(): string | undefined {
    return this.#isRefusing ? this.#full : undefined;
  }

  /** During a refusal, one of the full voters; one that lacks memory, if there is any. */
  get lacking(): Lacking | undefined {
    return this.#isRefusing ? this.#lacking : undefined;
  }

  /** During a refusal, the voters that could end it by coming back. Empty if there are none. */
  get away(): string {
    return this.#away;
  }

  /** Whether enough voters have room for the workers of queues. */
  get hasReserve(): boolean {
    return !this.#isRefusing || this.#hasReserve;
  }

  /** During a refusal, what each other full voter lacks. Undefined if its disk is full or missing. */
  get shortages(): readonly (MemoryShortage | undefined)[] {
    return this.#isRefusing ? this.#shortages : [];
  }

  /** The full nodes, for the error message of a refused put. Undefined if there are none any more. */
  async explain(): Promise<string | undefined> {
    const isOld = this.#isOutdated || this.#ageMs() >= Math.max(ASK_AGAIN_MS, this.#pauseMs);
    if (this.#full === undefined || isOld) await this.#ask();
    return this.#full;
  }

  /** Call it every {@link ASK_AGAIN_MS}, for all shards at once. Deletes change what the voters lack. */
  tick(): void {
    if (!this.#isRefusing) return;
    if (this.#ageMs() >= this.#pauseMs || this.#deps.position() !== this.#askedAtPosition) void this.#ask();
  }

  /** A voter has changed. */
  endPause(): void {
    this.#isOutdated = true;
    if (this.#isRefusing) void this.#ask();
  }

  /** Idempotent. */
  close(): void {
    this.#isClosed = true;
  }

  #ageMs(): number {
    return this.#deps.clock.nowMs() - this.#askedAtMs;
  }

  #ask(): Promise<void> {
    this.#asking ??= this.#askAll()
      .catch(this.#deps.fail)
      .finally(() => {
        this.#asking = undefined;
        if (this.#isOutdated && this.#isRefusing && !this.#isClosed) void this.#ask();
      });
    return this.#asking;
  }

  async #askAll(): Promise<void> {
    const { clock, loggedBytes, members, position, self, shard, shards } = this.#deps;
    if (this.#isClosed) return;
    if (this.#isOutdated) this.#answered = '';
    this.#isOutdated = false;
    this.#askedAtBytes = loggedBytes();
    this.#askedAtPosition = position();
    const voters = (await members()).filter(({ membership }) => membership === 'voter');
    const asked = voters.map(
      async (voter) =>
        [voter.nodeId, await (this.#deps.answers?.of(voter) ?? fetchStats(this.#deps, voter, ANSWER_MS_MAX))] as const,
    );
    const answers = new Map(await Promise.all(asked));
    if (this.#isClosed) return;
    this.#askedAtMs = clock.nowMs();
    this.#choosePause(answers);
    const full = voters.filter(({ nodeId }) => hasRoom(answers.get(nodeId)) === false);
    this.#full = full.length === 0 ? undefined : whatIsFull(full, answers);
    const inMemory = full.find(({ nodeId }) => statsOf(answers.get(nodeId))?.isMemoryFull);
    const { nodeId } = inMemory ?? full[0] ?? self;
    this.#lacking = { nodeId, lack: inMemory === undefined ? 'disk space' : 'memory' };
    const { confState, leader } = shards.membership(shard);
    const away = voters.filter((voter) => hasRoom(answers.get(voter.nodeId)) === undefined);
    const wouldEnd = !isQuorumShort(confState, answers, (answer) => hasRoom(answer) ?? true);
    this.#away = wouldEnd ? listed(away.map(nameOf), 'and') : '';
    // If only its own disk is full, a leader refuses puts anyway.
    const others = full.filter((voter) => voter.nodeId !== self.nodeId);
    this.#shortages = others.map((voter) => statsOf(answers.get(voter.nodeId))?.shortage);
    this.#hasReserve = !isQuorumShort(confState, answers, (answer) => statsOf(answer)?.hasReserve ?? hasRoom(answer));
    this.#refuse(leader === self.nodeId && others.length > 0 && isQuorumShort(confState, answers));
  }

  /** Nodes tell of changes, but do not rely on one that is connected, and has not answered. */
  #choosePause(answers: ReadonlyMap<number, NodeAnswer>): void {
    const all = [...answers.values()];
    const allTell = all.every((answer) => !('error' in answer && answer.isConnected));
    const roomOf = (answer: NodeAnswer) => {
      const { hasReserve, shortage } = statsOf(answer) ?? {};
      return [hasRoom(answer), hasReserve, this.#isRefusing && shortage];
    };
    const answered = JSON.stringify(all.map(roomOf));
    this.#pauseMs = allTell && answered === this.#answered ? Math.min(2 * this.#pauseMs, PAUSE_MS_MAX) : SHARED_MS;
    this.#answered = answered;
  }

  #refuse(isRefusing: boolean): void {
    if (isRefusing === this.#isRefusing) return;
    this.#isRefusing = isRefusing;
    const { log } = this.#deps;
    if (isRefusing) {
      const disks = this.#full;
      log.warn(`writes are refused, because ${disks}. Free some space; deletes and compaction still work`, {
        disks,
      });
    } else log.info('writes accepted again: enough voters have room');
  }
}

/**
 * One sentence for all shards that refuse puts because of the same disks.
 * @param blockerAdvice if the room is taken by history whose compaction waits
 */
export function voterSpaceWarnings(
  shards: readonly { readonly name: string; readonly voterSpace: VoterSpace }[],
  blockerAdvice: string | undefined,
): readonly Warning[] {
  const reasons = new Set(shards.flatMap(({ voterSpace }) => voterSpace.refusal ?? []));
  return [...reasons].flatMap((reason) => {
    const refusing = shards.filter(({ voterSpace }) => voterSpace.refusal === reason);
    const lacksMemory = refusing.some(({ voterSpace }) => voterSpace.lacking?.lack === 'memory');
    const away = refusing[0]?.voterSpace.away ?? '';
    const enlarge = lacksMemory ? 'give the nodes more' : 'enlarge the disks';
    const wayOut = away === '' ? `Free some space, or ${enlarge}` : `Bring back ${away}, or free some space`;
    const advice = blockerAdvice ?? `${START_WORKERS} ${wayOut}; deletes and compaction still work`;
    return warn('WRITES_REFUSED', `the cluster refuses writes${inKeyspaces(refusing)}, because ${reason}. ${advice}`);
  });
}

/**
 * Whether fewer voters than a quorum have space, and at least one reports a full disk. A voter that does not answer
 * does not count as having space, but its absence alone is not a disk problem.
 */
export function isQuorumShort(
  { voters, votersOutgoing }: Pick<ConfState, 'voters' | 'votersOutgoing'>,
  answers: ReadonlyMap<number, NodeAnswer>,
  hasEnough = hasRoom,
): boolean {
  const vote = (nodeId: number) => hasEnough(answers.get(nodeId));
  const isOneFull = [...voters, ...votersOutgoing].some((nodeId) => vote(nodeId) === false);
  return isOneFull && jointVoteResult({ incoming: voters, outgoing: votersOutgoing }, { vote }) !== 'won';
}

/** Undefined if the node did not answer, or its disk hangs. */
function hasRoom(answer: NodeAnswer | undefined): boolean | undefined {
  const stats = statsOf(answer);
  if (stats?.isNoSpace === true) return false;
  return stats === undefined || stats.isLogHung === true || stats.isStoreHung === true ? undefined : true;
}

function statsOf(answer: NodeAnswer | undefined) {
  return answer === undefined || 'error' in answer ? undefined : answer.stats;
}

function whatIsFull(nodes: readonly ClusterMember[], answers: ReadonlyMap<number, NodeAnswer>): string {
  const memories: string[] = [];
  const disks: string[] = [];
  for (const node of nodes) (statsOf(answers.get(node.nodeId))?.isMemoryFull ? memories : disks).push(nameOf(node));
  const [theDisks, are] = disks.length === 1 ? ['the disk', 'is'] : ['the disks', 'are'];
  const ofDisks = `${theDisks} of ${listed(disks, 'and')} ${are} almost full (free space is below diskReserveBytes)`;
  const ofMemory = `the memory for keys is full on ${listed(memories, 'and')} (to allow more keys, add memory or raise memoryBytes)`;
  if (memories.length === 0) return ofDisks;
  return disks.length === 0 ? ofMemory : `${ofDisks}, and ${ofMemory}`;
}
