import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PeerCallError } from '../../transport/calls/peer-call-error.js';
import { encodeBody } from '../calls/peer-calls.js';
import { fakeAsk } from '../testing/fake-ask.js';
import { checkMembership, MEMBERSHIP_ASKED_MAX } from './check-membership.js';

const request = { clusterId: 'a'.repeat(16), epoch: 1, nodeId: 3, incarnation: 'b'.repeat(16) };

/** The result if the peers answer like this, one after the other; `silent` fails. */
async function believed(...memberships: readonly string[]): Promise<string | undefined> {
  const ask = async (peer: string): Promise<Uint8Array> => {
    for (let turn = memberships.indexOf(peer); turn >= 0; turn -= 1) await new Promise(setImmediate);
    if (peer === 'silent') throw new PeerCallError('TIMEOUT', 'no answer', true);
    return encodeBody({ standing: peer });
  };
  return checkMembership(fakeAsk(ask), memberships, request);
}

test('a node is a member if any other node says so, whatever the rest says, and without further waiting', async () => {
  assert.equal(await believed('operator', 'silent', 'member'), 'member');
  assert.equal(await believed('member', 'replaced'), 'member');
  assert.equal(await believed('unknown', 'silent', 'replaced'), 'replaced');
  assert.equal(await believed('silent', 'unknown'), undefined);
  assert.equal(await believed(), undefined);
});

test('if the first known nodes are all gone, others are asked', async () => {
  const gone = Array.from({ length: MEMBERSHIP_ASKED_MAX }, () => 'silent');
  assert.equal(await believed(...gone, 'replaced'), 'replaced');
  assert.equal(await believed(...gone, ...gone), undefined);
});

test('a member gets its answer from the first node that knows, and waits for nobody else', async () => {
  const never = new Promise<Uint8Array>(() => undefined);
  const ask = (peer: string) => (peer === 'a' ? never : Promise.resolve(encodeBody({ standing: 'member' })));
  assert.equal(await checkMembership(fakeAsk(ask), ['a', 'b'], request), 'member');
});

test('a bug does not count as a missing answer', async () => {
  const broken = () => Promise.reject(new TypeError('a bug'));
  await assert.rejects(checkMembership(broken, ['a'], request), TypeError);
});
