/** What a node sees of a `setMany`, whose keys come in transactions. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '@kvorum/client';
import { silentLog } from '../../env/silent-log.js';
import { ManualClock } from '../../env/testing/manual-clock.js';
import { NO_RIGHTS } from '../../rights/rights.js';
import { bytes, startWithRights } from '../../rights/testing/closed-node.js';
import { AuditLines } from '../audit/testing/audit-lines.js';
import { LoadMeter } from '../load/load-meter.js';

const keysOf = (prefix: string, count: number): string[] => Array.from({ length: count }, (_, at) => prefix + at);

test('the audit log names each key of a setMany', async (t) => {
  const lines = new AuditLines();
  const { node } = await startWithRights(t, { clientAddress: '127.0.0.1:0', audit: 'writes', log: lines.log });
  const kv = await connect(node.clientAddress);
  t.after(() => kv.close());
  const keys = keysOf('k/', 300);
  await kv.setMany(keys.map((key) => [key, 'v']));
  const found = (await lines.take(3)).filter(({ operation }) => operation === 'txn');
  assert.deepEqual(
    found.flatMap(({ steps = [] }) => steps),
    keys.map((key) => ({ operation: 'put', key })),
  );
});

test('the load meter counts each key of a transaction, and admission control weighs it by their number', async () => {
  const clock = new ManualClock();
  const rights = { local: () => NO_RIGHTS, keyspaceId: () => 0 };
  const meter = new LoadMeter({ clock, log: silentLog, nodeId: 1, rights, addressOf: String });
  const costOf = async (keys: readonly string[]): Promise<number> => {
    const connection = [keys[0]];
    const success = keys.map((key) => ({ kind: 'put', key: bytes(key), value: bytes(''), lease: 0n }));
    const answer = Promise.resolve({ succeeded: true, results: success });
    const request = { txn: { compares: [], success, failure: [] } };
    await meter.count(meter.senderOn(connection, 'anonymous'), 'txn', '', request, answer);
    return meter.costOf(connection, 1);
  };
  const costs = [await costOf(keysOf('a/', 8)), await costOf([...keysOf('b/', 16), ...keysOf('c/', 24)])];
  clock.advance(1_000);
  const writes = Object.fromEntries(meter.report('prefix').rows.map(({ name, writes }) => [name.slice(-2), writes]));
  const unit = (writes['a/'] ?? 0) / 8;
  assert.deepEqual([(writes['b/'] ?? 0) / unit, (writes['c/'] ?? 0) / unit].map(Math.round), [16, 24]);
  assert.deepEqual([...costs, await costOf(keysOf('d/', 128))], [4, 20, 64]);
});
