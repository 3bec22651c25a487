/**
 * What the checker of lifetimes must know about a run, from samples: when no quorum could renew a lease, when nobody
 * led, and when wall clocks were allowed to decide.
 */
import { jointVoteResult } from '@kvorum/core/raft/quorum/joint.js';
import { KEY_TIME_LEVEL } from '@kvorum/core/kv/feature-level.js';
import type { Replica } from '@kvorum/server/internal/shard/replica.js';
import { DEFAULT_SHARD } from '@kvorum/server/internal/registry/placement.js';
import type { SimCluster } from '../sim-cluster.js';
import type { Machine } from './machine.js';

export interface Span {
  readonly fromMs: number;
  toMs: number;
}

export class TimeRecord {
  /** Throughout each, no node could reach a quorum. Only from the feature level on at which leases notice that. */
  readonly outages: Span[] = [];
  readonly leaderless: Span[] = [];
  /** A node had not learned the time since its start, and clocks had been wrong enough to mislead a majority. */
  readonly misledStarts: Span[] = [];
  /** When all nodes first knew the time. */
  allCaughtUpMs = Number.POSITIVE_INFINITY;
  readonly #cluster: SimCluster;
  #last = { atMs: 0, outage: '', starts: 0 };
  #hasKeyTime = false;
  readonly #wallOffsets = new Map<Machine, number>();
  /** Machines whose wall clock has jumped. */
  readonly #jumped = new Set<Machine>();
  /** A stop may have counted too little, so the readings of nodes that missed it are ahead. */
  #hasJumpedBack = false;
  #hasDrifted = false;
  #hasHadOneVoter = false;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
  }

  /** Takes a sample. */
  look(): void {
    const { machines, queue } = this.#cluster;
    const span = { fromMs: this.#last.atMs, toMs: queue.nowMs };
    const replicas = machines.map(replicaOf);
    for (const machine of machines) this.#lookAtClocks(machine);
    const leaders = replicas.filter((replica) => replica?.isLeader === true && replica.time.allows === 'everything');
    this.#hasKeyTime ||= leaders.some((leader) => (leader?.machine?.featureLevel ?? 0) >= KEY_TIME_LEVEL);
    const outage = this.#hasKeyTime ? this.#outage() : '';
    if (outage !== '' && outage === this.#last.outage) extend(this.outages, span);
    if (leaders.length === 0) extend(this.leaderless, span);
    const faults = this.#jumped.size + (this.#hasJumpedBack ? 1 : 0);
    const mayMislead = this.#hasDrifted || faults >= (this.#hasHadOneVoter ? 1 : 2);
    const isStarting = replicas.some((replica) => replica?.time.hasCaughtUp !== true);
    if (this.#hasKeyTime && !isStarting) this.allCaughtUpMs = Math.min(this.allCaughtUpMs, queue.nowMs);
    // A quick start can begin and end between two samples.
    const starts = machines.reduce((sum, machine) => sum + machine.starts, 0);
    if (mayMislead && (isStarting || starts !== this.#last.starts)) extend(this.misledStarts, span);
    this.#last = { atMs: queue.nowMs, outage, starts };
  }

  #lookAtClocks(machine: Machine): void {
    const { rate, lookMsMax, wallOffsetMs } = machine.pace;
    const beforeMs = this.#wallOffsets.get(machine) ?? 0;
    this.#wallOffsets.set(machine, wallOffsetMs);
    if (wallOffsetMs !== beforeMs) this.#jumped.add(machine);
    this.#hasJumpedBack ||= wallOffsetMs < beforeMs;
    this.#hasDrifted ||= rate !== 1 || lookMsMax > 0;
    this.#hasHadOneVoter ||= replicaOf(machine)?.raw.confState().voters.length === 1;
  }

  /** Empty if some node can reach a quorum. Otherwise a text that changes with every start and every link. */
  #outage(): string {
    const { machines, network } = this.#cluster;
    const running = machines.filter(({ processor, isOn }) => isOn && processor?.isPaused === false);
    const links = running.map((machine) => {
      const reached = running.filter(
        ({ name }) =>
          name === machine.name || !(network.isCut(machine.name, name) || network.isCut(name, machine.name)),
      );
      return { machine, ids: reached.map(({ nodeId }) => nodeId) };
    });
    const hasQuorum = links.some(({ machine, ids }) => {
      const { voters = [], votersOutgoing = [] } = replicaOf(machine)?.raw.confState() ?? {};
      const votes = { vote: (id: number) => ids.includes(id) };
      return voters.length > 0 && jointVoteResult({ incoming: voters, outgoing: votersOutgoing }, votes) === 'won';
    });
    return hasQuorum ? '' : `outage ${links.map(({ machine, ids }) => `${machine.starts}:${ids.join()}`).join(' ')}`;
  }
}

/** The parts of the spans that lie between two moments. */
export function spansWithin(spans: readonly Span[], fromMs: number, toMs: number): Span[] {
  return spans
    .map((span) => ({ fromMs: Math.max(span.fromMs, fromMs), toMs: Math.min(span.toMs, toMs) }))
    .filter((span) => span.fromMs < span.toMs);
}

function replicaOf({ shards, isOn }: Machine): Replica | undefined {
  return isOn ? shards?.shard(DEFAULT_SHARD) : undefined;
}

function extend(spans: Span[], span: Span): void {
  const last = spans.at(-1);
  if (last?.toMs === span.fromMs) last.toMs = span.toMs;
  else spans.push({ ...span });
}
