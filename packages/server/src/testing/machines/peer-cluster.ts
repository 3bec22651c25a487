/** A {@link World} whose nodes are numbered from 1, and know each other from the option `peers`. */
import assert from 'node:assert/strict';
import { silentLog } from '../../env/silent-log.js';
import type { Server } from '../../node/server.js';
import type { StartOptions } from '../../node/start.js';
import { RegistryStore } from '../../registry/registry-store.js';
import type { ShardLoop } from '../../shard/shard-loop.js';
import type { Machine, MachineOptions } from './machine.js';
import { hostOf, machineNodeOptions, peersOf, World, type WorldOptions } from './world.js';

/** Both are small, so that a few writes lead to flushes and snapshots. */
const retention = { logRetainBytes: 16 * 1024, logRetainBytesNode: 32 * 1024 };
const flushPolicy = { rows: 50, bytes: 1 << 20, ageMsMax: 50 };

export abstract class PeerCluster extends World {
  readonly ids: readonly number[];

  constructor(nodes: number, options: WorldOptions) {
    super(options);
    this.ids = Array.from({ length: nodes }, (_, at) => at + 1);
  }

  machine(id: number): Machine {
    return this.machines[id - 1] ?? assert.fail(`no machine ${id}`);
  }

  node(id: number): Server {
    return this.machine(id).life?.node ?? assert.fail(`node ${id} is not up`);
  }

  loop(id: number): ShardLoop {
    return this.machine(id).life?.shards ?? assert.fail(`node ${id} has no shards`);
  }

  registry(id: number, timeoutMs = 2_000): RegistryStore {
    const deps = { clock: this.clock, log: silentLog, shard: this.loop(id).requests(0) };
    return new RegistryStore(deps, { timeoutMs });
  }

  /** Adds a machine for each id. */
  protected addPeers(options: StartOptions, machineOf: (id: number) => Omit<MachineOptions, 'node'>): void {
    for (const nodeId of this.ids) {
      const machine = machineOf(nodeId);
      const node = () => ({ ...machineNodeOptions, ...retention, ...options, nodeId, peers: peersOf(this.ids) });
      this.addMachine(hostOf(nodeId), { ...machine, node, deps: { flushPolicy, ...machine.deps } });
    }
  }
}
