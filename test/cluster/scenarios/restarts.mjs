/** Graceful restarts of nodes, one by one or all at once. */
import assert from 'node:assert/strict';
import { resumption } from '../../failover/killer.mjs';
import { until } from '../../lib/until.mjs';
import {
  requireKeyspace,
  requireKeyspaceRefusal,
  requireOperations,
  requireRefusals,
} from '../lib/newer-operations.mjs';
import { MANAGED_COMMIT, OLD_COMMIT } from '../lib/old-version.mjs';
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
    return rollOver(lab, load, () => undefined);
  },
};

export const upgrade = {
  name: 'upgrade',
  about: `rolling restart from ${OLD_COMMIT} to this version, under load`,
  needs: [OLD_COMMIT],
  limitMs: 180_000,
  async run(lab, versions) {
    await lab.startStatic({ script: versions[OLD_COMMIT].script });
    const load = await lab.load();
    return rollOver(lab, load, (node) => node.change({ script: undefined }));
  },
};

export const upgradeManaged = {
  name: 'upgrade-managed',
  about: `the same from ${MANAGED_COMMIT}, in a cluster that manages its own membership and gossips`,
  needs: [MANAGED_COMMIT],
  limitMs: 280_000,
  async run(lab, versions) {
    await lab.startManaged({ script: versions[MANAGED_COMMIT].script });
    const load = await lab.load();
    const client = await lab.client();
    const older = [...lab.cluster.nodes];
    const upgraded = [];
    const check = async () => {
      if (older.length > 0) return requireRefusals({ client, http: lab.http, upgraded, older });
      return requireOperations({ client, acknowledged: load.parts.writers.acknowledged });
    };
    await check();
    let worksMs;
    const change = (node) => {
      node.change({ script: undefined });
      upgraded.push(...older.splice(older.indexOf(node), 1));
    };
    const summary = await rollOver(lab, load, change, async () => {
      worksMs = await check();
      await requireGossip(lab);
      if (older.length > 0) await requireKeyspaceRefusal(lab, { upgraded: upgraded[0], older });
      else await requireKeyspace(lab, client);
    });
    return `${summary}; gossip kept all nodes together; transactions, leases, times to live, counters and keyspaces were refused until the last node was upgraded, and worked ${seconds(worksMs)} later`;
  },
};

/** Every node knows every other one by gossip, whatever its version. */
async function requireGossip(lab) {
  const { nodes } = lab.cluster;
  let seen;
  const isSo = await until(30_000, async () => {
    const answers = await Promise.all(
      nodes.map(({ address }) => lab.http.send(address, { method: 'GET', path: '/metrics' })),
    );
    seen = answers.map(({ body }) => Number(/kvorum_gossip_members\{state="alive"\} (\d+)/.exec(body)?.[1]));
    return seen.every((count) => count === nodes.length) ? true : undefined;
  });
  assert.ok(isSo, `living members that each node sees by gossip: ${seen}`);
}

async function rollOver(lab, load, change, check = async () => undefined) {
  const startedMs = performance.now();
  for (const node of lab.cluster.nodes) {
    await load.more(BETWEEN);
    await lab.restart(node, change);
    await check();
  }
  const tookMs = performance.now() - startedMs;
  await load.more(BETWEEN);
  const { increments, retries } = await load.finish();
  await lab.requireEqualReplicas();
  return `3 nodes in ${seconds(tookMs)}; ${increments} increments, none failed (${retries} attempts repeated by the client)`;
}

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
