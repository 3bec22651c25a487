import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeGrantLease, encodeKeepLease, encodePut } from '@kvorum/core/kv/command.js';
import { FEATURE_LEVEL_MAX } from '@kvorum/core/kv/feature-level.js';
import type { Outcome } from '@kvorum/core/kv/outcome.js';
import type { KvService, ReadOptions } from '../service/kv-service.js';
import { KeyExpiry, SessionExpiry } from '../shard/leader-tasks.js';
import type { CommandResult } from '../shard/outcome.js';
import type { ShardRequests } from '../shard/shard-requests.js';
import { MemberCluster } from './membership/member-cluster.js';

const TTL_MS = 8_000;
const bytes = (text: string): Uint8Array => Buffer.from(text);

class ExpiringCluster extends MemberCluster {
  async propose(command: Uint8Array): Promise<Outcome> {
    const answer = new Promise<CommandResult>((resolve) => this.requests().propose(command, 3_000, resolve));
    const result = await this.drive(answer);
    assert.equal(result.kind, 'outcome');
    return result.outcome;
  }

  requests(): ShardRequests {
    return this.loop(this.leader() ?? 0).requests(1);
  }

  keys(): number {
    return this.replica(this.leader() ?? 0).machine?.keyCount ?? 0;
  }

  async wait(untilMs: number): Promise<void> {
    await this.until(() => this.clock.nowMs() >= untilMs, 'time to pass');
  }
}

for (const seed of [1, 2, 3]) {
  test(`a key and a lease live for their ttl without writes and after the leader is lost: never shorter, only a little longer (seed ${seed})`, async () => {
    const cluster = new ExpiringCluster({ nodes: 3, seed, first: { voters: [1, 2, 3] } });
    try {
      await cluster.start();
      await cluster.until(() => cluster.replica(1).machine?.featureLevel === FEATURE_LEVEL_MAX, 'the level to rise');
      await cluster.propose(encodeGrantLease(5n, TTL_MS));
      await cluster.propose(encodePut(bytes('with the lease'), bytes(''), { lease: 5n }));
      const putMs = cluster.clock.nowMs();
      await cluster.propose(encodePut(bytes('with a time'), bytes(''), { ttlMs: TTL_MS }));
      await cluster.wait(putMs + 3_000);
      assert.equal((await cluster.propose(encodeKeepLease(5n))).kind, 'lease');
      const keptMs = cluster.clock.nowMs();
      await cluster.wait(putMs + 7_000);
      cluster.machine(cluster.leader() ?? 0).cut();
      await cluster.until(() => cluster.leader() !== undefined, 'another leader');
      assert.equal(cluster.keys(), 2);
      await cluster.until(() => cluster.keys() === 1, 'the key to expire');
      const livedMs = cluster.clock.nowMs() - putMs;
      assert.ok(livedMs >= TTL_MS && livedMs < TTL_MS + 500, `the key lived ${livedMs} ms`);
      await cluster.until(() => cluster.keys() === 0, 'the lease to expire');
      const leasedMs = cluster.clock.nowMs() - keptMs;
      assert.ok(leasedMs >= TTL_MS - 20 && leasedMs < TTL_MS + 500, `the lease lived ${leasedMs} ms`);
    } finally {
      cluster.end();
    }
  });
}

const nothingDue = { keys: [], leases: [] };
const reads: Readonly<Record<string, (kv: KvService, key: Uint8Array, options?: ReadOptions) => Promise<number>>> = {
  get: async (kv, key, options) => ((await kv.get(key, options)).kv === undefined ? 0 : 1),
  count: async (kv, prefix, options) => (await kv.count({ prefix, ...options })).count,
  list: async (kv, prefix, options) => {
    let rows = 0;
    for await (const page of (await kv.list({ prefix, keysOnly: true, ...options })).pages) rows += page.length;
    return rows;
  },
};

for (const [name, read] of Object.entries(reads)) {
  for (const lifetime of [{ ttlMs: 500 }, { lease: 5n }]) {
    test(`${name} waits until an expired key is deleted, unless it is another key or the read may be old (${Object.keys(lifetime).join()})`, async (t) => {
      const cluster = new ExpiringCluster({ nodes: 3, first: { voters: [1, 2, 3] } });
      t.after(() => cluster.end());
      await cluster.start();
      await cluster.until(() => cluster.replica(1).machine?.featureLevel === FEATURE_LEVEL_MAX, 'the level to rise');
      const leader = cluster.leader() ?? 0;
      const { kv } = cluster.node(leader);
      if ('lease' in lifetime) await cluster.drive(kv.grantLease(500, lifetime.lease));
      for (const other of ['a', 'c']) await cluster.put(leader, other, '');
      const { revision } = await cluster.drive(kv.put(bytes('b'), bytes(''), lifetime));
      // The leader confirms reads, but proposes nothing.
      t.mock.method(SessionExpiry.prototype, 'tick', () => undefined);
      const proposals = t.mock.method(KeyExpiry.prototype, 'tick', () => undefined);
      await cluster.pass(600);

      const found = (key: string, options?: ReadOptions) => cluster.drive(read(kv, bytes(key), options));
      const { machine } = cluster.replica(leader);
      assert.ok(machine !== undefined);
      const searches = t.mock.method(machine, 'due');
      assert.deepEqual([await found('a'), await found('c')], [1, 1]);
      assert.equal(searches.mock.callCount(), 0, 'the expired keys of other ranges are not read');
      searches.mock.restore();
      assert.deepEqual([await found('b', { consistency: 'serializable' }), await found('b', { revision })], [1, 1]);
      await assert.rejects(found('b', { timeoutMs: 200 }), {
        code: 'TIMEOUT',
        message: /a key has expired, and the leader did not confirm/,
      });
      // The same state as while a large entry is partly applied.
      const slices = [
        t.mock.getter(machine, 'isApplying', () => true),
        t.mock.method(machine, 'due', () => nothingDue),
      ];
      await assert.rejects(found('b', { timeoutMs: 200 }), { code: 'TIMEOUT' });
      for (const { mock } of slices) mock.restore();

      const waiting = read(kv, bytes('b'));
      await cluster.pass(100);
      proposals.mock.restore();
      assert.equal(await cluster.drive(waiting), 0);
    });
  }
}
