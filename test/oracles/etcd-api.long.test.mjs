// Sends one random stream of requests to a real etcd and to a node, through etcd's API: answers, errors, events and
// hashes must be equal, but for the differences in `docs/etcd.md` and in the headers of `api/etcd`.
// Skipped without Go and etcd's modules.
// OPERATIONS is the number of requests (100,000 for a thorough run), SEED their seed.
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { inspect, isDeepStrictEqual } from 'node:util';
import { startServer } from '../../packages/server/dist/node/start.js';
import { createChance } from '../lib/chance.mjs';
import { ApiClient } from './etcd/api-client.mjs';
import { RandomRequests } from './etcd/random-requests.mjs';
import { prepareEtcd, startEtcd } from './etcd/server.mjs';

const { OPERATIONS = '2000', SEED = '1' } = process.env;
/** Requests between two compactions. */
const ROUND = 250;
const DUPLICATE = '3 etcdserver: duplicate key given in txn request';
const RANKS = ['key', 'version', 'create_revision', 'mod_revision', 'value'];

const { program, problem } = await prepareEtcd();
const skip = program === undefined ? problem : false;

/** Rows that are equal in the order have no fixed place, and etcd's `keys_only` omits the lease. */
function comparableRange({ sort_target: target = 0, keys_only: isKeysOnly }, response) {
  const kvs = response.kvs.map((kv) => (isKeysOnly ? { ...kv, lease: undefined } : kv));
  if (target === 0) return { ...response, kvs };
  const ranks = kvs.map((kv) => kv[RANKS[target]]);
  const certain = kvs.filter((_, at) => !response.more || ranks[at] !== ranks.at(-1));
  return { ...response, ranks, kvs: certain.sort((a, b) => (a.key < b.key ? -1 : 1)) };
}

function comparableTxn({ success, failure }, response) {
  const responses = response.responses.map((each, at) => {
    const { request_range: range, request_txn: txn } = (response.succeeded ? success : failure)[at];
    if (range !== undefined) return comparableRange(range, each.response_range);
    return txn === undefined ? each : comparableTxn(txn, each.response_txn);
  });
  return { ...response, responses };
}

const comparable = {
  'KV/Range': comparableRange,
  'KV/RangeStream': comparableRange,
  'KV/Txn': comparableTxn,
  'Lease/LeaseTimeToLive': (_, response) => ({ ...response, TTL: Math.sign(response.TTL), keys: response.keys.sort() }),
  'Lease/LeaseLeases': (_, response) => ({ ...response, leases: response.leases.map(({ ID }) => ID).sort() }),
};

/** etcd misses that a delete covers a put if the delete has no end, or is in a nested transaction. */
function mayOverlookDuplicate({ success, failure }, isNested = false) {
  return [...success, ...failure].some(({ request_txn: txn, request_delete_range: deleted }) => {
    if (txn !== undefined) return mayOverlookDuplicate(txn, true);
    return deleted !== undefined && (isNested || deleted.range_end?.equals(Buffer.of(0)) === true);
  });
}

/** On one line, without defaults. */
function show(message) {
  const shown = (_, value) => (value?.type === 'Buffer' ? Buffer.from(value).toString('latin1') : value);
  return JSON.stringify(message, (name, value) => (!value || value === '0' ? undefined : shown(name, value)));
}

class Comparison {
  counts = { requests: 0, errors: 0, duplicates: 0, hashes: 0, compactions: 0, watches: 0, events: 0 };
  #ours;
  #etcd;
  #chance;
  #random;
  /** Open watches, each with the compactRevision at its start. */
  #watches = new Map();
  #compacted = new Set();

  constructor(ours, etcd, chance) {
    this.#ours = ours;
    this.#etcd = etcd;
    this.#chance = chance;
    this.#random = new RandomRequests(chance);
  }

