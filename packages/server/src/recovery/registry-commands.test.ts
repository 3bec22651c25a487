import assert from 'node:assert/strict';
import { test } from 'node:test';
import { buildBatch } from '@kvorum/core/kv/entry-codec.js';
import { EMPTY_STORE } from '@kvorum/core/kv/ports.js';
import { createStateMachine, type StateMachine } from '@kvorum/core/kv/state-machine.js';
import { encodeRowWrite, registryIn } from '../registry/registry-shard.js';
import { registryCommands } from './registry-commands.js';

const cluster = { format: 1, name: 'kvorum', wantedVoters: 3, firstVoters: [1, 2, 3], minimumVoters: 3 };

function nodeRow(nodeId: number, changes: object = {}) {
  const addresses = { peerAddress: `n${nodeId}:2380`, clientAddress: '', zone: '', version: '1' };
  return { nodeId, incarnation: `${nodeId}`.padStart(16, '0'), ...addresses, state: 'active', ...changes };
}

function machineWith(rows: Readonly<Record<string, object>>): StateMachine {
  const machine = createStateMachine({ store: EMPTY_STORE });
  const writes = Object.entries(rows).map(([key, row]) => encodeRowWrite({ key, row, modRevision: 0 }));
  if (writes.length > 0) apply(machine, writes);
  return machine;
}

function apply(machine: StateMachine, commands: readonly Uint8Array[]): void {
  machine.apply(buildBatch({ shardTimeMs: 0, wallClockMs: 0 }, commands), machine.appliedIndex + 1, 1);
}

test('the recovered node is alone and active; all others are removed for good', () => {
  const own = nodeRow(2, { state: 'lost', pin: 'learner', later: 'kept' });
  const machine = machineWith({
    cluster,
    'nodes/1': nodeRow(1),
    'nodes/2': own,
    'nodes/3': nodeRow(3, { state: 'leaving' }),
  });
  apply(machine, registryCommands(registryIn(machine), 2));
  const { registry, rows, bad } = registryIn(machine);
  const { nodes, removed, cluster: after } = registry;
  assert.deepEqual(bad, []);
  assert.deepEqual([...nodes.values()], [nodeRow(2)]);
  assert.equal(rows.get('nodes/2')?.raw['later'], 'kept');
  assert.deepEqual(
    [...removed.values()].map(({ nodeId, why }) => [nodeId, why]),
    [
      [1, 'operator'],
      [3, 'operator'],
    ],
  );
  assert.deepEqual(after, { ...cluster, firstVoters: [2], minimumVoters: 1 });
});

test('nodes that join the new epoch become voters, even if one voter was wanted; more than three stay wanted', () => {
  const after = [1, 3, 5, 7].map((wantedVoters) => {
    const machine = machineWith({ cluster: { ...cluster, wantedVoters }, 'nodes/1': nodeRow(1) });
    apply(machine, registryCommands(registryIn(machine), 1));
    return registryIn(machine).registry.cluster?.wantedVoters;
  });
  assert.deepEqual(after, [3, 3, 5, 7]);
});

test('a node that was removed creates a new registry at its start; without a registry nothing is written', () => {
  const gone = { nodeId: 2, incarnation: '2'.padStart(16, '0'), state: 'removed', why: 'replaced' };
  const machine = machineWith({ cluster, 'nodes/1': nodeRow(1), 'nodes/2': gone });
  apply(machine, registryCommands(registryIn(machine), 2));
  const { cluster: after, nodes, removed } = registryIn(machine).registry;
  assert.equal(after, undefined);
  assert.deepEqual([[...nodes.keys()], [...removed.keys()]], [[], [1]]);
  assert.deepEqual(registryCommands(registryIn(machineWith({})), 2), []);
});
