/**
 * The end of some runs with splits: the keyspace splits once more, and at one step of that it is dropped, or needs a
 * repair, a recovery or a restore. Its replicas are chosen so that no acknowledged write may be lost.
 */
import type { Random } from '@kvorum/server/internal/env/env.js';
import type { Server } from '@kvorum/server/internal/node/server.js';
import { saveRecoverable } from '@kvorum/server/internal/recovery/recover.js';
import { type Content, differenceOf } from '../checkers/slot-histories.js';
import { callsOfNode } from '../keyspaces/merged-calls.js';
import type { ShardObserver } from '../keyspaces/shard-observer.js';
import type { Machine } from '../machine/machine.js';
import type { Signals } from '../operator/signals.js';
import { Writes } from '../operator/writes.js';
import type { NodeCalls } from '../rights/node-calls.js';
import type { Script } from '../script.js';
import type { SimCluster } from '../sim-cluster.js';
import { chance, pick } from '../world/chance.js';
import { KEYSPACE } from './split-knobs.js';
import { type SplitSteps, splitSteps } from './split-steps.js';

const incidents = ['drop', 'lost disk', 'lost majority', 'offline recovery', 'restore'] as const;
export type Incident = (typeof incidents)[number];

/** They are dealt: ten consecutive seeds have each one, and five runs without any. */
export function incidentOf(seed: number): Incident | undefined {
  return seed % 2 === 0 ? incidents[seed % incidents.length] : undefined;
}

export interface LastSplitDeps {
  readonly cluster: SimCluster;
  readonly script: Script;
  readonly random: Random;
  readonly calls: NodeCalls;
  readonly signals: Signals;
  readonly observer: ShardObserver;
  readonly steps: SplitSteps;
  readonly settle: () => Promise<void>;
}

const SAVED = '/saved';
const place = { keyspace: KEYSPACE, prefix: 'w' };

/** Each of two replicas has all committed entries. The offline recovery reads one node, which needs every shard. */
export function replicasFor(incident: Incident, nodes: number): number {
  if (incident === 'lost majority') return 2;
  return incident === 'offline recovery' ? nodes : 3;
}

export class LastSplit {
  readonly #deps: LastSplitDeps;

  constructor(deps: LastSplitDeps) {
    this.#deps = deps;
  }

