import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LOG_AGAIN_MS } from '../env/log-limiter.js';
import { Refusals } from './refusals.js';
import type { Refusal } from '../transport/handshake-codec.js';

/** The reactions of a refused node, in order. */
function refusedNode(state: 'forming' | 'running', hasRegistry: boolean) {
  const clock = { ms: 5, nowMs: () => clock.ms };
  const events: unknown[] = [];
  const refusals = new Refusals({
    clock,
    log: { error: (_, fields) => events.push([fields?.['peer'], fields?.['reason']]) },
    lifecycle: { state, fail: () => events.push('ends') },
    directory: { hasRegistry },
    removalWatch: { suspectRemoval: () => events.push('asks the cluster') },
  });
  const refuse = (peer: number, ...reasons: Refusal['reason'][]): readonly unknown[] => {
    for (const reason of reasons) refusals.handle(peer, { reason, message: 'no' });
    return events.splice(0);
  };
  return { clock, refuse };
}

test('a refusal is logged once per peer and reason, then at most once a minute', () => {
  const { clock, refuse } = refusedNode('running', false);
  assert.deepEqual(refuse(2, 'otherCluster', 'otherCluster'), [[2, 'otherCluster']]);
  assert.deepEqual(refuse(3, 'otherCluster', 'otherCluster'), [[3, 'otherCluster']]);
  assert.deepEqual(refuse(2, 'incarnation', 'otherCluster'), [[2, 'incarnation']]);
  clock.ms += LOG_AGAIN_MS - 1;
  assert.deepEqual(refuse(2, 'otherCluster'), []);
  clock.ms += 1;
  assert.deepEqual(refuse(2, 'otherCluster', 'otherCluster'), [[2, 'otherCluster']]);
});

test('temporary refusals are not logged: a peer that starts, does not know this new node yet, or looks for a replaced node', () => {
  const reasons = ['notReady', 'busy', 'wrongNode', 'unknownNode', 'otherCluster'] as const;
  assert.deepEqual(refusedNode('running', true).refuse(1, ...reasons), [[1, 'otherCluster']]);
  const unregistered = refusedNode('running', false).refuse(1, ...reasons);
  assert.deepEqual(
    unregistered,
    [
      [1, 'wrongNode'],
      [1, 'unknownNode'],
      [1, 'otherCluster'],
    ],
    'a list of peers has to be corrected by hand',
  );
});

test('a node whose identity is refused stops if it is new, and asks the cluster if it was a member for long', () => {
  assert.deepEqual(refusedNode('forming', false).refuse(1, 'incarnation'), ['ends']);
  assert.deepEqual(refusedNode('forming', true).refuse(1, 'removed'), ['ends']);
  assert.deepEqual(refusedNode('running', true).refuse(1, 'removed'), ['asks the cluster', [1, 'removed']]);
  assert.deepEqual(refusedNode('running', true).refuse(1, 'otherEpoch'), ['asks the cluster', [1, 'otherEpoch']]);
  assert.deepEqual(refusedNode('running', true).refuse(1, 'incarnation'), [[1, 'incarnation']]);
});
