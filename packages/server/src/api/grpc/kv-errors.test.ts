import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KvorumError } from '@kvorum/protocol';
import { failureError } from '../../service/public-errors.js';
import { takenBack } from '../../service/watch/watch-memory.js';
import { unknown } from '../../shard/outcome.js';
import { kvStatus } from './kv-errors.js';
import type { ServedInfo } from './method-row.js';

const infoWith = (status: () => object, position = {}) =>
  ({ status, position: () => position }) as unknown as ServedInfo;

test('watches that are taken back share one status, and do not look for the leader', () => {
  const info = infoWith(() => assert.fail('the status of the node was read'));
  assert.equal(kvStatus(takenBack, info), kvStatus(takenBack, info));
});

test('timeouts share one status, which is made again only for another leader or term', () => {
  const position = { term: 1, leader: 1 };
  let reads = 0;
  const status = () => {
    reads += 1;
    return { members: [{ isLeader: true, clientAddress: `node-${position.leader}:1` }] };
  };
  const info = infoWith(status, position);
  const timeOut = () => kvStatus(failureError(unknown('timeout'), true), info);
  assert.equal(timeOut(), timeOut());
  assert.equal(reads, 1);
  Object.assign(position, { term: 2, leader: 2 });
  assert.ok(Buffer.from(timeOut().details ?? []).includes('node-2:1'));
});

test('an error that is sent again names the present leader', () => {
  const error = new KvorumError('UNAVAILABLE', 'try again');
  for (const clientAddress of ['first:1', 'second:1']) {
    const info = infoWith(() => ({ members: [{ isLeader: true, clientAddress }] }));
    assert.ok(Buffer.from(kvStatus(error, info).details ?? []).includes(clientAddress));
  }
});
