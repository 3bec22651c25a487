/** Operators of keyspaces. They ask any node, and don't wait for each other. Each request may be refused. */
import { KvorumError } from '@kvorum/protocol';
import type { Random } from '@kvorum/server/internal/env/env.js';
import type { ClusterService } from '@kvorum/server/internal/membership/cluster-service.js';
import type { Knobs } from '../knobs.js';
import type { Processor } from '../machine/processor.js';
import type { Violate } from '../run-report.js';
import type { SimCluster } from '../sim-cluster.js';
import { textOf } from '../words.js';
import { chance, exponential, integerIn, pick, spread } from '../world/chance.js';
import type { Tally } from '../world/tally.js';
import { RECIPES_KEYSPACE, shardsOf } from './keyspace-knobs.js';
import type { KeyspaceName } from './keyspace-name.js';
import type { ShardObserver } from './shard-observer.js';

export interface KeyspaceOperatorsDeps {
  readonly knobs: Knobs;
  readonly cluster: SimCluster;
  readonly observer: ShardObserver;
  readonly names: readonly KeyspaceName[];
  readonly random: Random;
  /** Counts requests that succeeded. */
  readonly faults: Tally;
  /** Counts refusals. */
  readonly counts: Tally;
  readonly violate: Violate;
}

interface OpenRequest {
  readonly kind: string;
  readonly about: string;
  readonly processor: Processor;
}

const REPLICAS_MAX = 5;
const RETURN_MS = [500, 6_000] as const;

export class KeyspaceOperators {
  /** With fewer than three replicas, a keyspace does not survive the loss of one. */
  readonly replicasMin: number;
  /** Mostly lower than the number of nodes: otherwise no node could be drained. */
  readonly #replicasMax: number;
  readonly #open = new Set<OpenRequest>();
  #isStopped = false;
  readonly #deps: KeyspaceOperatorsDeps;

  constructor(deps: KeyspaceOperatorsDeps) {
    this.#deps = deps;
    const { nodes, sureFaults } = deps.knobs;
    this.replicasMin = sureFaults.length > 0 ? 3 : 1;
    const spare = pick(deps.random, [1, 1, 2, Number.NEGATIVE_INFINITY]);
    this.#replicasMax = Math.min(REPLICAS_MAX, Math.max(this.replicasMin, 2, nodes - spare));
  }

