import assert from 'node:assert/strict';
import { test } from 'node:test';
import { membershipCall, nodesCall } from '../calls/call-table.js';
import { type AnswerCall, encodeBody } from '../calls/peer-calls.js';
import { nextEpoch } from '../epoch.js';
import { EMPTY_REGISTRY, type Registry } from '../../registry/registry.js';
import { joinCalls } from './join-calls.js';

const identity = { clusterId: 'aaaaaaaaaaaaaaaa', epoch: nextEpoch(1, 5) };
const OWN = '1111111111111111';
const row = { incarnation: OWN, peerAddress: 'a:1', clientAddress: '', zone: '', version: '1' };
const cluster = { format: 1, name: 'c', wantedVoters: 3, firstVoters: [1], minimumVoters: 0 } as const;
const nodes = [{ nodeId: 1, incarnation: OWN, peerAddress: 'a:1' }];
const registry: Registry = {
  ...EMPTY_REGISTRY,
  cluster,
  nodes: new Map([[1, { nodeId: 1, ...row, state: 'active' }]]),
  removed: new Map([[2, { nodeId: 2, incarnation: OWN, why: 'replaced' }]]),
};

function callOf(of: Registry, name: string): AnswerCall {
  const store = { admit: () => assert.fail(), local: () => of, read: () => Promise.resolve(of) };
  const ask = joinCalls({
    identity,
    registry: store,
    directory: { reported: () => nodes },
    runAt: () => assert.fail(),
  }).get(name);
  assert.ok(ask !== undefined);
  return ask;
}

async function membershipIn(of: Registry, changes: object): Promise<string> {
  const ask = callOf(of, membershipCall.name);
  const request = { ...identity, nodeId: 1, incarnation: OWN, ...changes };
  return ask(membershipCall.request.encode(request)).then(
    (answer) => membershipCall.answer.decode(answer).standing,
    (error: { readonly code: string }) => error.code,
  );
}

test('a node can ask whether it still is a member; one of an earlier epoch is not', async () => {
  assert.equal(await membershipIn(registry, {}), 'member');
  assert.equal(await membershipIn(registry, { nodeId: 2 }), 'replaced');
  assert.equal(await membershipIn(registry, { nodeId: 3 }), 'unknown');
  assert.equal(await membershipIn(registry, { incarnation: '2222222222222222' }), 'unknown');
  assert.equal(await membershipIn(registry, { epoch: 1 }), 'operator');
  // Recovered separately from this one by mistake: a person decides which one continues.
  assert.equal(await membershipIn(registry, { epoch: nextEpoch(1, 4) }), 'OTHER_CLUSTER');
  assert.equal(await membershipIn(registry, { epoch: nextEpoch(identity.epoch, 5) }), 'OTHER_CLUSTER');
  assert.equal(await membershipIn(registry, { clusterId: 'bbbbbbbbbbbbbbbb', epoch: 1 }), 'OTHER_CLUSTER');
  assert.equal(await membershipIn(EMPTY_REGISTRY, {}), 'NOT_MANAGED');
});

test('only a node of the same cluster and epoch gets the list of nodes', async () => {
  const ask = callOf(EMPTY_REGISTRY, nodesCall.name);
  assert.deepEqual(nodesCall.answer.decode(await ask(nodesCall.request.encode(identity))), { nodes });
  await assert.rejects(ask(nodesCall.request.encode({ ...identity, epoch: 1 })), { code: 'OTHER_CLUSTER' });
  await assert.rejects(ask(nodesCall.request.encode({ ...identity, clusterId: 'bbbbbbbbbbbbbbbb' })), {
    code: 'OTHER_CLUSTER',
  });
  for (const wrong of [{ nodes: 1 }, { nodes: [{}] }, { nodes: [{ ...nodes[0], peerAddress: 'no port' }] }]) {
    assert.throws(() => nodesCall.answer.decode(encodeBody(wrong)), { code: 'INVALID' });
  }
});
