/** A cluster with keys in `default` and in a sharded keyspace, whose disks can be put back to snapshots. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { Machine } from '../../../testing/machines/machine.js';
import { hostOf } from '../../../testing/machines/world.js';
import { NodeFailedError } from '../../errors.js';
import { PlacedCluster, type PlacedClusterOptions } from './placed-cluster.js';

export const KEYSPACES = ['default', 'orders'] as const;

export interface DiskClusterOptions extends PlacedClusterOptions {
  /** Of `orders`. Default: 4. */
  readonly shards?: number;
}

export class DiskCluster extends PlacedCluster {
  /** Of all keyspaces, with that of the system. */
  shards: readonly number[] = [];
  /** The keys that were acknowledged, in each keyspace. */
  written = 0;

  /** Started; it ends with the test. */
  static override async of(t: TestContext, options: DiskClusterOptions = {}): Promise<DiskCluster> {
    const { shards = 4 } = options;
    // No snapshot is sent, because logs are kept.
    const node = { logRetainBytes: 1 << 20, logRetainBytesNode: 1 << 26, ...options.node };
    const cluster = new DiskCluster({ ...options, node });
    t.after(() => cluster.end());
    await cluster.start();
    await cluster.create('orders', cluster.ids.length, { shards });
    cluster.shards = [0, 1, ...cluster.registry(1).local().placement.shards.keys()];
    await cluster.settleAll();
    return cluster;
  }

  async settleAll(): Promise<void> {
    for (const shard of this.shards) await this.settle(shard, this.ids.length);
  }

  /** Adds keys to both keyspaces. */
  async write(via: number, count: number): Promise<void> {
    await this.led();
    const keys = Array.from({ length: count }, (_, at) => Buffer.from(`key-${this.written + at}`));
    const puts = KEYSPACES.flatMap((name) => keys.map((key) => this.node(via).keyspace(name).put(key, key)));
    await this.drive(Promise.all(puts));
    this.written += count;
  }

  /** The number of keys in each keyspace. */
  async counts(via: number): Promise<readonly number[]> {
    const counted = KEYSPACES.map(async (name) => (await this.node(via).keyspace(name).count()).count);
    return this.drive(Promise.all(counted));
  }

  /** What a snapshot of the node's disk has now. */
  snapshot(id: number): Machine {
    return this.snapshotOf(this.machine(id));
  }

  snapshotOf(machine: Machine): Machine {
    const copy = machine.copyAfterCut(this);
    this.machines.pop();
    return copy;
  }

  /** Ends the node, and gives it the disk of a snapshot. */
  putBack(id: number, snapshot: Machine): void {
    this.machine(id).kill();
    this.machines[id - 1] = snapshot;
  }

  cutLink(a: number, b: number): void {
    this.network.cut(hostOf(a), hostOf(b));
    this.network.cut(hostOf(b), hostOf(a));
  }

  /** Waits until every shard has a leader that has committed in its term. */
  async led(): Promise<void> {
    const isLed = (shard: number): boolean =>
      this.ids.some((id) => {
        const replica = this.replica(id, shard);
        return replica?.isLeader === true && replica.raw.basicStatus().hasCommittedInTerm;
      });
    await this.until(() => this.shards.every(isLed), 'leaders');
  }

  /** Lets time pass, and starts a node again that ends to join anew, as `kvorum serve` does. */
  async serve(ms: number): Promise<void> {
    for (const untilMs = this.clock.nowMs() + ms; this.clock.nowMs() < untilMs; await this.step()) {
      for (const machine of this.machines) {
        const { failure, isAlive } = machine.life ?? {};
        if (failure === undefined || isAlive !== true) continue;
        assert.ok(failure instanceof NodeFailedError && failure.isToJoinAnew, failure);
        machine.kill();
        machine.start();
      }
    }
  }

  async allReady(): Promise<void> {
    await this.until(() => this.machines.every(({ life }) => life?.node?.status().isReady === true), 'the nodes');
  }
}
