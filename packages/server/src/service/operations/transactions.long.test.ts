import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BytePool } from '@kvorum/core/base/byte-pool.js';
import { encodeDelete, encodeGrantLease, encodePut, encodeSetFeatureLevel } from '@kvorum/core/kv/command.js';
import { buildBatch } from '@kvorum/core/kv/entry-codec.js';
import { LEASES_MAX } from '@kvorum/core/kv/leases.js';
import { EMPTY_STORE } from '@kvorum/core/kv/ports.js';
import { SLICE_COST_MAX } from '@kvorum/core/kv/reader.js';
import { createStateMachine } from '@kvorum/core/kv/state-machine.js';
import { definite } from '../../shard/outcome.js';
import { createExecute } from '../execute.js';
import { noChecks } from '../authorizer.js';
import { defaultLimits } from '../request-limits.js';
import { createKv } from '../kv-facade.js';
import type { KvService } from '../kv-service.js';
import { failureError } from '../public-errors.js';
import type { ShardKvService } from '../shard-kv-service.js';

function kvOver(propose: ShardKvService['propose'], reader: object): KvService {
  const service = {
    propose,
    checkDeletes: () => undefined,
    reader: { ...reader, requireIntact: () => undefined },
    pool: new BytePool(),
  } as unknown as ShardKvService;
  return createKv(createExecute({ authorizer: noChecks, limits: defaultLimits, findService: () => service }));
}

const key = new Uint8Array([0x61]);
/** With its comparison, it goes through the log. */
const reads = {
  compares: [{ key, rangeEnd: undefined, result: 'equal', target: 'version', operand: 0 }],
  success: [{ kind: 'get', key, rangeEnd: undefined, limit: 0, keysOnly: false }],
  failure: [],
} as const;

test('an executed transaction is reported as executed, even if its reads fail', async () => {
  const reader = {
    machine: () => {
      throw failureError(definite('catchingUp'), false);
    },
  };
  const outcome = { kind: 'transaction', revision: 7, succeeded: true, results: [0] } as const;
  const kv = kvOver(() => Promise.resolve(outcome), reader);
  await assert.rejects(kv.txn({ ...reads, success: [...reads.success, ...reads.success] }, {}), {
    code: 'UNAVAILABLE',
    message:
      /was committed at revision 7, but .*: this node is still copying its data from another node\. Do not send it again; read the keys separately$/,
    details: { mayHaveHappened: true },
  });
});

test('the lists of a transaction share one budget for skipping later keys, and need none for keys deleted before; a read of a single key still finds it', async () => {
  const machine = createStateMachine({ store: EMPTY_STORE });
  const apply = (commands: readonly Uint8Array[]): void => {
    machine.apply(buildBatch({ shardTimeMs: 0, wallClockMs: 0 }, commands), machine.appliedIndex + 1, 1);
  };
  const nameOf = (n: number): Uint8Array => Buffer.from(`gone/${n}`);
  for (let first = 0; first < 2 * SLICE_COST_MAX; first += 500) {
    const names = Array.from({ length: 500 }, (_, at) => nameOf(first + at));
    apply(names.map((name) => encodePut(name, key)));
    apply(names.map((name) => encodeDelete(name)));
  }
  apply([encodePut(key, key)]);
  const revision = machine.currentRevision;

  let cost = 0;
  const range = machine.range.bind(machine);
  machine.range = (...args) => {
    const slice = range(...args);
    cost += slice.cost;
    return slice;
  };
  const reader = { machine: () => machine, now: (read: () => unknown) => read() };
  const results = Array.from({ length: 128 }, () => 1);
  const list = { kind: 'get', key: nameOf(0), rangeEnd: Buffer.from('gone0'), limit: 0, keysOnly: false } as const;
  const success = [...Array.from({ length: 127 }, () => list), ...reads.success];
  for (const [laterKeys, costMax, isMore] of [
    [0, 10, false],
    [2 * SLICE_COST_MAX, SLICE_COST_MAX + 10 * 128, true],
  ] as const) {
    for (let n = 0; n < laterKeys; n += 1) apply([encodePut(Buffer.from(`gone/0/${n}`), key)]);
    cost = 0;
    const outcome = { kind: 'transaction', revision, succeeded: true, results } as const;
    const answer = await kvOver(() => Promise.resolve(outcome), reader).txn({ ...reads, success }, {});
    assert.ok(cost < costMax, `cost ${cost}`);
    const found = answer.results.map((result) => result.kind === 'get' && [result.rows.length, result.isMore]);
    assert.deepEqual(
      [found[0], found[126], found[127]],
      [
        [0, isMore],
        [0, isMore],
        [1, false],
      ],
    );
  }
});

test('one lease above the limit is refused, until another lease ends', async () => {
  const machine = createStateMachine({ store: EMPTY_STORE });
  const apply = (commands: readonly Uint8Array[]) =>
    machine.apply(buildBatch({ shardTimeMs: 0, wallClockMs: 0 }, commands), machine.appliedIndex + 1, 1);
  const propose = (command: Uint8Array) => {
    const result = apply([command]);
    assert.ok('outcomes' in result);
    return Promise.resolve(result.outcomes[0] ?? assert.fail());
  };
  const kv = kvOver(propose, {});
  apply([encodeSetFeatureLevel(3)]);
  const grants = new Array<Uint8Array>(500).fill(encodeGrantLease(0n, 60_000));
  for (let left = LEASES_MAX - 1; left > 0; left -= grants.length) apply(grants.slice(0, left));
  await kv.grantLease(60_000, 1n, {});
  await assert.rejects(kv.grantLease(60_000, 2n, {}), { code: 'TOO_MANY_LEASES' });
  await kv.revokeLease(1n, {});
  assert.equal((await kv.grantLease(60_000, 2n, {})).id, 2n);
});
