/**
 * Checks between rounds, without load: replicas are equal, and every key and its history have the acknowledged writes.
 */
import { until } from '../lib/until.mjs';

const CONVERGE_MS = 30_000;
/** A shorter wait, used when a problem is already known and only lost writes remain to be counted. */
const CONVERGE_WRONG_MS = 5000;
/** A replica whose content has not changed for this long is not compacting. */
const AT_REST_MS = 3000;
const HISTORY_SAMPLE = 1500;
const READS_AT_ONCE = 16;

/**
 * Checks everything, and reports problems to the ledger. Resolves with the hash of the keys' content; undefined if
 * replicas are not equal.
 */
export async function verify({ cluster, client, ledger, models, chance }) {
  const hash = await requireEqualReplicas(cluster, ledger);
  await requireSameNodes(cluster, ledger);
  const rows = await requireEqualKeys(cluster, client, ledger);
  if (rows !== undefined) for (const model of models) model.check(rows.get(model.key));
  await checkHistory({ cluster, client, ledger, chance });
  return hash;
}

/**
 * Waits until all replicas have applied the same entries and are equal. Resolves with the hash of the keys' content, or
 * reports the difference and resolves with undefined.
 */
export async function requireEqualReplicas(cluster, ledger) {
  const convergeMs = ledger.isClean ? CONVERGE_MS : CONVERGE_WRONG_MS;
  let last = '';
  let changedMs = 0;
  const hash = await until(convergeMs, async () => {
    const statuses = [...(await cluster.statuses()).values()];
    const now = statuses.map(describe).join('; ');
    if (now !== last) changedMs = performance.now();
    last = now;
    if (statuses.length < cluster.ids.length || !haveApplied(statuses)) return undefined;
    const found = hashOf(statuses);
    const isAtRest = performance.now() - changedMs >= AT_REST_MS;
    return found === false && !isAtRest && mayBeCompacting(statuses) ? undefined : found;
  });
  if (hash === undefined) ledger.report('stuck', `replicas did not become equal in ${convergeMs} ms: ${last}`);
  if (hash === false) ledger.report('diverged', `replicas differ at the same index: ${last}`);
  return hash === false ? undefined : hash;
}

/** A node that finds its data damaged copies it again, under a new id. That would hide the damage from other checks. */
export async function requireSameNodes(cluster, ledger) {
  for (const [id, { nodeId }] of await cluster.statuses())
    if (nodeId !== id) ledger.report('repaired', `node ${id} gave up its data, and is now node ${nodeId}`);
}

/** Each replica, with the first replica of its shard. Not every node has every shard. */
function pairsOf(statuses) {
  const replicas = statuses.flatMap(({ shards }) => shards);
  return replicas.map((replica) => [replica, replicas.find(({ shard }) => shard === replica.shard)]);
}

/** All replicas of every shard have applied the last index. A node that has just joined shows no shards. */
function haveApplied(statuses) {
  return (
    statuses.every(({ state, shards }) => state === 'running' && shards.length > 0) &&
    pairsOf(statuses).every(
      ([{ appliedIndex, lastIndex }, first]) =>
        appliedIndex === first.appliedIndex && lastIndex === appliedIndex && appliedIndex > 0,
    )
  );
}

/** Each replica deletes compacted records at its own pace, after it has applied the entry. Only its content shows that. */
function mayBeCompacting(statuses) {
  return pairsOf(statuses).every(
    ([{ chainHash, contentHash, compactRevision, corruption }, first]) =>
      !corruption && chainHash === first.chainHash && (contentHash === first.contentHash || compactRevision > 0),
  );
}

/** The content hash of the keys; false if the hashes of any shard differ. */
function hashOf(statuses) {
  const isEqual = pairsOf(statuses).every(
    ([{ chainHash, contentHash }, first]) => chainHash === first.chainHash && contentHash === first.contentHash,
  );
  return isEqual && statuses[0].shards.find(({ keyspace }) => keyspace === 'default').contentHash;
}

function describe({ nodeId, state, shards }) {
  const parts = shards.map(
    ({ keyspace, role, term, appliedIndex, lastIndex, chainHash, contentHash }) =>
      `${keyspace} ${role} term ${term} applied ${appliedIndex} of ${lastIndex} chain ${chainHash} content ${contentHash}`,
  );
  return `node ${nodeId} ${state}: ${parts.join(', ')}`;
}

/** Every node's own state and a linearizable read must have the same list; resolves with its rows by key. */
async function requireEqualKeys(cluster, client, ledger) {
  const convergeMs = ledger.isClean ? CONVERGE_MS : CONVERGE_WRONG_MS;
  const linearizable = await until(convergeMs, () => client.list(cluster.ids[0], ''));
  if (linearizable === undefined) {
    ledger.report('stuck', `node ${cluster.ids[0]} gave no linearizable list in ${convergeMs} ms`);
    return undefined;
  }
  for (const id of cluster.ids) {
    const own = await client.list(id, 'serializable');
    if (own !== linearizable) ledger.report('diverged', `node ${id} lists ${firstDifference(own, linearizable)}`);
  }
  const rows = linearizable.split('\n').filter((line) => line !== '');
  return new Map(rows.map((line) => JSON.parse(line)).map((row) => [row.key, row]));
}

function firstDifference(own, other) {
  if (own === undefined) return 'nothing at all';
  const lines = own.split('\n');
  const others = other.split('\n');
  const at = lines.findIndex((line, i) => line !== others[i]);
  return `${lines[at]?.slice(0, 120)} where others list ${others[at]?.slice(0, 120)}`;
}

/** Reads acknowledged writes at their own revision on any node: the newest ones, and a sample of all. */
async function checkHistory({ cluster, client, ledger, chance }) {
  const { acknowledged } = ledger;
  const newest = acknowledged.slice(-HISTORY_SAMPLE);
  const older =
    acknowledged.length === 0 ? [] : Array.from({ length: HISTORY_SAMPLE }, () => chance.pick(acknowledged));
  const waiting = [...new Set([...newest, ...older])];
  const work = async () => {
    for (let write = waiting.pop(); write !== undefined; write = waiting.pop()) {
      const { key, value, revision } = write;
      const node = chance.pick(cluster.ids);
      const shown = await client.readAt(node, key, revision);
      const isThere =
        shown !== undefined && shown.value === value && (value === undefined || shown.modRevision === revision);
      if (!isThere) ledger.lose([write], `node ${node} does not show ${key} as written at revision ${revision}`);
    }
  };
  await Promise.all(Array.from({ length: READS_AT_ONCE }, work));
}
