/** The cluster's health in a sentence or two, for the dashboard and the command. Pure. */
import type { ClusterHealth } from '../../membership/cluster-service.js';
import type { KeyspaceInfo } from '../../membership/keyspace-service.js';
import { isDown } from './keyspace-warnings.js';
import { listed, namesOf } from './words.js';

type Summarized = Pick<ClusterHealth, 'status' | 'toleratedFailures' | 'nodes'>;

/**
 * @param health of `default` and the system shard
 * @param voters how many nodes vote
 * @param others the other keyspaces that take requests
 */
export function summaryOf(health: Summarized, voters: number, others: readonly KeyspaceInfo[] = []): string {
  const { status, toleratedFailures, nodes } = health;
  const down = others.filter(isDown);
  if (status === 'down') {
    const serving = others.filter((keyspace) => !isDown(keyspace) || hasServingShard(keyspace));
    if (serving.length === 0) return 'The cluster is down: it serves no reads or writes.';
    const up = `${serving.some(isDown) ? 'shards of ' : ''}${namesOf(serving)}`;
    return `The cluster is down: default serves no reads or writes, and no replica moves. There is still a majority in ${up}.`;
  }
  if (down.length > 0) {
    const partly = down.filter(hasServingShard).length;
    const how = partly === 0 ? 'down' : partly === down.length ? 'partly down' : 'down or partly down';
    return `The cluster works, but ${namesOf(down)} ${down.length === 1 ? 'is' : 'are'} ${how}.`;
  }
  const isReady = nodes.every((node) => node.isReady);
  const state = status === 'degraded' ? 'works, but needs attention' : isReady ? 'is healthy' : 'works';
  const more = status === 'degraded' && !isReady ? ' more' : '';
  const least = Math.min(...others.map((keyspace) => keyspace.toleratedFailures));
  if (least >= toleratedFailures) return `The cluster ${state}. ${toleranceOf(toleratedFailures, voters, more)}`;
  const weakest = namesOf(others.filter((keyspace) => keyspace.toleratedFailures === least));
  if (least === 0) return `The cluster ${state}. If one${more} node fails, ${weakest} can go down.`;
  const fail = least === 1 ? `one${more} node fails` : `up to ${least}${more} nodes fail`;
  return `The cluster ${state}. It keeps working if ${fail}; that is the limit of ${weakest}.`;
}

/** @param needed the zones whose failure stops a shard */
export function zoneSummary(needed: readonly string[]): string {
  if (needed.length === 0) return 'It survives the failure of any one zone.';
  const names = needed.map((zone) => (zone === '' ? 'the nodes without a zone' : `zone ${zone}`));
  return `It does not survive the failure of ${listed(names, 'or')}.`;
}

function hasServingShard({ shards }: KeyspaceInfo): boolean {
  return shards.some(({ hasMajority }) => hasMajority);
}

/** @param more set if a voter may have failed already */
function toleranceOf(toleratedFailures: number, voters: number, more: string): string {
  if (voters === 1) return 'The cluster has only one voter. With three voters, it would survive the failure of one.';
  if (toleratedFailures === 0) return `If one${more} voter fails, the cluster goes down.`;
  return `It keeps working if ${toleratedFailures === 1 ? `one${more} voter fails` : `up to ${toleratedFailures}${more} voters fail`}.`;
}
