// Compares our state machine with a real etcd: the same transactions must give the same answers. Skipped without Go and
// etcd's modules. TRANSACTIONS is the number of random ones (20,000 for a thorough run), SEED their seed.
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { inspect } from 'node:util';
import { checkCommand } from '../../packages/core/dist/kv/entry-codec.js';
import { transactionProblem } from '../../packages/core/dist/kv/transaction.js';
import { encodeTransaction } from '../../packages/core/dist/kv/transaction-codec.js';
import { createChance } from '../lib/chance.mjs';
import { OurShard } from './etcd/our-shard.mjs';
import { LEASES, randomTransaction } from './etcd/random-transaction.mjs';
import { prepareEtcd, startEtcd } from './etcd/server.mjs';

const { TRANSACTIONS = '1000', SEED = '1' } = process.env;
/** Revisions whose keys are compared at the end. */
const REVISIONS = 50;

const DUPLICATE = 'etcdserver: duplicate key given in txn request';
const TOO_MANY = 'etcdserver: too many operations in txn request';
const NO_KEY = 'etcdserver: key is not provided';
const NO_LEASE = 'etcdserver: requested lease not found';

const { program, problem } = await prepareEtcd();
const skip = program === undefined ? problem : false;

async function start(t) {
  const folder = await mkdtemp(join(tmpdir(), 'kvorum-etcd-'));
  t.after(() => rm(folder, { recursive: true, force: true }));
  const etcd = await startEtcd(program, folder);
  t.after(() => etcd.close());
  return etcd;
}

const bytes = (text) => Buffer.from(text, 'latin1');
const put = (key) => ({ kind: 'put', key: bytes(key), value: bytes(''), lease: 0n, ttlMs: undefined });
const get = (key) => ({ kind: 'get', key: bytes(key), rangeEnd: undefined });
const remove = (key, end) => ({
  kind: 'delete',
  key: bytes(key),
  rangeEnd: end === undefined ? undefined : bytes(end),
});
const all = (...success) => ({ compares: [], success, failure: [] });
const either = (success, failure) => ({ kind: 'transaction', transaction: { compares: [], success, failure } });
const puts = (count, prefix = '') => Array.from({ length: count }, (_, at) => put(`${prefix}${at}`));
const isMissing = (key) => ({ target: 'version', result: 'equal', key: bytes(key), rangeEnd: undefined, operand: 0 });
const nested = (depth) => (depth === 1 ? all() : all({ kind: 'transaction', transaction: nested(depth - 1) }));

/** etcd's error for a refused transaction; undefined if it accepts it. */
function refusal(etcd, transaction) {
  return etcd.txn(transaction).then(
    () => undefined,
    (error) => error.message,
  );
}

/** Lets etcd check a transaction without executing it, in the branch that is not taken. */
function refusalUnused(etcd, transaction) {
  return refusal(etcd, {
    compares: [isMissing('never')],
    success: [],
    failure: [{ kind: 'transaction', transaction }],
  });
}

/**
 * Whether etcd misses a conflict between a delete and a put: if the delete has no upper end, or is in a nested
 * transaction after the put.
 */
function isOverlooked({ success, failure }, isNested = false) {
  return [...success, ...failure].some((operation) => {
    if (operation.kind === 'transaction') return isOverlooked(operation.transaction, true);
    return operation.kind === 'delete' && (isNested || operation.rangeEnd?.equals(bytes('\0')));
  });
}

