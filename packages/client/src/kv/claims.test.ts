import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startServer } from '@kvorum/server';
import { connect } from '../connect.js';
import type { Kv } from '../kv-interface.js';
import { memoryNode, shardedKeyspace } from '../testing/suite-node.js';
import { tappedClient } from '../testing/tapped-client.js';
import { CLAIM_KEYS_MAX, type ClaimResult } from './claims.js';
import type { TxnBuilder } from './txn.js';

async function claim(kv: Kv, limit = CLAIM_KEYS_MAX): Promise<string[]> {
  const lease = await kv.lease({ ttl: '1m', key: 'j/' });
  const options = { prefix: 'j/', marks: 'm/', tries: 't/', namesKey: 'names', value: 'me', limit, lease };
  const { results } = await (kv.txn() as TxnBuilder).claim(options).commit();
  return (results[0] as ClaimResult).keys.map(({ row, tries }) => `${row.keyText()}=${row.text()} ${tries}`);
}

test('a claim stays below the prefix of its Kv: embedded, remote and sharded', async (t) => {
  const node = await memoryNode(t);
  const client = await connect(node.clientAddress);
  t.after(() => client.close());
  for (const [at, whole] of [node, client, await shardedKeyspace(node), client.keyspace('sharded')].entries()) {
    const kv = whole.prefix(`{${at}}`);
    await Promise.all(['j/a', 'j/b', 't/b'].map((key) => kv.set(key, 'v')));
    assert.deepEqual([await claim(kv), await claim(kv)], [['j/a=v 1', 'j/b=v 2'], []]);
    assert.deepEqual(
      (await kv.getMany(['m/a', 'names'])).map((row) => row?.text()),
      ['me', 'a/b'],
    );
    await assert.rejects(claim(kv, CLAIM_KEYS_MAX + 1), { code: 'INVALID_ARGUMENT', field: 'limit' });
  }
});

test('a claim whose answer is lost returns the same keys, or says that they are compacted', async (t) => {
  const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  const tap = tappedClient(node.clientAddress ?? '');
  t.after(() => tap.client.close());
  const loseAnswer = (meanwhile: () => Promise<unknown>): void => {
    tap.onAnswer = async (method) => {
      if (method !== 'Txn') return;
      tap.onAnswer = () => undefined;
      await meanwhile();
      throw Object.assign(new Error('the connection was lost'), { code: 14, delivery: 'unknown' });
    };
  };
  await node.put('j/b', 'v');
  loseAnswer(() => node.put('j/a', 'v'));
  assert.deepEqual(await claim(tap.client), ['j/b=v 1']);
  loseAnswer(async () => node.kv.compact((await node.put('other', '')).revision));
  await assert.rejects(claim(tap.client), { code: 'COMPACTED', mayHaveHappened: true });
});
