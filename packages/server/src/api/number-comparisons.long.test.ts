/** Comparisons of numbers through the client and HTTP, on real nodes. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { connect } from '@kvorum/client';
import { startNode } from '../embedded/index.js';
import { startCluster } from '../testing/cluster.js';
import { callerOf } from './http/testing/json-caller.js';

/** Of 0.6.0, with feature level 7. */
const OLD_PROTOCOL = 8;

/** The stored value, the comparison, and its result from feature level 8 on, and below. */
const rows = [
  ['99', '>', '100', false, true],
  ['99', '<', '100', true, false],
  ['100', '>', '99.50', true, false],
  ['-2', '<', '-1', true, false],
  ['9007199254740993', '>', '9007199254740992', true, true],
  ['00120', '>', '99', true, false],
  ['99', '>', '0100', true, true],
  ['99', '>', '1e3', true, true],
  ['2030-02-01', '>', '2030-01-31', true, true],
  ['99.50', '=', '99.5', false, false],
  ['99.50', '!=', '99.5', true, true],
  ['99', '>', Buffer.from('100'), true, true],
  ['5x', '>', '100', 'NOT_A_NUMBER', true],
  [undefined, '<', '100', false, false],
  ['99', '>', 100, false, 'refused'],
  ['99.50', '=', 99.5, true, 'refused'],
  ['5x', '!=', 5, 'NOT_A_NUMBER', 'refused'],
  [undefined, '!=', 5, false, 'refused'],
] as const;

async function requireRows(t: TestContext, address = '', keyspace: string, isOld: boolean): Promise<void> {
  const client = await connect(address, { keyspace });
  t.after(() => client.close());
  const call = callerOf(address);
  for (const [at, [stored, operator, operand, fromLevel8, below]] of rows.entries()) {
    const key = `${address}/${at}`;
    if (stored !== undefined) await client.set(key, stored);
    const expected = isOld ? below : fromLevel8;
    const txn = client.txn().if(key, 'value', operator, operand);
    const ofClient = await txn.commit(expected === 'refused' ? { timeoutMs: 50 } : {}).catch((error) => error);
    const value = Buffer.isBuffer(operand) ? { valueBase64: operand.toString('base64') } : { value: operand };
    const ofHttp = await call(`POST /ks/${keyspace}/txn`, JSON.stringify({ if: [{ key, operator, ...value }] }));
    assert.deepEqual(
      [ofClient.succeeded ?? ofClient.code, ofHttp.succeeded ?? ofHttp.error.code],
      expected === 'refused' ? ['TIMEOUT', 'UNAVAILABLE'] : [expected, expected],
      `${stored} ${operator} ${operand}`,
    );
  }
}

for (const isOld of [false, true]) {
  test(`${isOld ? 'with' : 'without'} an old node, each node compares alike, also in shards of others`, async (t) => {
    const options = { storage: 'memory', clientAddress: '127.0.0.1:0' } as const;
    const cluster = await startCluster(3, options, (id) => (isOld && id === 3 ? { protocolMax: OLD_PROTOCOL } : {}));
    t.after(() => cluster.close());
    const leader = await cluster.leader();
    for (const node of cluster.nodes.values()) await node.ready();
    await requireRows(t, leader.clientAddress, 'default', isOld);
    await leader.cluster.keyspaces.create('wide', { shards: 4, replicas: 1 });
    for (const node of cluster.nodes.values()) await requireRows(t, node.clientAddress, 'wide', isOld);
  });
}

test('the first transaction of an embedded node, and of a new keyspace, compares numbers', async (t) => {
  const node = await startNode({ storage: 'memory', clientAddress: 'off' });
  t.after(() => node.close());
  await node.cluster.keyspaces.create('new');
  for (const kv of [node, node.keyspace('new')]) {
    await kv.set('balance', '99');
    for (const operand of ['100', 100]) {
      const txn = kv.txn().if('balance', 'value', '>', operand).increment('balance', { by: -100 });
      assert.equal((await txn.commit()).succeeded, false);
    }
  }
});

test('errors name the key, and etcd compares bytes', async (t) => {
  const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  await node.setMany({ 'n/a': '99', 'n/b': 'many' });
  const call = callerOf(node.status().clientAddress);
  const end = `is not a decimal number; nothing of the transaction was written. To compare bytes, give the operand as bytes (in JSON: valueBase64)`;
  await assert.rejects(node.txn().if('n/a', 'value', '>', 1).if('n/b', 'value', '>', '1').commit(), {
    message: `the value of key "n/b" ${end}`,
    mayHaveHappened: false,
  });
  for (const [compare, message] of [
    [{ prefix: 'n/', value: '1' }, `the value of a key in the range from "n/" ${end}`],
    [
      { key: 'n/a', value: '1'.repeat(1_001) },
      'the operand is not a decimal number; allowed: up to 1000 characters, as in -99.50',
    ],
    [
      { key: 'n/a', value: 2 ** 60 },
      'if[0].value is 1152921504606847000; allowed: text, or a number between -2^53 and 2^53 without an exponent; write others out as text',
    ],
  ] as const) {
    const answer = await call('POST /txn', JSON.stringify({ if: [{ operator: '>', ...compare }] }));
    assert.equal(answer.error.message, message);
  }
  const compare = [{ key: btoa('n/a'), target: 'VALUE', result: 'GREATER', value: btoa('100') }];
  assert.equal((await call('POST /v3/kv/txn', JSON.stringify({ compare }))).succeeded, true);
});
