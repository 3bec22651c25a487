/**
 * Which nodes this one hears, whether it is cut off from the system shard, and the same for the nodes that could lead
 * in its place. It asks those only while it lacks something itself or is a far leader, so a cluster at rest makes no
 * calls.
 *
 * A node is cut off when no majority has confirmed its system shard for nine election timeouts, and at least 9 s. A
 * firewall that blocks only new connections is not noticed.
 */
import type { Clock, Log } from '../env/env.js';
import { SYSTEM_SHARD } from '../registry/placement.js';
import type { Shards } from './all-shards.js';
import { CoalescedTask } from './coalesced-task.js';

/** Shorter differences between nodes mean nothing: connections close and open at different moments. */
const PERIOD_MS_MIN = 3_000;
const PERIOD_TIMEOUTS = 3;
/** Far longer than an election, also with split votes. */
const CUT_OFF_PERIODS = 3;

/** What a node says about itself. */
export interface LinkReport {
  /** The other nodes that it has a connection to. */
  readonly connected: readonly number[];
  /** See {@link Links.isCutOff}. */
  readonly isCutOff: boolean;
  /** It has caught up since its start, and is not stopping. */
  readonly isReady?: boolean;
}

/** A node, and what it can do for a shard as its leader. */
export interface Reach {
  readonly hears: (nodeId: number) => boolean;
  readonly isCutOff: boolean;
  readonly isReady?: boolean;
}

export interface LinksDeps {
  readonly clock: Clock;
  readonly log: Log;
  readonly loop: Pick<Shards, 'shard'>;
  /** The other nodes that this one has a connection to. */
  readonly connected: () => readonly number[];
  /** Undefined if the node does not answer. */
  readonly askLinks: (nodeId: number, timeoutMs: number) => Promise<LinkReport | undefined>;
  readonly fail: (error: unknown) => void;
}

export interface LinksOptions {
  readonly nodeId: number;
  readonly electionTimeoutMs: number;
}

interface SystemContact {
  /** Its term; 0 while it has no leader. */
  readonly ledTerm: number;
  /** Its voters that this node has a connection to. */
  readonly voters: readonly number[];
}

/** One per node. */
export class Links {
  readonly periodMs: number;
  readonly #deps: LinksDeps;
  readonly #options: LinksOptions;
  readonly #task: CoalescedTask;
  /** The system shard at the last look (`autopilot.ts`). */
  #seen: SystemContact = { ledTerm: 0, voters: [] };
  /** Looks are counted instead of time, so that a process that was paused first tries to catch up. */
  #staleLooks = 0;
  #rivals: ReadonlySet<number> = new Set();
  #nextRoundMs = 0;
  /** The last two rounds of questions, by node, with this node's own state at their end. */
  #rounds: readonly ReadonlyMap<number, Reach | undefined>[] = [];
  readonly #answers = new Map<number, { readonly untilMs: number; readonly reach: Promise<Reach | undefined> }>();

  constructor(deps: LinksDeps, options: LinksOptions) {
    this.#deps = deps;
    this.#options = options;
    this.periodMs = Math.max(PERIOD_MS_MIN, PERIOD_TIMEOUTS * options.electionTimeoutMs);
    this.#task = new CoalescedTask(deps, () => this.#askRivals());
  }

