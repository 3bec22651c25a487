/** Claims and waits in a sharded keyspace with rights, on the replica's node and through another. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClaimOperation } from '@kvorum/core/kv/claims/claim.js';
import { actingAs, addUser, bytes, enable, prefixed } from '../rights/testing/closed-node.js';
import type { TxnResult, UnclaimedWait, WriteSession } from '../service/kv-service.js';
import { operations } from '../service/operations/operations.js';
import { ShardedRig, text } from './testing/sharded-rig.js';

const denied = { code: 'PERMISSION_DENIED' };
const range = { prefix: bytes('a/{q}/j/'), marks: bytes('a/{q}/m/') };
const key = bytes('a/{q}/j/1');
const answerOf = async ({ answers }: UnclaimedWait): Promise<unknown> =>
  (await answers[Symbol.asyncIterator]().next()).value;
const shown = ({ results: [result] }: TxnResult) =>
  result?.kind === 'claim' && result.keys.map(({ kv, tries }) => `${text(kv.key)}=${text(kv.value)} ${tries}`);

function claiming(fields: Partial<ClaimOperation>, session?: WriteSession) {
  const claim = {
    kind: 'claim',
    ...range,
    limit: 9,
    value: key,
    lease: 0n,
    tries: bytes('a/{q}/t/'),
    namesKey: undefined,
    ...fields,
  } as const;
  return { txn: { compares: [], success: [claim], failure: [] }, options: { session } };
}

test('claims and waits keep their rules on every node', async (t) => {
  const { txn, waitUnclaimed, grantLease } = operations;
  const rig = await ShardedRig.open(t, 2, 1, 2);
  const rights = rig.machine(1).life?.rights ?? assert.fail('the node is not up');
  const caller = await rig.drive(
    addUser(rights, 'ann', ['readwrite', 'a/', 's'], ['read', 'r/', 's'], ['write', 'w/', 's']),
  );
  await rig.drive(enable(rights));
  const through = async (id: number): Promise<void> => {
    const [ann, root] = [actingAs(rig.node(id), caller, 's'), actingAs(rig.node(id), 'local', 's')];
    const woken = answerOf(await ann(waitUnclaimed, range));
    await ann(operations.put, { key, value: bytes('job'), options: {} });
    assert.equal(await woken, true);

    const [readable, writable] = [bytes('r/{q}/'), bytes('w/{q}/')];
    const foreign = await root(grantLease, { ttlMs: 60_000, id: 0n, key });
    const partly = [readable, writable].flatMap((prefix) => [{ marks: prefix }, { tries: prefix }]);
    for (const fields of [...partly, { prefix: writable }, { namesKey: readable }, { lease: foreign.id }])
      await assert.rejects(ann(txn, claiming(fields)), denied);
    await assert.rejects(ann(waitUnclaimed, { ...range, marks: writable }), denied);
    for (const [marks, code] of [
      ['a/{other}/', 'CROSS_SLOT'],
      ['a/m/', 'CROSS_SLOT'],
      ['a/{q}/', 'INVALID_ARGUMENT'],
      ['', 'INVALID_ARGUMENT'],
    ] as const) {
      await assert.rejects(ann(txn, claiming({ marks: bytes(marks) })), { code });
      await assert.rejects(ann(waitUnclaimed, { ...range, marks: bytes(marks) }), { code });
    }

    const { id: lease } = await ann(grantLease, { ttlMs: 60_000, id: 0n, key });
    const session = { id: (await ann(operations.openSession, { key })).id, sequence: 1, firstUnacknowledged: 1 };
    const first = await ann(txn, claiming({ lease }, session));
    assert.deepEqual(shown(first), [`a/{q}/j/1=job ${id}`]);
    await ann(operations.revokeLease, { id: lease });
    await ann(operations.delete, { key, options: {} });
    assert.deepEqual(await ann(txn, claiming({ lease }, session)), first);
    await assert.rejects(ann(txn, claiming({ marks: bytes('a/{q}/x/') }, session)), { code: 'SEQUENCE_REFUSED' });
  };
  for (const id of [1, 2]) await rig.drive(through(id));
  const waits = await rig.drive(
    Promise.all([1, 2].map((id) => actingAs(rig.node(id), caller, 's')(waitUnclaimed, range))),
  );
  const ended = waits.map((wait) => assert.rejects(answerOf(wait), denied));
  await rig.drive(
    Promise.all([...ended, rights.change({ kind: 'revoke', role: 'ann', keyspace: 's', ...prefixed('a/') })]),
  );
});
