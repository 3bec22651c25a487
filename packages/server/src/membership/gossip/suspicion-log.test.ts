import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Member } from '@kvorum/core/swim/io.js';
import { SERF_VERSIONS } from '@kvorum/core/swim/versions.js';
import { silentLog } from '../../env/silent-log.js';
import { ManualClock } from '../../env/testing/manual-clock.js';
import { encodeGossipMeta } from '../gossip-meta.js';
import { SuspicionLog } from './suspicion-log.js';

const clusterId = 'c'.repeat(16);

function memberOf(nodeId: number, cluster = clusterId, node = 'a'.repeat(16)): Member {
  const names = { incarnation: 'a'.repeat(16), clusterId: cluster, clusterName: 'test', peerAddress: '10.0.0.1:1' };
  const meta = encodeGossipMeta({ nodeId, ...names, clientAddress: '', zone: '', version: '', expectedNodes: 0 });
  const address = { host: '10.0.0.1', port: 7946 };
  return { node, address, incarnation: 1, meta, versions: SERF_VERSIONS, state: 'suspect', sinceMs: 0 };
}

test('at most 20 lines a minute, and none about strangers', () => {
  const clock = new ManualClock();
  let lines = 0;
  const suspicions = new SuspicionLog({ clock, log: { ...silentLog, info: () => (lines += 1) } });
  suspicions.log('suspected', memberOf(2, 'd'.repeat(16)), clusterId);
  suspicions.log('suspected', memberOf(0), clusterId);
  suspicions.log('suspected', memberOf(2, clusterId, 'b'.repeat(16)), clusterId);
  suspicions.log('suspected', memberOf(2), undefined);
  suspicions.log('updated', memberOf(2), clusterId);
  assert.equal(lines, 0);
  for (const expected of [20, 40]) {
    for (let nodeId = 1; nodeId <= 100; nodeId += 1) suspicions.log('suspected', memberOf(nodeId), clusterId);
    assert.equal(lines, expected);
    clock.advance(60_000);
  }
});