  /** @param content of the keyspace, which has settled */
  async run(incident: Incident, content: Content): Promise<void> {
    const { calls, random, script, settle, signals, steps } = this.#deps;
    const writes = new Writes(calls);
    const goesBack = incident === 'offline recovery' || incident === 'restore';
    const stopWriting = steps.listen(() => void (!goesBack && chance(random, 0.3) && writes.write(place)));
    const actions: Record<Incident, (machine: Machine) => Promise<void>> = {
      drop: (machine) => this.#dropWithFault(machine),
      'lost disk': (machine) => this.#lose(machine, false),
      'lost majority': (machine) => this.#lose(machine, true),
      'offline recovery': (machine) => this.#recoverOffline(machine),
      restore: () => this.#backUpAndRestore(),
    };
    await this.#atStep(incident, actions[incident]);
    stopWriting();
    await settle();
    if (incident === 'drop') return;
    const onLost = (what: string): void => script.violate('acknowledged writes', `after the ${incident}, ${what}`);
    await signals.reach('calls end', () => writes.check(place, onLost));
    await this.#repeat('list', async (node) => {
      const { rows } = await callsOfNode(node.keyspace(KEYSPACE), 1_000).list();
      const wrong = differenceOf(rows.filter(isLasting), content.filter(isLasting));
      if (wrong !== undefined) onLost(`the keyspace ${wrong}`);
    });
  }

  async #atStep(incident: Incident, act: (machine: Machine) => Promise<void>): Promise<void> {
    const { cluster, observer, random, signals, steps } = this.#deps;
    const awaited = pick(random, splitSteps);
    let isReached = false;
    const acting = new Promise<void>((resolve) => {
      steps.listen(({ step, machine, parent }) => {
        if (isReached || step !== awaited) return;
        isReached = true;
        cluster.log.add('--', `${incident}: ${machine.name} is at "${step}" of the split of shard ${parent}`);
        resolve(act(machine));
      });
    });
    let shards = 2;
    while (shards <= observer.registry.placement.shards.size) shards *= 2;
    await Promise.all([
      acting,
      this.#repeat('split', async (node) => isReached || node.cluster.keyspaces.alter(KEYSPACE, { shards })),
      signals.reach('the cluster settles', () => (isReached ? undefined : `no split reaches "${awaited}"`)),
    ]);
  }

  /** A node that is away meanwhile must delete its copies later. */
  async #dropWithFault(machine: Machine): Promise<void> {
    const { calls, random } = this.#deps;
    if (chance(random, 0.5)) machine.cutPower();
    await Promise.all([this.#drop(), calls.sleep(2_000).then(() => machine.start())]);
  }

  /** The machine returns as a new node. */
  async #lose(reached: Machine, needsRecovery: boolean): Promise<void> {
    const { calls, cluster, observer, random, signals } = this.#deps;
    const lost = pick(random, [reached, ...cluster.machines]);
    const { nodeId } = lost;
    lost.wipe();
    if (chance(random, 0.5)) reached.cutPower();
    await calls.sleep(500);
    if (reached !== lost) reached.start();
    if (!needsRecovery) lost.start();
    await signals.reach('the cluster settles', async () => {
      const held = [...observer.registry.placement.shards.values()].find(({ holders }) => holders.includes(nodeId));
      if (held === undefined) return undefined;
      const { problem } = await calls.call(`give up node ${nodeId}`, async ({ node }) => {
        if (!needsRecovery) await node.cluster.remove(nodeId);
        else await node.recoverKeyspace(KEYSPACE, { lostNodes: [nodeId] });
      });
      await calls.sleep(1_000);
      lost.start();
      return `node ${nodeId} is lost, and still in ${JSON.stringify(held)}; ${problem}`;
    });
    lost.start();
  }

  async #recoverOffline(machine: Machine): Promise<void> {
    const { calls, script } = this.#deps;
    machine.cutPower();
    await calls.sleep(1);
    const file = await machine.runTool(async (deps) => {
      const { keyspaces } = await saveRecoverable({ dataDirs: ['/data'], file: SAVED }, deps);
      const isWhole = keyspaces.length > 0 && keyspaces.every(({ copy }) => copy !== undefined);
      if (!isWhole)
        script.end('acknowledged writes', `the recovery of ${machine.name} leaves out slots of ${KEYSPACE}`);
      return deps.env.disk.readFile(SAVED);
    });
    machine.start();
    await this.#restore([file]);
  }

  async #backUpAndRestore(): Promise<void> {
    let chunks: Uint8Array[] = [];
    await this.#repeat('back up', async ({ kv }) => {
      chunks = [];
      for await (const chunk of (await kv.backup({ keyspace: KEYSPACE })).chunks) chunks.push(Uint8Array.from(chunk));
    });
    await this.#restore(chunks);
  }

  async #restore(chunks: readonly Uint8Array[]): Promise<void> {
    async function* read(): AsyncGenerator<Uint8Array> {
      yield* chunks;
    }
    await this.#drop();
    await this.#deps.settle();
    await this.#repeat('restore', (node) => node.restoreKeyspace(KEYSPACE, read()));
  }

  #drop(): Promise<void> {
    const exists = (): boolean => this.#deps.observer.registry.placement.keyspaces.has(KEYSPACE);
    return this.#repeat('drop', async ({ cluster }) => exists() && cluster.keyspaces.drop(KEYSPACE));
  }

  #repeat(what: string, work: (node: Server) => Promise<unknown>): Promise<void> {
    const { calls, signals } = this.#deps;
    return signals.reach('calls end', async () => (await calls.call(what, ({ node }) => work(node))).problem);
  }
}

/** The plain keys of the load, and the two with long leases. */
function isLasting({ key }: Content[number]): boolean {
  return /^(k\d+|a|b)$/.test(key);
}
