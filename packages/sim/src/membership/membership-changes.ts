/**
 * Membership changes during faults: from time to time, a leader is asked for a random one. Each half of the new
 * membership must keep a majority of nodes with all their data.
 */
import type { Random } from '@kvorum/server/internal/env/env.js';
import type { ShardLoop } from '@kvorum/server/internal/shard/shard-loop.js';
import { DEFAULT_SHARD } from '@kvorum/server/internal/registry/placement.js';
import type { Machine } from '../machine/machine.js';
import type { SimCluster } from '../sim-cluster.js';
import { chance, exponential } from '../world/chance.js';
import type { Tally } from '../world/tally.js';
import { type Drawn, drawChange, type MembershipKind, membershipKinds } from './draw-change.js';
import { isMinorityLost, type MemberBook } from './member-book.js';

export interface MembershipChangesDeps {
  readonly cluster: SimCluster;
  readonly book: MemberBook;
  readonly random: Random;
  /** Counts changes that were made. */
  readonly faults: Tally;
  /** Counts answers. */
  readonly counts: Tally;
}

export interface MembershipChangesOptions {
  /** Mean time between changes; 0 for none. */
  readonly membershipEveryMs: number;
  readonly electionTimeoutMs: number;
  readonly requestTimeoutMs: number;
}

/** A change that removes its leader is repeated at its successors this many times. */
const ASKED_AGAIN_MAX = 5;
const SYSTEM_SHARE = 0.15;
/** Mean time between changes while the run waits for the kinds that it lacks. */
const HURRIED_MS = 50;

export class MembershipChanges {
  readonly #deps: MembershipChangesDeps;
  readonly #options: MembershipChangesOptions;
  readonly #made = new Set<MembershipKind>();
  #isStopped = false;
  #isHurried = false;

  constructor(deps: MembershipChangesDeps, options: MembershipChangesOptions) {
    this.#deps = deps;
    this.#options = options;
  }

  start(): void {
    const { cluster, random } = this.#deps;
    if (this.#options.membershipEveryMs === 0) return;
    const meanMs = this.#isHurried ? HURRIED_MS : this.#options.membershipEveryMs;
    cluster.queue.after(exponential(random, meanMs), () => {
      if (this.#isStopped) return;
      const shard = chance(random, SYSTEM_SHARE) ? 0 : DEFAULT_SHARD;
      this.#ask(shard, (machine, loop) => this.#draw(shard, machine, loop));
      this.start();
    });
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Whether each kind of change was made that can be. To replace a voter needs a leader and two other sound nodes. */
  get isDone(): boolean {
    const isSmall = this.#sound().length < 3;
    return membershipKinds.every((kind) => this.#made.has(kind) || (isSmall && kind === 'replace voter'));
  }

  /** From now on changes come quickly, and prepare the kinds that are missing. */
  hurry(): void {
    this.#isHurried = true;
  }

  /** Asks the leader, in its own process and time. */
  #ask(shard: number, draw: (machine: Machine, loop: ShardLoop) => Drawn | undefined, asked = 1): void {
    const machine = this.#deps.cluster.leaderOf(shard);
    const { processor, shards: loop } = machine ?? {};
    if (machine === undefined || processor === undefined || loop === undefined) return;
    processor.input(() => {
      const drawn = this.#isStopped ? undefined : draw(machine, loop);
      if (drawn === undefined) return;
      if (drawn.kind === 'transfer leader') this.#transfer(shard, machine, loop, drawn.to);
      else this.#change(shard, machine, loop, drawn, asked);
    });
  }

  #draw(shard: number, machine: Machine, loop: ShardLoop): Drawn | undefined {
    const { random } = this.#deps;
    const replica = loop.shard(shard);
    if (replica === undefined) return undefined;
    const sound = this.#sound();
    const confState = replica.raw.confState();
    return drawChange({ random, confState, leader: machine.id, sound, made: this.#made, isHurried: this.#isHurried });
  }

  #sound(): number[] {
    const { book, cluster } = this.#deps;
    const lost = book.lost();
    return cluster.machines.map(({ id }) => id).filter((id) => !lost.has(id));
  }

  #change(
    shard: number,
    machine: Machine,
    loop: ShardLoop,
    drawn: Exclude<Drawn, { to: number }>,
    asked: number,
  ): void {
    const { book, cluster, counts } = this.#deps;
    const { kind, change } = drawn;
    const raw = loop.shard(shard)?.raw;
    const preview = raw?.previewConfChange(change);
    if (raw === undefined || preview === undefined) return;
    if (preview.problem !== null) {
      counts.add(`membership not asked: ${preview.problem.kind}`);
      return;
    }
    if (!isMinorityLost(preview.confState, book.lost())) return;
    cluster.log.add('--', `ask ${machine.name} shard ${shard}: ${kind} ${JSON.stringify(preview.confState)}`);
    const answer = loop.requests(shard).changeMembership(change, this.#options.requestTimeoutMs);
    const { term, lastIndex } = raw.basicStatus();
    const wanted = { shard, target: preview.confState, term, upTo: lastIndex };
    book.want(wanted);
    void answer.then((result) => {
      const reason = result.kind === 'applied' ? '' : ` ${result.reason}`;
      cluster.log.add('--', `${machine.name} shard ${shard}: ${kind} ${result.kind}${reason}`);
      counts.add(`membership ${result.kind}${reason}`);
      if (result.kind === 'applied') this.#count(kind);
      if (result.kind !== 'refused') return;
      book.forget(wanted);
      if (result.reason !== 'handingOver' || asked > ASKED_AGAIN_MAX) return;
      cluster.queue.after(this.#options.electionTimeoutMs / 2, () => this.#ask(shard, () => drawn, asked + 1));
    });
  }

  #transfer(shard: number, machine: Machine, loop: ShardLoop, to: number): void {
    const { cluster, counts } = this.#deps;
    cluster.log.add('--', `ask ${machine.name} shard ${shard}: transfer leader to ${to}`);
    void loop
      .requests(shard)
      .transferLeader(to, this.#options.requestTimeoutMs)
      .then((result) => {
        counts.add(`transfer ${result.kind}`);
        if (result.kind === 'transferred') this.#count('transfer leader');
      });
  }
  #count(kind: MembershipKind): void {
    this.#made.add(kind);
    this.#deps.faults.add(`membership: ${kind}`);
  }
}
