/**
 * Operators of the cluster: from time to time, one asks any node for a membership change, like `kvorum promote` or
 * `kvorum remove`. The cluster does it, or refuses with a reason.
 */
import type { ClusterMember, ClusterService, ClusterView } from '@kvorum/server/internal/membership/cluster-service.js';
import type { Random } from '@kvorum/server/internal/env/env.js';
import { KvorumError } from '@kvorum/protocol';
import type { Machine } from '../machine/machine.js';
import type { Violate } from '../run-report.js';
import type { SimCluster } from '../sim-cluster.js';
import { textOf } from '../words.js';
import { chance, exponential, pick } from '../world/chance.js';
import type { Tally } from '../world/tally.js';
import { wantedVotersDrawn } from './draw-founding.js';
import type { MemberBook, VoteMove } from './member-book.js';

export interface OperatorsDeps {
  readonly cluster: SimCluster;
  readonly book: MemberBook;
  readonly random: Random;
  /** Counts changes that were made. */
  readonly faults: Tally;
  /** Counts refusals. */
  readonly counts: Tally;
  readonly violate: Violate;
  /** Starts a machine after some time, if faults are still on. */
  readonly startLater: (machine: Machine) => void;
}

export interface OperatorsOptions {
  /** Mean time between requests; 0 for none. */
  readonly membershipEveryMs: number;
  readonly requestTimeoutMs: number;
}

/** Operators are slower than direct changes of static clusters by this factor. */
const SLOWER = 3;

interface Wish {
  readonly kind: string;
  readonly ask: (service: ClusterService, timeoutMs: number) => Promise<unknown>;
  /** The node that leaves; its machine can be used again afterwards. */
  readonly leaver?: number;
  /** The request may make another node a voter. */
  readonly move?: VoteMove;
}

export class Operators {
  readonly #deps: OperatorsDeps;
  readonly #options: OperatorsOptions;
  #isStopped = false;
  /** Only one request for a number of voters at a time; otherwise it would be unclear which one applies. */
  #isWanting = false;

  constructor(deps: OperatorsDeps, options: OperatorsOptions) {
    this.#deps = deps;
    this.#options = options;
  }

  start(): void {
    const { cluster, random } = this.#deps;
    if (this.#options.membershipEveryMs === 0) return;
    cluster.queue.after(exponential(random, SLOWER * this.#options.membershipEveryMs), () => {
      if (this.#isStopped) return;
      const up = cluster.machines.filter(({ isUp }) => isUp);
      if (up.length > 0) this.#visit(pick(random, up));
      this.start();
    });
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Looks at the members that a node reports, and makes one request. */
  #visit({ node, processor, name }: Machine): void {
    const { cluster, book, counts, faults, violate } = this.#deps;
    const { requestTimeoutMs } = this.#options;
    const visit = async (service: ClusterService): Promise<void> => {
      const wish = this.#isStopped ? undefined : this.#wishFor(await service.members());
      if (wish === undefined || this.#isStopped) return;
      cluster.log.add('--', `operator at ${name}: ${wish.kind}`);
      const takeBack = wish.move === undefined ? undefined : book.requestMove(wish.move);
      await wish.ask(service, requestTimeoutMs).catch((error: unknown) => {
        if (error instanceof KvorumError && error.details.mayHaveHappened === false) takeBack?.();
        throw error;
      });
      faults.add(`operator: ${wish.kind}`);
      if (wish.leaver !== undefined) this.#useAgain(wish.leaver);
    };
    processor?.input(() => {
      if (node === undefined) return;
      visit(node.cluster).catch((error: unknown) => {
        if (error instanceof KvorumError) counts.add(`operator refused: ${error.code}`);
        else violate('typed errors', `an operator was told ${textOf(error)}`);
      });
    });
  }

  #wishFor({ members, wantedVoters }: ClusterView): Wish | undefined {
    const { random, book, cluster } = this.#deps;
    const lost = book.lost();
    // A single voter could be the corrupt replica, until its machine rejoins as a new node.
    const isOneWrong = cluster.machines.some(({ misreader }) => misreader.isArmed);
    const gone = members.filter(({ nodeId, state }) => lost.has(nodeId) && state === 'active');
    // First removes nodes whose data is gone: the cluster cannot know that they will never return.
    if (gone.length > 0 && chance(random, 0.7)) return remove(pick(random, gone));
    if (chance(random, 0.2)) {
      const count = pick(
        random,
        wantedVotersDrawn.filter((one) => one !== wantedVoters),
      );
      return (isOneWrong && count < wantedVoters) || this.#isWanting
        ? undefined
        : { kind: `want ${count} voters`, ask: (service) => this.#want(service, count) };
    }
    const { nodeId, membership } = pick(random, members);
    if (chance(random, 0.2))
      return { kind: 'transfer leader', ask: (service, ms) => service.transferLeader(nodeId, ms) };
    const isLeaving = chance(random, 0.3);
    if (isOneWrong && members.filter((one) => one.membership === 'voter').length === 1) return undefined;
    if (isLeaving) {
      return { kind: 'leave', ask: (service, ms) => service.leave(nodeId, ms), leaver: nodeId, move: { from: nodeId } };
    }
    return membership === 'voter'
      ? { kind: 'demote', ask: (service, ms) => service.demote(nodeId, ms), move: { from: nodeId } }
      : { kind: 'promote', ask: (service, ms) => service.promote(nodeId, ms), move: { to: nodeId } };
  }

  /** Until the outcome is known, the cluster may already aim at the smaller number of voters. */
  async #want(service: ClusterService, count: number): Promise<void> {
    const { book } = this.#deps;
    this.#isWanting = true;
    try {
      const { wantedVoters } = await service.members();
      book.wantVoters(Math.min(wantedVoters, count));
      await service.setWantedVoters(count);
      book.wantVoters(count);
    } finally {
      this.#isWanting = false;
    }
  }

  /** Some machines of nodes that left are wiped; others return with their old data. Both become new nodes. */
  #useAgain(nodeId: number): void {
    const { cluster, random, startLater } = this.#deps;
    const machine = cluster.machines.find((one) => one.nodeId === nodeId);
    if (machine === undefined || this.#isStopped || chance(random, 0.5)) return;
    machine.wipe();
    startLater(machine);
  }
}

function remove({ nodeId }: ClusterMember): Wish {
  return { kind: 'remove', ask: (service, ms) => service.remove(nodeId, ms) };
}
