/** Whole nodes on simulated machines, with the sharded keyspace `s`. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { slotCount, slotOf } from '@kvorum/protocol';
import type * as Kv from '../../service/kv-service.js';
import { MemberCluster } from '../../testing/membership/member-cluster.js';

export const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
export const text = (value: Uint8Array | undefined): string => new TextDecoder().decode(value);

/** For tests of requests: each step has all its consequences. */
export class RequestRig extends MemberCluster {
  /** Starts all nodes, which end with the test. Resolves when they are ready. */
  async serve(t: TestContext): Promise<void> {
    t.after(() => this.end());
    await this.start();
    for (const id of this.ids) await this.drive(this.node(id).ready(20_000));
  }

  override async step(): Promise<void> {
    await super.step();
    await new Promise(setImmediate);
  }
}

export class ShardedRig extends RequestRig {
  static async open(t: TestContext, nodes: number, replicas: number, shards: number): Promise<ShardedRig> {
    const rig = new ShardedRig({ nodes });
    await rig.serve(t);
    await rig.drive(rig.node(1).cluster.keyspaces.create('s', { replicas, shards }));
    await rig.pass(300);
    return rig;
  }

  kv(id: number, name = 's'): Kv.KvService {
    return this.node(id).keyspace(name);
  }

  /** The nodes of each shard, in the order of slots. */
  async replicas(): Promise<readonly (readonly number[])[]> {
    const { shards } = await this.drive(this.node(1).cluster.keyspaces.describe('s'));
    return shards.map(({ replicas }) => replicas);
  }
}

/** A short key in the shard at this place. */
export function keyIn(shard: number, shards: number): Uint8Array {
  const keys = Array.from({ length: 50 * shards }, (_, at) => bytes(`k${at}`));
  return keys.find((key) => Math.floor((slotOf(key) * shards) / slotCount) === shard) ?? assert.fail('no key');
}

export async function rowsOf({ pages }: Kv.Listing): Promise<Kv.KeyValue[]> {
  const rows: Kv.KeyValue[] = [];
  for await (const page of pages) rows.push(...page);
  return rows;
}
