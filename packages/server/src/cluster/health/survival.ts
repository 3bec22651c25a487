/**
 * The one definition of "works": a voter works unless it has a fault, and a majority counts if one of its voters reaches
 * the rest. `health`, `can-stop`, the description of a keyspace, the metrics and the choice to pause a replica all count
 * with {@link survivalOf}, so that they agree. Pure.
 *
 * A full voter has a fault only while its shard still takes puts. A shard must keep its majority at every
 * step of a move: while a replica moves from node 3 to node 4, both
 * the nodes 1, 2, 3 and the nodes 1, 2, 4 need one.
 */
import { quorumOf } from '@kvorum/core/raft/quorum/majority.js';
import type { NodeRow } from '../../registry/registry.js';

/**
 * Why a voter does not help its shard. `hung`: its log has something to write, and makes no progress. `storeHung`:
 * the same for a store. `behind`: it is catching up, or hears no leader. `full`: it takes no puts.
 */
export type VoterFault = 'away' | 'noReplica' | 'corrupt' | 'hung' | 'storeHung' | 'behind' | 'full';

/** A voter with one of these still votes. */
const VOTING_FAULTS: ReadonlySet<VoterFault> = new Set(['storeHung', 'behind', 'full']);

export type Link = readonly [nodeId: number, nodeId: number];

/** The voters of a shard of any kind. */
export interface ShardVotes {
  readonly shard: number;
  readonly keyspace: string;
  readonly voters: readonly number[];
  /** The old voters of a joint configuration; otherwise empty. */
  readonly votersOutgoing: readonly number[];
  /** The voters after the moves that can happen at any moment. */
  readonly votersNext: readonly number[];
  /** The voters after the move that runs now, if the plan has changed since it began. */
  readonly votersBetween?: readonly number[];
  readonly faults: ReadonlyMap<number, VoterFault>;
  /** Pairs of these nodes that answer, but have no connection to each other. */
  readonly brokenLinks?: readonly Link[];
  /** It has a majority, perhaps only with voters that are connected but do not answer. No stop may rely on those. */
  readonly hasConnectedMajority?: boolean;
  readonly isSplitting?: boolean;
}

export interface Survival {
  /** The shards that have no working majority, or can lose it by a move. */
  readonly stopped: readonly ShardVotes[];
  /** How many more nodes may fail, whichever they are. */
  readonly toleratedFailures: number;
}

/** What is left of the shards without these nodes. */
export function survivalOf(shards: readonly ShardVotes[], without: readonly number[] = []): Survival {
  const spare = shards.map((shard) => spareVoters(shard, without));
  return {
    stopped: shards.filter((_, at) => (spare[at] ?? 0) < 0),
    toleratedFailures: shards.length === 0 ? 0 : Math.max(0, Math.min(...spare)),
  };
}

/** Whether a shard can elect a leader as it is. */
export function hasMajority(shard: ShardVotes): boolean {
  if (shard.hasConnectedMajority) return true;
  const faults = new Map([...shard.faults].filter(([, fault]) => !VOTING_FAULTS.has(fault)));
  return spareVoters({ ...shard, faults, votersBetween: shard.voters, votersNext: shard.voters }, []) >= 0;
}

/** The zones whose failure stops a shard. Nodes without a zone count as the zone `''`. */
export function neededZones(
  shards: readonly ShardVotes[],
  nodes: readonly Pick<NodeRow, 'nodeId' | 'zone'>[],
): readonly string[] {
  const zones = [...new Set(nodes.map(({ zone }) => zone))].sort();
  return zones.filter((zone) => survivalOf(shards, nodesIn(zone, nodes)).stopped.length > 0);
}

export function nodesIn(zone: string, nodes: readonly Pick<NodeRow, 'nodeId' | 'zone'>[]): readonly number[] {
  return nodes.flatMap((node) => (node.zone === zone ? node.nodeId : []));
}

/** How many more nodes may fail, whichever they are; negative without a majority. */
function spareVoters(shard: ShardVotes, without: readonly number[]): number {
  const { voters, votersOutgoing, votersNext, votersBetween = voters, faults, brokenLinks = [] } = shard;
  if (brokenLinks.length === 0) return spareByCount(shard, without);
  const present = [...voters, ...votersOutgoing];
  const survives = (down: readonly number[]): boolean => {
    const canLead = (id: number): boolean => {
      const unreached = brokenLinks.flatMap(([a, b]) => (a === id ? b : b === id ? a : []));
      return !faults.has(id) && !down.includes(id) && spareByCount(shard, [...down, ...unreached]) >= 0;
    };
    return [present, votersBetween, votersNext].every((ids) => ids.some(canLead));
  };
  // Now it matters which nodes fail. A shard has few voters, so all sets are tried, the smaller ones first.
  const nodes = [...new Set([...present, ...votersBetween, ...votersNext])];
  const survivesAny = (count: number, down: readonly number[], from: number): boolean =>
    count === 0 ? survives(down) : nodes.every((id, at) => at < from || survivesAny(count - 1, [...down, id], at + 1));
  let spare = -1;
  while (spare < nodes.length && survivesAny(spare + 1, without, 0)) spare += 1;
  return spare;
}

/** Working voters beyond a majority, in the worst configuration. */
function spareByCount(shard: ShardVotes, without: readonly number[]): number {
  const { voters, votersOutgoing, votersNext, votersBetween = voters, faults } = shard;
  const failing = (ids: readonly number[]): number => ids.filter((id) => faults.has(id) || without.includes(id)).length;
  const spare = (size: number, failed: number): number => size - failed - quorumOf(size);
  // A move goes on after the answer. It changes one voter at a time, in an order that is not known here.
  const staying = voters.filter((id) => votersNext.includes(id) && votersBetween.includes(id));
  const moving = [...new Set([...voters, ...votersBetween, ...votersNext])].filter((id) => !staying.includes(id));
  const lengths = [voters.length, votersBetween.length, votersNext.length];
  const smallest = Math.min(...lengths);
  const sizes = Array.from({ length: Math.max(...lengths) - smallest + 1 }, (_, more) => smallest + more);
  return Math.min(
    ...sizes.map((size) => spare(size, failing(staying) + Math.min(size - staying.length, failing(moving)))),
    ...(votersOutgoing.length === 0 ? [] : [spare(votersOutgoing.length, failing(votersOutgoing))]),
  );
}
