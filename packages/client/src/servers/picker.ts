/** Chooses the server for the next message. */
import { type LaneIndex, prefersFollowers, type ServerInfo } from './endpoint.js';
import type { Shard } from './shard-map.js';

/** What the choice depends on. */
export interface Candidate {
  readonly info: ServerInfo | undefined;
  /** Whether the last server list from this address was for our cluster. Undefined until it has sent one. */
  readonly isOfOurCluster: boolean | undefined;
  /** Whether the server passes calls on to another one. */
  readonly isForwarding?: boolean;
  readonly avoidUntilMs: number;
  /** Whether the server answered when it was last used. Undefined if it has never answered. */
  readonly isAnswering: boolean | undefined;
}

export interface PickRequest {
  readonly lane: LaneIndex;
  readonly zone: string | undefined;
  readonly nowMs: number;
  /** Increases with each choice, so that equal servers take turns. */
  readonly turn: number;
  /** In a sharded keyspace, the shard whose leader and replicas count. */
  readonly shard?: Shard | undefined;
}

/** Ranks; lower is better. Ranks 0 to 6 depend on the request. */
const FORWARDING = 4;
const ANSWERED_BEFORE = 10;
const UNWELL = 20;
const NEVER_ANSWERED = 30;
const AVOIDED = 40;
const UNKNOWN_SERVER = 50;

/**
 * The best server, assuming that every address is reachable. An advertised address may be behind a firewall or NAT, so
 * a server that has never answered is probed first. If the probe is slow, {@link pickServer} chooses another.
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
 * Writes, and reads that need newer data, prefer the leader. Other reads prefer followers in the same zone, then a leader
 * there, then other followers, then a leader elsewhere. Next come servers without a replica, then those that are
 * disconnected from the cluster, then unlisted addresses. Under a light load, gets skip this choice (`read-load.ts`).
 *
 * That order applies first to servers that answer, then to those that have stopped answering. After them come servers
 * that report a problem, servers that have never answered, and servers that failed recently (earliest end of backoff
 * first). Addresses that may belong to another cluster come last, because they could serve the wrong data.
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

/** Whether the server has a replica and is not avoided. It may never have answered. */
export function mayServe(candidate: Candidate, request: PickRequest): boolean {
  return preferenceOf(candidate, request) < FORWARDING;
}

/** Whether the server leads the shard, or without one the keyspace. */
export function leads(candidate: Candidate, shard: Shard | undefined): boolean {
  return shard === undefined ? candidate.info?.isLeader === true : shard.leader === candidate;
}

/** Whether a call can go to this server at once, while the `preferred` one is being probed. */
export function isGoodEnough(candidate: Candidate, preferred: Candidate, request: PickRequest): boolean {
  if (!prefersFollowers(request.lane) || (request.zone !== undefined && preferred.info?.zone === request.zone))
    return false;
  return rankOf(candidate, request) < ANSWERED_BEFORE && candidate.info?.isConnected !== false;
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

function preferenceOf(candidate: Candidate, { lane, zone, nowMs, shard }: PickRequest): number {
  const { info, isOfOurCluster, avoidUntilMs } = candidate;
  if (!(isOfOurCluster ?? info !== undefined)) return UNKNOWN_SERVER;
  if (nowMs < (shard?.avoidUntilMs(candidate) ?? avoidUntilMs)) return AVOIDED;
  if (info === undefined) return 6;
  const isLeader = leads(candidate, shard);
  const isForwarding = shard === undefined ? candidate.isForwarding : !isLeader && !isAmong(shard.replicas, candidate);
  if (isForwarding === true) return info.isConnected ? FORWARDING : 5;
  if (!prefersFollowers(lane)) return isLeader ? 0 : info.isConnected ? 1 : 5;
  if (!info.isConnected) return 5;
  if (isLeader) return info.zone === zone ? 1 : 3;
  return zone === undefined || info.zone === zone ? 0 : 2;
}

function isAmong(candidates: readonly Candidate[], candidate: Candidate): boolean {
  return candidates.includes(candidate);
}

function isPausing(rank: number): boolean {
  return rank === UNWELL || rank >= AVOIDED;
}

function soonest<C extends Candidate>(candidates: readonly C[]): C[] {
  const first = Math.min(...candidates.map(({ avoidUntilMs }) => avoidUntilMs));
  return candidates.filter(({ avoidUntilMs }) => avoidUntilMs === first);
}