  get isBusy(): boolean {
    return [...this.#open].some(({ processor }) => !processor.isDead);
  }

  start(): void {
    const { cluster, random, knobs } = this.#deps;
    if (knobs.membershipEveryMs === 0) return;
    cluster.queue.after(exponential(random, knobs.membershipEveryMs), () => {
      if (this.#isStopped) return;
      this.createMissing();
      this.#act();
      this.start();
    });
  }

  stop(): void {
    this.#isStopped = true;
  }

  createMissing(): void {
    const { names, knobs } = this.#deps;
    for (const [at, { name, isFree, loads }] of names.entries()) {
      if (isFree) this.#create(name, shardsOf(knobs, at, loads.length));
    }
    if (this.lacksRecipes) this.#create(RECIPES_KEYSPACE, knobs.shards === 0 ? undefined : knobs.shards);
  }

  get lacksRecipes(): boolean {
    const { knobs, observer } = this.#deps;
    return knobs.recipePrograms > 0 && !observer.registry.placement.keyspaces.has(RECIPES_KEYSPACE);
  }

  alter(name: string, replicas: number): void {
    this.#ask('alter', name, ({ keyspaces }) => keyspaces.alter(name, { replicas }), `${replicas}`);
  }

  /** A late `create` could give the name out again before it is free. */
  drop(name: string): void {
    if (!this.#isCreating(name)) this.#ask('drop', name, ({ keyspaces }) => keyspaces.drop(name));
  }

  /** Takes back whatever keeps the cluster from placing replicas on all nodes. */
  allowAll(): void {
    const { placement, nodes } = this.#deps.observer.registry;
    if (placement.isPaused) this.#resume();
    for (const { nodeId, pin } of nodes.values()) if (pin !== undefined) this.#unpin(nodeId);
  }

  /** Its machine returns as a new node. */
  leave(nodeId: number): void {
    this.#ask('leave', `${nodeId}`, (service) => service.leave(nodeId));
  }

  wantVoters(count: number): void {
    this.#ask('want', `${count} voters`, (service) => service.setWantedVoters(count));
  }

  remove(nodeId: number): void {
    this.#ask('remove', `${nodeId}`, (service) => service.remove(nodeId));
  }

  /** Most requests are taken back soon, so that replicas return to their nodes. */
  #act(): void {
    const { knobs, random, names, observer } = this.#deps;
    const { placement, nodes } = observer.registry;
    const { name } = pick(random, names);
    const { nodeId } = pick(random, [...nodes.values()]);
    const kind = pick(random, ['alter', 'alter', 'alter', 'drain', 'drain', 'drop', 'drop', 'pause', 'leave'] as const);
    if (kind === 'drop') this.drop(name);
    if (kind === 'alter') {
      const before = placement.keyspaces.get(name)?.replicas;
      this.alter(name, this.#drawReplicas());
      if (before !== undefined && chance(random, 0.7)) this.#later(() => this.alter(name, before));
    }
    if (kind === 'drain') {
      this.#ask('demote', `${nodeId}`, (service) => service.demote(nodeId));
      this.#later(() => this.#unpin(nodeId));
    }
    if (kind === 'leave' && !knobs.sureFaults.includes('wipe')) this.leave(nodeId);
    if (kind === 'pause') {
      this.#ask('pause', 'moves', ({ keyspaces }) => keyspaces.pause());
      this.#later(() => this.#resume());
    }
  }

  #create(name: string, shards: number | undefined): void {
    if (this.#isCreating(name)) return;
    const replicas = this.#drawReplicas();
    const words = shards === undefined ? `${replicas}` : `${replicas} in ${shards} shards`;
    this.#ask('create', name, ({ keyspaces }) => keyspaces.create(name, { replicas, shards }), words);
  }

  #resume(): void {
    this.#ask('resume', 'moves', ({ keyspaces }) => keyspaces.resume());
  }

  #unpin(nodeId: number): void {
    this.#ask('unpin', `${nodeId}`, (service) => service.unpin(nodeId));
  }

  #later(act: () => void): void {
    const { cluster, random } = this.#deps;
    cluster.queue.after(spread(random, ...RETURN_MS), () => {
      if (!this.#isStopped) act();
    });
  }

  #drawReplicas(): number {
    const { random } = this.#deps;
    return chance(random, 0.3)
      ? Math.min(3, this.#replicasMax)
      : integerIn(random, this.replicasMin, this.#replicasMax);
  }

  #isCreating(name: string): boolean {
    return [...this.#open].some(
      ({ kind, about, processor }) => kind === 'create' && about === name && !processor.isDead,
    );
  }

  #ask(kind: string, about: string, call: (service: ClusterService) => Promise<unknown>, more = ''): void {
    const { cluster, random, faults, counts, violate } = this.#deps;
    const up = cluster.machines.filter(({ isUp, processor }) => isUp && processor?.isPaused === false);
    const { node, processor, name } = up.length === 0 ? {} : pick(random, up);
    if (node === undefined || processor === undefined) return;
    const request = { kind, about, processor };
    const log = (what: string): void => cluster.log.add('--', `operator at ${name}: ${kind} ${about} ${what}`);
    const succeeded = (): void => {
      log('done');
      faults.add(`operator: ${kind}`);
    };
    const failed = (error: unknown): void => {
      if (!(error instanceof KvorumError)) return violate('typed errors', `an operator was told ${textOf(error)}`);
      log(`failed: ${error.code} ${error.message}`);
      counts.add(`operator refused: ${error.code}`);
    };
    log(more);
    this.#open.add(request);
    processor.input(
      () =>
        void call(node.cluster)
          .then(succeeded, failed)
          .finally(() => this.#open.delete(request)),
    );
  }
}
