import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterHealth } from '@kvorum/server/internal/membership/cluster-service.js';
import type { Machine } from '../machine/machine.js';
import { warningsOf } from './signals.js';

test('a warning counts as false unless the simulator knows that it is true', () => {
  const machines = [1, 2].map((nodeId) => ({ nodeId, diskLatency: { hasSlowSyncs: nodeId === 2 } }) as Machine);
  const rows = [
    ['NO_TLS', undefined, []],
    ['SLOW_DISK', 1, ['text']],
    ['SLOW_DISK', 2, []],
    ['SLOW_DISK', undefined, ['text']],
    ['DISK_HUNG', 2, ['text']],
  ] as const;
  for (const [code, nodeId, expected] of rows) {
    const health = { problems: [{ code, nodeId, message: 'text' }] } as unknown as ClusterHealth;
    assert.deepEqual(warningsOf(health, machines), expected, `${code} of node ${nodeId}`);
  }
});
