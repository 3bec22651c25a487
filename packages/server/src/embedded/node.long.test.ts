/** A cluster of nodes within a program. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type KvorumNode, startNode } from './node.js';
import { fastTimings } from '../testing/cluster.js';
import { freePorts } from '../testing/free-ports.js';

test('when the leader leaves, calls to other nodes continue, and each update happens once', async (t) => {
  const ports = await freePorts(3);
  const peers = Object.fromEntries(ports.map((port, at) => [at + 1, `127.0.0.1:${port}`]));
  const options = { peers, storage: 'memory', clientAddress: 'off', ...fastTimings } as const;
  const nodes = await Promise.all([1, 2, 3].map((nodeId) => startNode({ nodeId, ...options })));
  t.after(() => Promise.all(nodes.map((node) => node.close())));
  await Promise.all(nodes.map((node) => node.ready(30_000)));
  const leader = nodes.find((node) => node.status().members.some(({ isSelf, isLeader }) => isSelf && isLeader));
  const rest = nodes.filter((node) => node !== leader);
  const updates = 100;
  const count = async (node: KvorumNode, name: string): Promise<void> => {
    for (let at = 0; at < updates; at += 1) {
      if (at === updates / 2 && node === rest[0]) await leader?.close();
      await node.json.update(name, (n = 0) => n + 1);
    }
  };
  await Promise.all(rest.map((node, at) => count(node, `n${at}`)));
  const bounded = { consistency: { maxStalenessMs: 1 } } as const;
  for (const node of rest) {
    assert.deepEqual(
      (await node.getMany(['n0', 'n1'], bounded)).map((found) => found?.json()),
      [updates, updates],
    );
  }
});
