/** Calls of users and operators at the nodes, whose processes may pause or end at any time. */
import { KvorumError } from '@kvorum/protocol';
import type { Random } from '@kvorum/server/internal/env/env.js';
import { executeOf, type Server } from '@kvorum/server/internal/node/server.js';
import type { Caller } from '@kvorum/server/internal/rights/caller.js';
import type { RightsStore } from '@kvorum/server/internal/rights/rights-store.js';
import { createKv } from '@kvorum/server/internal/service/kv-facade.js';
import type { KvService } from '@kvorum/server/internal/service/kv-service.js';
import type { Use } from '../checkers/rights.js';
import type { Machine } from '../machine/machine.js';
import type { Violate } from '../run-report.js';
import type { SimCluster } from '../sim-cluster.js';
import { textOf } from '../words.js';
import { exponential, pick } from '../world/chance.js';

/** How often a caller checks that the node of its call is still running. */
const LOOK_EVERY_MS = 500;

export interface Answered<Value> extends Use {
  /** Undefined unless the code is `ok`. */
  readonly value: Value | undefined;
  /** The call and its error; undefined if the code is `ok`. */
  readonly problem: string | undefined;
  /** How much more time has passed on the node's clock than in the simulation. */
  readonly gainedMs: number;
}

export interface NodeCallsDeps {
  readonly cluster: SimCluster;
  readonly random: Random;
  readonly violate: Violate;
}

/** What a call can use of its node. */
export interface AtNode {
  readonly node: Server;
  readonly rights: RightsStore;
  readonly as: (caller: Caller, keyspace?: string) => KvService;
}

export class NodeCalls {
  isStopped = false;
  readonly #deps: NodeCallsDeps;

  constructor(deps: NodeCallsDeps) {
    this.#deps = deps;
  }

  /** Without those that have a corrupt replica. */
  get up(): readonly Machine[] {
    return this.#deps.cluster.machines.filter(({ isUp, misreader }) => isUp && !misreader.hasMisread);
  }

  /** Waits for a random time. Never resolves once the calls are stopped, which ends every loop. */
  sleep(meanMs: number): Promise<void> {
    const { cluster, random } = this.#deps;
    return new Promise((resolve) =>
      cluster.queue.after(exponential(random, meanMs), () => this.isStopped || resolve()),
    );
  }

  /** Never rejects. The code is `NONE` if no node runs, or if its process ends. Default: any node. */
  call<Value>(name: string, work: (node: AtNode) => Promise<Value>, at = this.#any()): Promise<Answered<Value>> {
    const { cluster, violate } = this.#deps;
    const { queue, log } = cluster;
    const { node, processor, rights } = at ?? {};
    const [what, begunMs] = [`${name} at ${at?.name}`, queue.nowMs];
    const unanswered = {
      what,
      begunMs,
      answeredMs: begunMs,
      code: 'NONE',
      value: undefined,
      problem: `${what}: no answer`,
      gainedMs: 0,
    };
    if (node === undefined || processor === undefined || rights === undefined || this.isStopped)
      return Promise.resolve(unanswered);
    const aheadMs = processor.shownMs - begunMs;
    log.add('users', `ask ${what}`);
    return new Promise((resolve) => {
      const look = (): void => {
        if (processor.isDead) resolve(unanswered);
        else looking = queue.after(LOOK_EVERY_MS, look);
      };
      let looking = queue.after(LOOK_EVERY_MS, look);
      const answer = (code: string, value?: Value, problem?: string): void => {
        if (processor.isDead) return;
        looking.cancel();
        log.add('users', `told ${what}: ${code}`);
        const answeredMs = queue.nowMs;
        resolve({
          what,
          begunMs,
          answeredMs,
          code,
          value,
          problem,
          gainedMs: processor.shownMs - answeredMs - aheadMs,
        });
      };
      const fail = (error: unknown): void => {
        if (!(error instanceof KvorumError) && !processor.isDead) violate('typed errors', `${what}: ${textOf(error)}`);
        answer(error instanceof KvorumError ? error.code : 'BUG', undefined, `${what}: ${String(error)}`);
      };
      const as = (caller: Caller, keyspace?: string): KvService =>
        createKv((operation, request, call) => executeOf(node)(operation, request, { ...call, caller }), keyspace);
      processor.input(() => void work({ node, rights, as }).then((value) => answer('ok', value), fail));
    });
  }

  #any(): Machine | undefined {
    const { up } = this;
    return up.length === 0 ? undefined : pick(this.#deps.random, up);
  }
}
