/** Keeps reads away from replicas that are much further away than the nearest one that answers. */
import type { ClientClock } from '../base/deps.js';
import { NEAR_MS } from './distance.js';
import { type Endpoint, prefersFollowers } from './endpoint.js';
import { mayServe, type PickRequest } from './picker.js';

/**
 * Starts the measurements that are due, and leaves out the servers that are far or not measured yet. Servers in the
 * client's zone stay, and so do those that have yet to answer a probe.
 */
export function nearServers(
  all: readonly Endpoint[],
  request: PickRequest,
  clock: ClientClock,
  probe: (endpoint: Endpoint) => void,
): readonly Endpoint[] {
  if (!prefersFollowers(request.lane)) return all;
  let nearestMs = Number.POSITIVE_INFINITY;
  for (const endpoint of all) {
    if (endpoint.isAnswering !== true || !mayServe(endpoint, request)) continue;
    if (request.nowMs >= endpoint.distance.dueMs) void endpoint.distance.measure(endpoint.channel, clock);
    nearestMs = Math.min(nearestMs, endpoint.distance.mostMs);
  }
  if (nearestMs === Number.POSITIVE_INFINITY) return all;
  // A nearer server may be one that reads never prefer, such as the leader.
  if (nearestMs > NEAR_MS)
    for (const other of all) if (other.isAnswering !== true && mayServe(other, request)) probe(other);
  const limitMs = 2 * nearestMs + NEAR_MS;
  const isJudged = ({ isAnswering, info }: Endpoint): boolean =>
    isAnswering === true && info !== undefined && info.zone !== request.zone;
  return all.filter((endpoint) => !isJudged(endpoint) || (endpoint.distance.leastMs ?? Infinity) <= limitMs);
}