  async round() {
    for (let at = 0; at < ROUND; at += 1) {
      if (at === 0 || this.#chance.isHit(0.02)) await this.#watch(this.#random.watch());
      else await this.#send(...this.#random.next());
    }
    await this.#compareEvents();
    // A hash of no live keys follows another rule.
    if (this.#chance.isHit(0.1)) await this.#send('KV/DeleteRange', { key: Buffer.of(0), range_end: Buffer.of(0) });
    await this.#untilProgress();
    const request = this.#random.compaction();
    if ((await this.#send('KV/Compact', request)).error === undefined) {
      this.#random.compactRevision = Number(request.revision);
      this.#compacted.add(request.revision);
      this.counts.compactions += 1;
    }
    await this.#send('Maintenance/HashKV', { revision: '0' });
  }

  async #send(method, request) {
    // For the revision of a compaction, etcd answers with the hash that it has noted before that compaction.
    const isHash = method === 'Maintenance/HashKV';
    if (isHash && this.#compacted.has(request.revision)) return {};
    const running = this.#ours.call(method, request);
    if (method === 'KV/Txn' && mayOverlookDuplicate(request) && (await running).error === DUPLICATE) {
      this.counts.duplicates += 1;
      return running;
    }
    const answers = await Promise.all([running, this.#etcd.call(method, request)]);
    const [ours, etcd] = answers.map((each) => (each.error ? each : (comparable[method]?.(request, each) ?? each)));
    this.#expectEqual(ours, etcd, method, request);
    if (etcd.error !== undefined) this.counts.errors += 1;
    else this.#random.revision = Number(etcd.header.revision);
    if (isHash && etcd.error === undefined) this.counts.hashes += 1;
    return etcd;
  }

  async #watch(request) {
    const [ours, etcd] = await this.#both((client) => client.createWatch(request));
    this.#expectEqual(ours, etcd, 'Watch', request);
    if (etcd.canceled) return;
    this.counts.watches += 1;
    const { compactRevision } = this.#random;
    const isCompacted = request.start_revision !== 0 && request.start_revision < compactRevision;
    // etcd reports no progress on the stream until the client, too, has cancelled such a watch.
    if (isCompacted) await this.#both((client) => client.untilEnded(etcd.id).then(() => client.cancelWatch(etcd.id)));
    this.#watches.set(etcd.id, { request, compactRevision, isCompacted });
  }

  async #compareEvents() {
    // Until the last watch has started, etcd reports no progress.
    for (let at = 0; at < 3; at += 1) await this.#send('KV/Put', { key: Buffer.from('round') });
    await this.#untilProgress();
    for (const [id, { request, compactRevision, isCompacted }] of this.#watches) {
      const isEnding = isCompacted || this.#chance.isHit(0.7);
      if (isEnding && !isCompacted) await this.#both((client) => client.cancelWatch(id));
      // A node may still have the previous value of an event at the compactRevision.
      const known = (event) =>
        Number(event.kv.mod_revision) > compactRevision ? event : { ...event, prev_kv: undefined };
      const [ours, etcd] = [this.#ours, this.#etcd].map(({ watches }) => {
        const { events, end } = watches.get(id);
        if (isEnding) watches.delete(id);
        return { events: events.splice(0).map(known), end };
      });
      assert.deepEqual(ours, etcd, `events of ${inspect(request)}`);
      this.counts.events += etcd.events.length;
      if (isEnding) this.#watches.delete(id);
    }
  }

  async #untilProgress() {
    const isAnyOpen = [...this.#watches.values()].some(({ isCompacted }) => !isCompacted);
    if (isAnyOpen) await this.#both((client) => client.untilProgress(this.#random.revision));
  }

  #both(ask) {
    const failed = (name) => (cause) => {
      const open = show([...this.#watches].map(([id, { request }]) => [id, request]));
      assert.fail(`after request ${this.counts.requests}, ${name} failed ${ask}: ${cause.message}; watches: ${open}`);
    };
    return Promise.all([ask(this.#ours).catch(failed('kvorum')), ask(this.#etcd).catch(failed('etcd'))]);
  }

  #expectEqual(ours, etcd, method, request) {
    this.counts.requests += 1;
    if (isDeepStrictEqual(ours, etcd)) return;
    assert.fail(
      `request ${this.counts.requests}, ${method} ${show(request)}\nkvorum: ${show(ours)}\netcd: ${show(etcd)}`,
    );
  }
}

test('random requests get the same answers, events and hashes as from etcd', { skip }, async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'kvorum-etcd-'));
  const server = await startEtcd(program, folder);
  const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  const clients = [node.status().clientAddress.split(':').at(-1), server.port].map(
    (port) => new ApiClient(Number(port)),
  );
  t.after(async () => {
    await Promise.all(clients.map((client) => client.close()));
    await Promise.all([node.close(), server.close()]);
    await rm(folder, { recursive: true, force: true });
  });
  const comparison = new Comparison(...clients, createChance(Number(SEED)));
  while (comparison.counts.requests < Number(OPERATIONS)) await comparison.round();
  for (const [name, count] of Object.entries(comparison.counts)) assert.ok(count > 0, `no ${name}`);
  t.diagnostic(inspect(comparison.counts, { breakLength: Number.POSITIVE_INFINITY }));
});
