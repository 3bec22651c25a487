/**
 * A leader that does not hear a member cannot give it data, and one that is cut off from the system shard can neither
 * check rights nor repair its shard. So it transfers its leadership to a voter that is better off, in every kind of
 * shard. Only a strictly better voter gets it, so with the same links it never comes back.
 *
 * Distance is the last criterion: a far leader transfers to a near voter that is no worse off. The planner does that for
 * placed shards, unless the leader that it wants is down.
 */
import type { Clock, Log } from '../env/env.js';
import { nearest } from '../placement/distances.js';
import { isPlaced } from '../registry/placement.js';
import type { Registry } from '../registry/registry.js';
import { isMajority, membersOf } from '../shard/configuration/membership.js';
import type { Replica } from '../shard/replica.js';
import type { HungDisks } from './hung-disks.js';
import { lacksSomething, type Links, type Reach } from './links.js';
import { memberViews } from './member-views.js';
import type { RecentIndex } from './recent-index.js';
import { isFit } from './unfit-leader.js';

/** The pause after a transfer doubles up to this many periods, in case it fails or something else reverses it. */
const PAUSE_PERIODS_MAX = 64;
/** After this many pauses without a transfer, the pause is one period again. */
const CALM_PAUSES = 4;

export interface BetterLeaderDeps {
  readonly clock: Clock;
  readonly log: Log;
  readonly links: Links;
  readonly disks: Pick<HungDisks, 'mayLead'>;
  readonly recentIndex: Pick<RecentIndex, 'of'>;
}

/** One per node, for all shards that it leads. */
export class BetterLeader {
  readonly #deps: BetterLeaderDeps;
  readonly #terms = new WeakMap<Replica, { readonly term: number; readonly sinceMs: number }>();
  readonly #transfers = new WeakMap<Replica, { readonly atMs: number; readonly pauseMs: number }>();

  constructor(deps: BetterLeaderDeps) {
    this.#deps = deps;
  }

  /** Call it twice per election timeout. */
  look(replicas: Iterable<Replica>, registry: Registry): void {
    const { clock, disks, links } = this.#deps;
    const { own } = links;
    const rivals: number[] = [];
    for (const replica of replicas) {
      const { raw } = replica;
      if (!replica.isLeader || !replica.isServing) continue;
      if (this.#terms.get(replica)?.term !== raw.term)
        this.#terms.set(replica, { term: raw.term, sinceMs: clock.nowMs() });
      const confState = raw.confState();
      const voters = confState.voters.filter(
        (id) => id !== raw.id && own.hears(id) && isFit(id, registry.nodes, disks),
      );
      const nearer = nearerVoters(replica, voters, registry, own);
      const better = lacksSomething(own, membersOf(confState)) ? voters : nearer;
      if (better.length === 0) continue;
      rivals.push(...better);
      if (this.#isDue(replica)) this.#handOver(replica, better, nearer, registry);
    }
    links.look(rivals);
  }

  /** A new leader first gets the time to remove the previous one, which may be why it leads. */
  #isDue(replica: Replica): boolean {
    const { clock, links } = this.#deps;
    const { sinceMs = 0 } = this.#terms.get(replica) ?? {};
    const { atMs = 0, pauseMs = 0 } = this.#transfers.get(replica) ?? {};
    return clock.nowMs() >= Math.max(sinceMs + links.periodMs, atMs + pauseMs);
  }

  #handOver(replica: Replica, voters: readonly number[], nearer: readonly number[], registry: Registry): void {
    const { clock, links, log, recentIndex } = this.#deps;
    const { raw, shard } = replica;
    const status = replica.membershipStatus();
    if (!raw.isLeader || status.transferringTo !== undefined) return;
    const { confState } = status;
    const members = membersOf(confState);
    const { lastIndex } = raw.basicStatus();
    const views = memberViews({ ...status, leader: raw.id, lastIndex, recentIndex: recentIndex.of(raw) });
    const [best] = voters
      .map((id) => ({ id, ...links.compare(id, members), stays: staysVoter(registry, shard, id) }))
      .filter(({ id, lead }) => lead > 0 || (lead === 0 && nearer.includes(id) && links.isReady(id)))
      .filter(({ id, hears }) => views.get(id)?.isCaughtUp === true && canWin(replica, hears))
      .sort((a, b) => b.lead - a.lead || Number(b.stays) - Number(a.stays));
    if (best === undefined) return;
    const { own } = links;
    const why = own.isCutOff ? 'this node is cut off from the leader of the cluster' : 'it reaches more nodes';
    const what = `handing the leadership of a shard to node ${best.id}`;
    const unreached = members.filter((id) => !own.hears(id)).join(', ');
    if (best.lead === 0) log.info(`${what}, because this node is far from the other voters`, { shard });
    else log.warn(`${what}, because ${why}; check the network: kvorum health`, { shard, unreached });
    const last = this.#transfers.get(replica);
    const isAgain = last !== undefined && clock.nowMs() < last.atMs + CALM_PAUSES * last.pauseMs;
    const pauseMs = isAgain ? Math.min(2 * last.pauseMs, PAUSE_PERIODS_MAX * links.periodMs) : links.periodMs;
    this.#transfers.set(replica, { atMs: clock.nowMs(), pauseMs });
    replica.notifyCore(() => raw.transferLeader(best.id));
  }
}

/** Those of the `fit` voters that should lead in place of this node, for their distance alone. */
function nearerVoters(replica: Replica, fit: readonly number[], registry: Registry, own: Reach): readonly number[] {
  const { membership, raw, shard } = replica;
  const planned = registry.placement.shards.get(shard)?.wanted[0];
  if (membership.isChosen || (isPlaced(shard) && (planned === undefined || own.hears(planned)))) return [];
  const staying = fit.filter((id) => staysVoter(registry, shard, id));
  const near = nearest(registry.nodes, raw.confState().voters, [raw.id, ...staying]);
  return near.includes(raw.id) ? [] : near;
}

function staysVoter({ nodes, placement }: Registry, shard: number, nodeId: number): boolean {
  const row = nodes.get(nodeId);
  return placement.shards.get(shard)?.wanted.includes(nodeId) ?? (row?.state === 'active' && row.pin !== 'learner');
}

/** A voter can hear more nodes than its leader, and yet too few of those that vote. */
function canWin({ raw }: Replica, hears: (nodeId: number) => boolean): boolean {
  const { voters, votersOutgoing } = raw.confState();
  return [voters, votersOutgoing].every((half) => half.length === 0 || isMajority(half, hears));
}
