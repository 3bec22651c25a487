/** Nodes in virtual time whose memory a few keys fill. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { WarningCode } from '../../../env/warnings.js';
import { messagesOf } from '../../../testing/warnings.js';
import { DEFAULT_SHARD } from '../../../registry/placement.js';
import { JoiningWorld, votersOf } from '../../../testing/joining/joining-world.js';

/** Has 8 MiB for data, which 120 of these keys fill. */
export const SMALL = '64MiB';
export const LARGE = '1GiB';
const keyOf = (number: number) => Buffer.from(String(number).padEnd(50_000));
export const value = Buffer.from('x');

export class Rig extends JoiningWorld {
  keys = 0;

  static async of(t: TestContext, ...memories: readonly string[]): Promise<Rig> {
    const rig = new Rig();
    t.after(() => rig.end());
    for (const [at, memoryBytes] of memories.entries())
      await rig.start(at + 1, {
        memoryBytes,
        walSegmentBytes: 1 << 20,
        ...(at === 0 ? { bootstrap: true } : { join: '10.0.0.1' }),
      });
    await rig.until(() => votersOf(rig.node(1)).length === Math.min(3, memories.length), 'the voters');
    await rig.pass(1_000);
    return rig;
  }

  node(id: number) {
    return this.machine(id).life?.node ?? assert.fail();
  }

  replica(id: number) {
    return this.machine(id).life?.shards?.shard(DEFAULT_SHARD) ?? assert.fail();
  }

  async fill(keys: number, keyspace = 'default'): Promise<void> {
    for (; this.keys < keys; this.keys += 1) {
      await this.drive(this.node(1).keyspace(keyspace).put(keyOf(this.keys), value));
      await this.pass(30);
    }
  }

  async deleteDownTo(keys: number): Promise<number> {
    let revision = 0;
    while (this.keys > keys) ({ revision } = await this.drive(this.node(1).delete(keyOf(--this.keys))));
    return revision;
  }

  /** Adds jobs until the memory is full. Each counts about 4 KB. */
  async addJobs(): Promise<void> {
    await assert.rejects(
      async () => {
        for (; this.keys < 10_000; await this.pass(100)) {
          const keys = Array.from({ length: 50 }, () => Buffer.from(`jobs/${this.keys++}`.padEnd(4_000)));
          await this.drive(Promise.all(keys.map((key) => this.node(1).put(key, value))));
        }
      },
      { code: 'NO_SPACE' },
    );
  }

  /** Through a follower, beside a put that is refused. */
  async claim(lease: bigint): Promise<void> {
    const range = { prefix: Buffer.from('jobs/'), marks: Buffer.from('marks/'), tries: undefined, namesKey: undefined };
    const { kv } = this.node(3);
    const claimed = kv.txn({
      compares: [],
      success: [{ kind: 'claim', ...range, limit: 2, value, lease }],
      failure: [],
    });
    await this.drive(Promise.all([claimed, assert.rejects(kv.put(value, value), { code: 'NO_SPACE' })]));
    await this.pass(100);
  }

  untilWarning(id: number, code: WarningCode, details = /./): Promise<void> {
    return this.until(() => details.test(messagesOf(this.node(id).status(), code)), `${code} with ${details}`);
  }

  untilNoWarning(id: number): Promise<void> {
    return this.until(() => this.node(id).status().problems.length === 0, 'the end of all warnings');
  }
}