  /**
   * No majority has confirmed this node's copy of the system shard for a long time, so the node can neither check
   * rights nor move replicas. That time begins again with each new leader, and each new connection to a voter.
   */
  get isCutOff(): boolean {
    const staleMs = (this.#staleLooks * this.#options.electionTimeoutMs) / 2;
    return staleMs >= (CUT_OFF_PERIODS - 1) * this.periodMs && this.#isStale();
  }

  get own(): Reach {
    return reachOf(this.#options.nodeId, { connected: this.#deps.connected(), isCutOff: this.isCutOff });
  }

  /**
   * Call it twice per election timeout.
   * @param rivals the nodes that might lead a shard better than this one
   */
  look(rivals: readonly number[]): void {
    this.#staleLooks = this.#isStale() ? this.#staleLooks + 1 : 0;
    this.#seen = this.#contact();
    this.#rivals = new Set(rivals);
    if (rivals.length > 0) return this.#task.ask();
    this.#rounds = [];
    this.#nextRoundMs = this.#deps.clock.nowMs() + this.#options.electionTimeoutMs;
  }

  /** Whom a rival has heard for a whole period, and by how much it was better off than this node all that time. */
  compare(nodeId: number, members: readonly number[]): { readonly lead: number; readonly hears: Reach['hears'] } {
    const [first, second] = this.#rounds.map((round) => round.get(nodeId));
    if (first === undefined || second === undefined) return { lead: 0, hears: () => false };
    const owns = [this.own, ...this.#rounds.flatMap((round) => round.get(this.#options.nodeId) ?? [])];
    const itsWorst: Reach = {
      hears: (id) => first.hears(id) && second.hears(id),
      isCutOff: first.isCutOff || second.isCutOff,
    };
    const ownBest: Reach = {
      hears: (id) => owns.some(({ hears }) => hears(id)),
      isCutOff: owns.every(({ isCutOff }) => isCutOff),
    };
    return { lead: rankOf(itsWorst, members) - rankOf(ownBest, members), hears: itsWorst.hears };
  }

  /** Whether a rival has been ready for a whole period. */
  isReady(nodeId: number): boolean {
    return this.#rounds.length === 2 && this.#rounds.every((round) => round.get(nodeId)?.isReady === true);
  }

  /** Whether a leader is better off than this node, so that it would take back a leadership that it gives. */
  async isBehind(leader: number, members: readonly number[]): Promise<boolean> {
    if (!lacksSomething(this.own, members)) return false;
    const known = this.#answers.get(leader);
    const reach = await (known && this.#deps.clock.nowMs() < known.untilMs ? known.reach : this.#ask(leader));
    return reach !== undefined && rankOf(reach, members) > rankOf(this.own, members);
  }

  close(): Promise<void> {
    return this.#task.close();
  }

  #isStale(): boolean {
    const system = this.#deps.loop.shard(SYSTEM_SHARD);
    const { ledTerm, voters } = this.#contact();
    if (system === undefined || (ledTerm !== 0 && ledTerm !== this.#seen.ledTerm)) return false;
    if (voters.some((id) => !this.#seen.voters.includes(id))) return false;
    return (system.freshness.stalenessMs(system.machine?.appliedIndex ?? 0) ?? this.periodMs) >= this.periodMs;
  }

  #contact(): SystemContact {
    const { leader, raw } = this.#deps.loop.shard(SYSTEM_SHARD) ?? {};
    const connected = this.#deps.connected();
    const voters = raw?.confState().voters.filter((id) => connected.includes(id)) ?? [];
    return { ledTerm: leader === undefined ? 0 : (raw?.term ?? 0), voters };
  }

  async #askRivals(): Promise<void> {
    if (this.#deps.clock.nowMs() < this.#nextRoundMs) return;
    const answers = await Promise.all([...this.#rivals].map(async (id) => [id, await this.#ask(id)] as const));
    this.#rounds = [...this.#rounds.slice(-1), new Map([...answers, [this.#options.nodeId, this.own]])];
    this.#nextRoundMs = this.#deps.clock.nowMs() + this.periodMs;
  }

  #ask(nodeId: number): Promise<Reach | undefined> {
    const reach = this.#deps.askLinks(nodeId, this.periodMs / 2).then((report) => report && reachOf(nodeId, report));
    const nowMs = this.#deps.clock.nowMs();
    for (const [id, { untilMs }] of this.#answers) if (untilMs <= nowMs) this.#answers.delete(id);
    this.#answers.set(nodeId, { untilMs: nowMs + this.periodMs, reach });
    return reach;
  }
}

export function lacksSomething({ hears, isCutOff }: Reach, members: readonly number[]): boolean {
  return isCutOff || !members.every(hears);
}

/** A node that is not cut off is better off than any that is. Among equals, the one that hears more members is. */
function rankOf({ hears, isCutOff }: Reach, members: readonly number[]): number {
  return members.filter(hears).length + (isCutOff ? 0 : members.length);
}

function reachOf(nodeId: number, { connected, ...state }: LinkReport): Reach {
  const heard = new Set([nodeId, ...connected]);
  return { hears: (id) => heard.has(id), ...state };
}
