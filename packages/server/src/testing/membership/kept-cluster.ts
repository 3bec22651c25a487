/** A {@link MemberCluster} with a registry, so that its nodes manage its members themselves. */
import type { AdmissionRequest } from '../../registry/admission.js';
import type { ClusterRow } from '../../registry/registry.js';
import { RegistryError } from '../../registry/registry-error.js';
import type { RegistryStore } from '../../registry/registry-store.js';
import { isHexId, decodeChecksummed } from '../../storage/checksummed-file.js';
import type { ProcessLife } from '../machines/machine.js';
import { hostOf } from '../machines/world.js';
import { MemberCluster } from './member-cluster.js';

const TIMEOUT_MS = 1000;

interface Asked {
  readonly life: ProcessLife;
  readonly registry: RegistryStore;
}

export class KeptCluster {
  readonly cluster: MemberCluster;
  readonly #asked = new Map<number, Asked>();

  constructor(nodes: number, seed: number) {
    this.cluster = new MemberCluster({ nodes, seed, first: { voters: [1] } });
  }

  /** Node 1 creates the registry. */
  async found(wantedVoters: number): Promise<void> {
    await this.cluster.start();
    const row: ClusterRow = { format: 1, name: 'kvorum', wantedVoters, firstVoters: [1], minimumVoters: 0 };
    const first = { nodeId: 1, ...(await this.introductionOf(1)), state: 'active' } as const;
    await this.ask((registry) => registry.adopt(row, [first]));
  }

  /** Asks the registry, through the leader of the system shard, until it answers. */
  async ask<T>(request: (registry: RegistryStore) => Promise<T>): Promise<T> {
    for (;;) {
      await this.cluster.until(() => this.registry() !== undefined, 'a leader of the system shard');
      const registry = this.registry();
      if (registry === undefined) continue;
      try {
        // A dying node does not answer.
        return await this.cluster.drive(Promise.race([request(registry), this.#late()]));
      } catch (error) {
        if (!(error instanceof RegistryError && error.retryable)) throw error;
      }
    }
  }

  /** On the leader of the system shard. */
  registry(): RegistryStore | undefined {
    const leader = this.cluster.machines.findIndex(
      ({ life }) => life?.node !== undefined && life.shards?.shard(0)?.isLeader,
    );
    const life = this.cluster.machines[leader]?.life;
    if (life === undefined) return undefined;
    const known = this.#asked.get(leader);
    if (known?.life === life) return known.registry;
    const registry = this.cluster.registry(leader + 1, TIMEOUT_MS);
    this.#asked.set(leader, { life, registry });
    return registry;
  }

  /** What the node would report about itself to join. */
  async introductionOf(nodeId: number): Promise<Omit<AdmissionRequest, 'nodeId' | 'pin' | 'replaces'>> {
    const file = 'data/IDENTITY';
    const { incarnation } = decodeChecksummed(file, await this.cluster.machine(nodeId).disk.readFile(file));
    if (!isHexId(incarnation)) throw new Error('a node has an incarnation');
    return { incarnation, peerAddress: `${hostOf(nodeId)}:2380`, clientAddress: '', zone: '', version: '1' };
  }

  async #late(): Promise<never> {
    await new Promise<void>((resolve) => this.cluster.clock.setTimer(2 * TIMEOUT_MS, resolve));
    throw new RegistryError('UNAVAILABLE', 'no answer');
  }
}
