/** Chooses the server for the next message. */
import { Lane, type LaneIndex, type ServerInfo } from './endpoint.js';

/** What the choice depends on. */
export interface Candidate {
  readonly info: ServerInfo | undefined;
  /** Whether its last list of servers was for this cluster. Undefined: it has not sent one. */
  readonly isOfOurCluster: boolean | undefined;
  readonly avoidUntilMs: number;
  /** Whether it answered when it was last used. Undefined: it never has. */
  readonly isAnswering: boolean | undefined;
}

export interface PickRequest {
  readonly lane: LaneIndex;
  readonly zone: string | undefined;
  readonly nowMs: number;
  /** Increases with each choice, so that equal servers take turns. */
  readonly turn: number;
}

/** Ranks; lower is better. Ranks 0 to 5 depend on the request. */
const ANSWERED_BEFORE = 10;
const UNWELL = 20;
const NEVER_ANSWERED = 30;
const AVOIDED = 40;
const STRANGER = 50;

/**
 * The best server if every address were reachable. An advertised address may be behind a firewall or NAT. So one that
 * has never answered is probed first, and if that takes long, {@link pickServer} chooses another.
 */
export function preferServer<C extends Candidate>(
  candidates: readonly C[],
  request: PickRequest,
  hasRoom: (candidate: C) => boolean,
): C | undefined {
  return pickBy(preferenceOf, candidates, request, hasRoom);
}

/**
 * Chooses the best server that is likely to answer.
 *
 * For writes, and for reads that need newer data: the leader. For other reads: followers in the same zone, other
 * followers, the leader. Then servers without a connection to the others, then addresses that are not on the list.
 *
 * Servers that answer come before those that have stopped, in this order. Then follow servers that report a problem,
 * those that have never answered, and those that failed recently, by the end of their pause. Last are addresses of
 * another cluster, or that may be, because their data may be other data.
 * @param hasRoom whether a server can take one more message. If none of the best rank can, returns undefined: it is
 * better to wait for a follower than to load the leader
 */
export function pickServer<C extends Candidate>(
  candidates: readonly C[],
  request: PickRequest,
  hasRoom: (candidate: C) => boolean,
): C | undefined {
  return pickBy(rankOf, candidates, request, hasRoom);
}

function pickBy<C extends Candidate>(
  rankOf: (candidate: C, request: PickRequest) => number,
  candidates: readonly C[],
  request: PickRequest,
  hasRoom: (candidate: C) => boolean,
): C | undefined {
  let best = Number.POSITIVE_INFINITY;
  let class_: C[] = [];
  for (const candidate of candidates) {
    const rank = rankOf(candidate, request);
    if (rank < best) {
      best = rank;
      class_ = [candidate];
    } else if (rank === best) class_.push(candidate);
  }
  if (isPausing(best)) class_ = soonest(class_);
  for (let step = 0; step < class_.length; step += 1) {
    const candidate = class_[(request.turn + step) % class_.length];
    if (candidate !== undefined && hasRoom(candidate)) return candidate;
  }
  return undefined;
}

/** How many equal servers share calls of this kind; at least 1. */
export function equalsOf(candidates: readonly Candidate[], request: PickRequest): number {
  const ranks = candidates.map((candidate) => preferenceOf(candidate, request));
  const best = Math.min(...ranks);
  return isPausing(best) ? 1 : ranks.filter((rank) => rank === best).length;
}

function rankOf(candidate: Candidate, request: PickRequest): number {
  const preference = preferenceOf(candidate, request);
  if (candidate.isAnswering === true) return preference === AVOIDED ? UNWELL : preference;
  if (preference >= AVOIDED) return preference;
  return preference + (candidate.isAnswering === false ? ANSWERED_BEFORE : NEVER_ANSWERED);
}

function preferenceOf({ info, isOfOurCluster, avoidUntilMs }: Candidate, { lane, zone, nowMs }: PickRequest): number {
  if (!(isOfOurCluster ?? info !== undefined)) return STRANGER;
  if (nowMs < avoidUntilMs) return AVOIDED;
  if (info === undefined) return 5;
  if (lane !== Lane.read && lane !== Lane.localRead) return info.isLeader ? 0 : info.isConnected ? 1 : 4;
  if (!info.isConnected) return 4;
  if (info.isLeader) return 3;
  return zone === undefined || info.zone === zone ? 0 : 1;
}

function isPausing(rank: number): boolean {
  return rank === UNWELL || rank >= AVOIDED;
}

function soonest<C extends Candidate>(candidates: readonly C[]): C[] {
  const first = Math.min(...candidates.map(({ avoidUntilMs }) => avoidUntilMs));
  return candidates.filter(({ avoidUntilMs }) => avoidUntilMs === first);
}
