/** Graceful restarts of nodes, one by one or all at once. */
import assert from 'node:assert/strict';
import { resumption } from '../../failover/killer.mjs';
import { seconds } from '../lib/words.mjs';

/** Increments between two restarts, so that each happens under load. */
const BETWEEN = 200;

export const rollingRestart = {
  name: 'rolling-restart',
  about: 'each node restarted in turn, under load',
  needs: [],
  limitMs: 120_000,
  async run(lab) {
    await lab.startManaged();
    const load = await lab.load();
    const startedMs = performance.now();
    for (const node of lab.cluster.nodes) {
      await load.more(BETWEEN);
      await lab.restart(node, () => undefined);
    }
    const tookMs = performance.now() - startedMs;
    await load.more(BETWEEN);
    const { increments, retries } = await load.finish();
    await lab.requireEqualReplicas();
    return `3 nodes in ${seconds(tookMs)}; ${increments} increments, none failed (${retries} attempts repeated by the client)`;
  },
};

export const stopAll = {
  name: 'stop-all',
  about: 'all nodes stopped, and restarted as the same cluster',
  needs: [],
  limitMs: 120_000,
  async run(lab) {
    await lab.startManaged();
    // Calls wait until a node is back.
    const load = await lab.load({ timeoutMs: 60_000 });
    await load.more(BETWEEN);
    const codes = await Promise.all(lab.cluster.nodes.map((node) => node.stop()));
    assert.deepEqual(codes, [0, 0, 0]);
    const resumed = resumption(load.parts.writers, performance.now(), lab.signal);
    const startedMs = performance.now();
    assert.ok(await lab.cluster.startMissing());
    await lab.leader();
    const leaderMs = performance.now() - startedMs;
    const { lastMs } = await resumed;
    assert.ok(lastMs !== undefined, 'writers go on');
    await load.more(BETWEEN);
    const { increments } = await load.finish();
    await lab.requireEqualReplicas();
    return `a leader ${seconds(leaderMs)} after the start, writes of all clients after ${seconds(lastMs)}; ${increments} increments, none failed`;
  },
};