test('random transactions give the same results as in etcd', { skip, timeout: 170_000 }, async (t) => {
  const etcd = await start(t);
  const ours = new OurShard();
  for (const id of LEASES) {
    ours.grantLease(id);
    await etcd.grantLease(id);
  }
  const counts = { succeeded: 0, failed: 0, refused: 0, withoutLease: 0 };
  const chance = createChance(Number(SEED));
  for (let at = 0; at < Number(TRANSACTIONS); at += 1) {
    const transaction = randomTransaction(chance, ours.revision);
    const about = () => `transaction ${at}: ${inspect(transaction, { depth: 12 })}`;
    if (transactionProblem(transaction) !== undefined) {
      counts.refused += 1;
      const message = await refusalUnused(etcd, transaction);
      assert.ok(
        message === DUPLICATE || (message === undefined && isOverlooked(transaction)),
        `${message}, ${about()}`,
      );
      continue;
    }
    const answer = ours.txn(transaction);
    if (answer.kind === 'leaseNotFound') {
      counts.withoutLease += 1;
      assert.equal(await refusal(etcd, transaction), NO_LEASE, about());
      continue;
    }
    counts[answer.succeeded ? 'succeeded' : 'failed'] += 1;
    assert.deepEqual(answer, await etcd.txn(transaction), about());
  }
  for (let at = 0; at <= REVISIONS; at += 1) {
    const revision = 1 + Math.floor(((ours.revision - 1) * at) / REVISIONS);
    assert.deepEqual(ours.rowsAt(revision), await etcd.rowsAt(revision), `keys at revision ${revision}`);
  }
  for (const [name, count] of Object.entries(counts)) assert.ok(count > 0, `none ${name}`);
  t.diagnostic(`${TRANSACTIONS} transactions, ${ours.revision} revisions: ${inspect(counts)}`);
});

test('invalid transactions are refused as in etcd, with few exceptions', { skip }, async (t) => {
  const etcd = await start(t);
  const refusedByBoth = [
    [DUPLICATE, all(put('a'), put('a'))],
    [DUPLICATE, all(put('a'), remove('a'))],
    [DUPLICATE, all(remove('a', 'c'), put('b'))],
    [DUPLICATE, { ...all(), failure: [put('a'), put('a')] }],
    [DUPLICATE, all(either([put('a')], []), put('a'))],
    [DUPLICATE, all(either([put('a')], []), either([], [put('a')]))],
    [DUPLICATE, all(remove('a', 'c'), either([], [put('b')]))],
    [DUPLICATE, all(either([remove('a')], []), either([put('a')], []))],
    [TOO_MANY, all(...puts(129))],
    [TOO_MANY, { ...all(), failure: puts(129) }],
    [TOO_MANY, { ...all(), compares: puts(129).map(({ key }) => isMissing(key)) }],
    [TOO_MANY, all(either(puts(128), []))],
    [NO_KEY, all(put(''))],
    [NO_KEY, all(get(''))],
    [NO_KEY, all(remove('', 'b'))],
    [NO_KEY, { ...all(), compares: [isMissing('')] }],
  ];
  const taken = [
    all(),
    all(...puts(128)),
    all(either(puts(127), [])),
    all(remove('a', 'c'), remove('b')),
    all(remove('a', 'c'), put('c')),
    all(either([put('a')], [put('a')])),
    all(either([put('a')], [remove('a')])),
    { ...all(put('a')), failure: [put('a')] },
    nested(8),
  ];
  // `txn.proto` documents these differences.
  const refusedByUs = [
    all(remove('a', '\0'), put('b')),
    all(either([put('a')], []), either([remove('a')], [])),
    all(either(puts(127), [get('a')])),
    all(either(puts(64, 'a'), []), either(puts(64, 'b'), [])),
    nested(9),
    all(put('k'.repeat(65_537))),
  ];
  // As from a client: a node's own transactions have no session, and may be larger.
  const session = { session: 1, sequence: 1, firstUnacknowledged: 1 };
  const check = (transaction) => () => checkCommand(encodeTransaction(transaction, session));
  for (const [message, transaction] of refusedByBoth) {
    assert.equal(await refusal(etcd, transaction), message, inspect(transaction, { depth: 5 }));
    assert.throws(check(transaction), { code: 'BAD_COMMAND' });
  }
  for (const transaction of taken) {
    assert.equal(await refusal(etcd, transaction), undefined, inspect(transaction, { depth: 5 }));
    check(transaction)();
  }
  for (const transaction of refusedByUs) {
    assert.equal(await refusal(etcd, transaction), undefined, inspect(transaction, { depth: 5 }));
    assert.throws(check(transaction), { code: 'BAD_COMMAND' });
  }
});
