/** Whether some nodes may be stopped or erased now, and why not. Pure. */
import { quorumOf } from '@kvorum/core/raft/quorum/majority.js';
import { KvorumError } from '@kvorum/protocol';
import type { ClusterMember, StopAnswer, StopObstacle, StopQuestion } from '../../membership/cluster-service.js';
import { DEFAULT_SHARD, SYSTEM_SHARD } from '../../registry/placement.js';
import type { ClusterVotes, Reports } from '../keyspaces/keyspace-view.js';
import { noSuchNode } from '../member-errors.js';
import { nodesIn, type ShardVotes, survivalOf, type VoterFault } from './survival.js';
import { counted, listed, namesOf } from './words.js';

const faultWords: Readonly<Record<VoterFault, string>> = {
  away: 'does not answer',
  noReplica: 'has no running replica',
  corrupt: 'has a corrupt replica',
  hung: 'has a disk that hangs',
  storeHung: 'has a disk that hangs',
  behind: 'has not caught up with a leader',
  full: 'has no room for more data',
};

/** The ids of the nodes that a question is about, ascending. A mistyped node or zone must not get a yes. */
export function askedNodes({ nodes = [], zone }: StopQuestion, members: readonly ClusterMember[]): readonly number[] {
  if (!Array.isArray(nodes) || (nodes.length === 0 && zone === undefined)) {
    const allowed = 'a list of node ids, a zone, or both';
    throw new KvorumError('INVALID_ARGUMENT', `no nodes to check; give ${allowed}`, { field: 'nodes', allowed });
  }
  for (const id of nodes) if (!members.some(({ nodeId }) => nodeId === id)) throw noSuchNode(id, members);
  const inZone = zone === undefined ? [] : nodesIn(zone, members);
  if (zone !== undefined && inZone.length === 0) {
    const allowed = [...new Set(members.flatMap((member) => member.zone || []))].sort().join(', ') || 'none';
    const message = `no node is in the zone ${JSON.stringify(zone)} (zones: ${allowed})`;
    throw new KvorumError('NODE_NOT_FOUND', message, { field: 'zone', allowed });
  }
  return [...new Set([...nodes, ...inZone])].sort((a, b) => a - b);
}

export function answerStop(
  { serving, loading }: ClusterVotes,
  reports: Reports,
  nodes: readonly number[],
  erase: boolean,
): StopAnswer {
  const { stopped, toleratedFailures } = survivalOf(serving, nodes);
  const blocked = new Map(stopped.map((shard) => [shard, noMajority(shard, nodes)]));
  // A stop only delays a restore, unless the node's data is in memory.
  const erased = nodes.filter((id) => erase || reports.get(id)?.get(DEFAULT_SHARD)?.isInMemory === true);
  for (const shard of survivalOf(loading, erased).stopped) {
    const needed = shard.voters.filter((id) => erased.includes(id));
    if (needed.length > 0) blocked.set(shard, `a restore or recovery still needs the data of ${nodeNames(needed)}`);
  }
  for (const shard of serving) {
    if (!blocked.has(shard) && losesLastDisk(shard, reports, erased))
      blocked.set(shard, 'the working replicas that are left would all be in memory');
  }
  const canStop = blocked.size === 0;
  const margin = toleratedFailures === 0 ? 'no other node' : counted(toleratedFailures, 'more node');
  const endsSplit = serving.some(({ isSplitting, voters }) => isSplitting && voters.some((id) => nodes.includes(id)));
  const note = endsSplit ? ' This cancels a running split, which starts again later.' : '';
  const summary = canStop
    ? `You can ${erase ? 'erase' : 'stop'} ${nodeNames(nodes)}: every shard keeps a working majority. After that, ${margin} may fail.${note}`
    : `Do not ${erase ? 'erase' : 'stop'} ${nodeNames(nodes)} now: ${counted(blocked.size, 'shard')} would be ${stopped.length === blocked.size ? 'without a working majority' : 'at risk'}.`;
  return { canStop, nodes, summary, obstacles: obstaclesOf(blocked) };
}

function noMajority(shard: ShardVotes, nodes: readonly number[]): string {
  const { voters, votersOutgoing, votersNext, faults, brokenLinks = [] } = shard;
  for (const half of [voters, votersOutgoing].filter(({ length }) => length > 0)) {
    const others = half.filter((id) => !nodes.includes(id));
    const causes = [...faults].flatMap(([id, fault]) => (others.includes(id) ? `node ${id} ${faultWords[fault]}` : []));
    const [left, needed] = [others.length - causes.length, quorumOf(half.length)];
    const figures = `${left} of ${counted(half.length, 'voter')} would work, and ${needed} ${needed === 1 ? 'is' : 'are'} needed`;
    if (left < needed) return [figures, ...causes].join('; ');
  }
  if (survivalOf([{ ...shard, brokenLinks: [] }], nodes).stopped.length === 0) {
    const left = brokenLinks.filter((link) => !link.some((id) => nodes.includes(id)));
    return ['no voter would reach a majority', ...left.map((link) => `${nodeNames(link)} have no connection`)].join(
      '; ',
    );
  }
  return voters.length === 0
    ? 'the voters are not known yet'
    : `the majority could be lost during the move to ${nodeNames(votersNext)}`;
}

function losesLastDisk({ shard, voters, faults }: ShardVotes, reports: Reports, erased: readonly number[]): boolean {
  const onDisk = voters.filter(
    (id) => (faults.get(id) ?? 'full') === 'full' && reports.get(id)?.get(shard)?.isInMemory !== true,
  );
  return onDisk.length > 0 && onDisk.every((id) => erased.includes(id));
}

/** Shards with the same reason share a sentence, so that one dead node gives one line. */
function obstaclesOf(blocked: ReadonlyMap<ShardVotes, string>): readonly StopObstacle[] {
  return [...new Set(blocked.values())].map((reason) => {
    const shards = [...blocked].flatMap(([{ shard: id, keyspace }, own]) => (own === reason ? { id, keyspace } : []));
    const ofKeys = shards.filter(({ id }) => id !== SYSTEM_SHARD);
    const keyspaces = [...new Set(ofKeys.map(({ keyspace }) => keyspace))].map((name) => ({ name }));
    const names = [
      ...(ofKeys.length < shards.length ? ['the system shard'] : []),
      ...(ofKeys.length > 0 ? [`${counted(ofKeys.length, 'shard')} of ${namesOf(keyspaces)}`] : []),
    ];
    return { shards, message: `${listed(names, 'and')}: ${reason}` };
  });
}

function nodeNames(nodeIds: readonly number[]): string {
  return `${nodeIds.length === 1 ? 'node' : 'nodes'} ${listed(nodeIds.map(String), 'and')}`;
}
