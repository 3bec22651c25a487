/**
 * Transactions, leases, TTLs, counters and keyspaces during an upgrade from a version without them: refused while one
 * node still runs it, and available soon afterwards.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { FEATURE_LEVEL_MAX } from '../../../packages/core/dist/kv/feature-level.js';
import { until } from '../../lib/until.mjs';
import { kvorum } from './commands.mjs';

/** How long a call waits for the upgrade before it is refused. */
const REFUSED_AFTER_MS = 1_000;
/** Maximum time from the return of the last upgraded node until each operation has succeeded. */
const WORKS_WITHIN_MS = 5_000;
const ADVICE = /only after every node has reported a version of kvorum that supports it/;
const KEY = 'newer';
const KEYSPACE = 'orders';

/** Each increments `KEY`, so that a refusal that wrote something is noticed. They resolve with the revision. */
const CALLS = {
  async txn(client, options) {
    const { succeeded, revision } = await client.txn().if(KEY, 'version', '=', 0).set(KEY, '1').commit(options);
    assert.ok(succeeded);
    return revision;
  },
  async increment(client, options) {
    const { value, revision } = await client.increment(KEY, options);
    assert.equal(value, 2);
    return revision;
  },
  async ttl(client, options) {
    const { revision } = await client.set(KEY, '3', { ttl: '1h', ...options });
    assert.ok((await client.get(KEY)).ttlMs > 3_500_000);
    return revision;
  },
  async lease(client, options) {
    const lease = await client.lease({ ttl: '1m', ...options });
    const { revision } = await client.set(KEY, '4', { lease, ...options });
    return revision;
  },
};

/** The same over HTTP. */
const REQUESTS = [
  { method: 'POST', path: '/txn', body: `{"then":[{"set":"${KEY}","value":"1"}]}` },
  { method: 'POST', path: `/kv/${KEY}?increment` },
  { method: 'PUT', path: `/kv/${KEY}?ttl=1h`, body: '1' },
  { method: 'POST', path: '/leases?ttl=1m' },
];

/**
 * The client refuses each operation with the reason, and so do upgraded nodes; older ones do not know the request.
 * Nothing is written.
 */
export async function requireRefusals({ client, http, upgraded, older }) {
  const refusals = Object.entries(CALLS).map(([name, call]) =>
    assert.rejects(
      call(client, { timeoutMs: REFUSED_AFTER_MS }),
      ({ code, message, mayHaveHappened }) => code === 'TIMEOUT' && ADVICE.test(message) && !mayHaveHappened,
      `${name} while a node is older`,
    ),
  );
  const ask = async ({ address }, request) => {
    const { status, body } = await http.send(address, request);
    const { code, message } = JSON.parse(body).error;
    return { status, code, message, what: `${request.method} ${request.path}` };
  };
  const asked = (nodes) => Promise.all(nodes.flatMap((node) => REQUESTS.map((request) => ask(node, request))));
  for (const { status, code, message, what } of await asked(upgraded)) {
    assert.deepEqual([status, code], [503, 'UNAVAILABLE'], what);
    assert.match(message, ADVICE, what);
  }
  for (const { status, what } of await asked(older)) assert.ok(status >= 400 && status < 500, `${what}: ${status}`);
  await Promise.all(refusals);
  assert.equal(await client.get(KEY), undefined, 'what was refused has written nothing');
}

/**
 * Every operation succeeds, with a client that was refused before. `acknowledged`: the record of the load, whose watch
 * sees these writes. Resolves with the time it took.
 */
export async function requireOperations({ client, acknowledged }) {
  const startedMs = performance.now();
  for (const [at, call] of Object.values(CALLS).entries())
    acknowledged.set(await call(client, { timeoutMs: WORKS_WITHIN_MS }), `${KEY}=${at + 1}`);
  const tookMs = performance.now() - startedMs;
  assert.ok(tookMs < WORKS_WITHIN_MS, `the operations work ${Math.round(tookMs)} ms after the upgrade`);
  return tookMs;
}

/** An upgraded node refuses to create a keyspace, and names the nodes to upgrade. */
export async function requireKeyspaceRefusal(lab, { upgraded, older }) {
  const nodeIds = await lab.nodeIds();
  const output = await kvorum(['keyspace', 'create', KEYSPACE], { endpoint: upgraded.address, code: 7 });
  assert.match(output, /keyspaces need this version of kvorum on all nodes: upgrade node/);
  for (const { id } of older) assert.ok(output.includes(`node ${nodeIds.get(id)} `), output);
}

/** A keyspace can be created, and a client from before the upgrade uses it. */
export async function requireKeyspace(lab, client) {
  await kvorum(['keyspace', 'create', KEYSPACE], { endpoint: lab.anyAddress() });
  await client.keyspace(KEYSPACE).set(KEY, 'placed');
  assert.equal((await client.keyspace(KEYSPACE).get(KEY))?.text(), 'placed');
}

const setDefaultQuota = (size, options) => kvorum(['keyspace', 'alter', 'default', '--max-bytes', size], options);

/** No node gives `default` a quota, and an upgraded one names the node to upgrade. */
export async function requireDefaultQuotaRefusal(lab, { upgraded, older }) {
  const nodeId = (await lab.nodeIds()).get(older.id);
  const output = await setDefaultQuota('1KiB', { endpoint: upgraded.address, code: 7 });
  assert.ok(output.includes(`need this version of kvorum on all nodes: upgrade node ${nodeId} `), output);
  await assert.rejects(setDefaultQuota('1KiB', { endpoint: older.address }), /cannot be altered|404|unknown/);
  await (await lab.client()).set(KEY, 'v'.repeat(2_000));
}

/** The quota of `default` holds for a client of the `old` version, whose command can still make a backup. */
export async function requireDefaultQuota(lab, old) {
  const endpoint = lab.anyAddress();
  const client = await lab.client(old);
  const write = () => client.set(KEY, 'v'.repeat(4_000));
  await setDefaultQuota('1KiB', { endpoint });
  await assert.rejects(write(), { code: 'NO_SPACE' });
  // Older commands refuse a backup with the settings of splits.
  const keyspace = ['--keyspace', 'default'];
  await kvorum(['backup', join(lab.root, 'default-quota.backup'), ...keyspace], { endpoint, script: old.script });
  await setDefaultQuota('none', { endpoint });
  await write();
}

/** Every replica reaches the feature level of this version. */
export async function requireNewestLevel(lab) {
  let levels;
  const isSo = await until(30_000, async () => {
    const statuses = [...(await lab.cluster.statuses()).values()];
    levels = statuses.flatMap(({ shards }) => shards.map(({ featureLevel }) => featureLevel));
    return levels.every((level) => level === FEATURE_LEVEL_MAX) || undefined;
  });
  assert.ok(isSo, `feature levels after the upgrade: ${levels}`);
}
