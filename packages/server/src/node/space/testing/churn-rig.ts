/** Three nodes in virtual time whose memory the history of a steady load fills within a minute, unless it is deleted. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { KvorumError } from '@kvorum/protocol';
import type { WarningCode } from '../../../env/warnings.js';
import type { KvService } from '../../../service/kv-service.js';
import { messagesOf } from '../../../testing/warnings.js';
import { PlacedCluster } from '../../replicas/testing/placed-cluster.js';

const EMPTY = new Uint8Array(0);
const node = {
  ...{ memoryBytes: '64MiB', heartbeatMs: 250, electionTimeoutMs: 2_000, connectTimeoutMs: 1_000 },
  ...{ walSegmentBytes: 1 << 20, logRetainBytes: 1 << 20, logRetainBytesNode: 1 << 23 },
};

export class ChurnRig extends PlacedCluster {
  /** Writes that failed for lack of room. */
  refused = 0;
  /** The keys that were written and deleted, by their numbers. */
  readonly passed: number[] = [];
  keyspace = 'default';
  #keys = 0;

  /** @param shards of a keyspace for the load; default: it uses `default` */
  static async open(t: TestContext, shards?: number): Promise<ChurnRig> {
    const rig = new ChurnRig({ node });
    t.after(() => rig.end());
    await rig.start();
    if (shards !== undefined) {
      rig.keyspace = 'sharded';
      await rig.create(rig.keyspace, 3, { shards });
    }
    await rig.drive(rig.node(1).cluster.changeSettings({ history: '2s' }));
    return rig;
  }

  kv(id: number): KvService {
    return this.node(id).keyspace(this.keyspace);
  }

  /** Small keys with this prefix. */
  async add(prefix: string, count: number): Promise<void> {
    const puts = Array.from({ length: count }, (_, at) => this.kv(1).put(Buffer.from(`${prefix}${at}`), EMPTY));
    await this.drive(Promise.all(puts));
  }

  /** Each second, two keys with the tag `{b}` come and go through node 1. They leave 1.5 % of the memory as history. */
  async churn(seconds: number, eachSecond?: (second: number) => Promise<void> | void): Promise<void> {
    for (let second = 0; second < seconds; second += 1) {
      await Promise.all([this.pass(1_000), this.#passKey(), this.#passKey()]);
      await this.drive(Promise.resolve(eachSecond?.(second)));
    }
  }

  warningsOf(id: number, code: WarningCode): string {
    return messagesOf(this.node(id).status(), code);
  }

  /** The lines of all logs about who gave way. */
  get gaveWay(): readonly string[] {
    return this.lines.flatMap((line) => /stopped keeping old versions for (.*?), which/.exec(line)?.[1] ?? []);
  }

  override async step(): Promise<void> {
    this.clock.advance(40);
    await new Promise(setImmediate);
  }

  async #passKey(): Promise<void> {
    const number = this.#keys++;
    const key = Buffer.from(`{b}jobs/${number}`.padEnd(50_000));
    const pass = async (): Promise<void> => {
      await this.kv(1).put(key, EMPTY);
      await this.kv(1).delete(key);
      this.passed.push(number);
    };
    await this.drive(pass()).catch((error: unknown) => {
      assert.ok(error instanceof KvorumError && error.code === 'NO_SPACE', String(error));
      this.refused += 1;
    });
  }
}
