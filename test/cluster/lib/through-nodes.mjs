/**
 * Lists, locks and queues through each single node of a cluster with two versions. Four nodes share keyspaces with three
 * replicas, so each lacks a plain keyspace and some shards of a sharded one, and must ask the others for them.
 */
import assert from 'node:assert/strict';
import { pathToFileURL } from 'node:url';
import { slotOf } from '@kvorum/protocol';
import { until } from '../../lib/until.mjs';

/** Each node lacks four, so it needs two of them from the same node. */
const SHARDS = 16;
const PREFIX = 'rows/';
/** More than a page has. */
const ROWS = 1_200;
/** Every tenth row has this many bytes, and the tag of a node. So a shard that this node lacks has several pages, too. */
const LARGE_BYTES = 10_000;
/** Of a list that ends within a later page. */
const LIMIT = 500;
const WAIT_MS = 30_000;
const THIS_CLIENT = new URL('../../../packages/client/dist/index.js', import.meta.url);

export class ThroughNodes {
  /** How many checks have passed. */
  checked = 0;
  #lab;
  #options;
  /** Each has `id`, `nodeId` and `address`; the `plain` keyspace that it lacks, and the `tag` of a shard that it lacks. */
  #nodes;
  /** Pairs of key and value, in order. All keyspaces have the same. */
  #rows;

  constructor(lab, options) {
    this.#lab = lab;
    this.#options = options;
  }

  /** Creates and fills the keyspaces. `options`: the `old` version, the `embedded` node, and the name of the `sharded` one. */
  static async create(lab, options) {
    const through = new ThroughNodes(lab, options);
    await through.#prepare();
    return through;
  }

  get plainAwayFromEmbedded() {
    return this.#nodes.at(-1).plain;
  }

  async check() {
    const keyspaces = await this.#keyspaces();
    await Promise.all(this.#nodes.map((node) => this.#checkNode(node, keyspaces)));
  }

  /** Each of the `clients`, by name, lists again and again until `change` has resolved. */
  async listDuring(change, clients) {
    let isOver = false;
    const repeat = async ([caller, client]) => {
      while (!isOver) {
        for (const name of [this.#options.sharded, this.plainAwayFromEmbedded])
          await this.#count(`lists of ${caller} in ${name}`, this.#requireRowsBothWays(client.keyspace(name)));
      }
    };
    await Promise.all([change.finally(() => (isOver = true)), ...Object.entries(clients).map(repeat)]);
  }

  async #checkNode({ id, nodeId, address, plain, tag }, keyspaces) {
    const { old, sharded } = this.#options;
    const lacks = (name) => !holdersOf(keyspaces, name, tag).includes(nodeId);
    assert.ok(lacks(plain) && lacks(sharded), `node ${id} still lacks its keyspace and its shard`);
    const oldClient = await clientOfOneNode(pathToFileURL(old.client), address);
    const newClient = await clientOfOneNode(THIS_CLIENT, address);
    const checkKeyspace = async (name) => {
      const [oldKv, newKv] = [oldClient, newClient].map((client) => client.keyspace(name));
      const step = (what, done) => this.#count(`${what} in ${name} through node ${id}`, done);
      await step('lists of HTTP', this.#requireRowsOverHttp(address, name));
      await step('lists of the old client', this.#requireRowsBothWays(oldKv));
      await step('lists of this client', this.#requireRowsBothWays(newKv));
      await step('a lock of the old client', requireExclusion(`{${tag}}`, oldKv, newKv));
      await step('a lock of this client', requireExclusion(`{${tag}}`, newKv, oldKv, { isOneKey: true }));
      await step('jobs for the old client', requireJobs(`{${tag}}`, newKv, oldKv));
      await step('jobs for this client', requireJobs(`{${tag}}`, oldKv, newKv));
    };
    try {
      await Promise.all([sharded, plain].map(checkKeyspace));
    } finally {
      await Promise.all([oldClient.close(), newClient.close()]);
    }
  }

  /** A list has every row in order, or with `reverse` the last ones. The count and `getMany` agree. */
  async #requireRows(kv, reverse) {
    const listed = await kv.list({ prefix: PREFIX, ...(reverse ? { reverse, limit: LIMIT } : {}) }).toArray();
    const pairOf = (row) => [row?.keyText(), row?.text()];
    requireSame(listed.map(pairOf), reverse ? this.#rows.toReversed().slice(0, LIMIT) : this.#rows, 'the list');
    assert.equal(await kv.count({ prefix: PREFIX }), ROWS);
    const wanted = this.#rows.filter((_, at) => at % 25 === 0).reverse();
    const found = await kv.getMany([`${PREFIX}missing`, ...wanted.map(([key]) => key)]);
    requireSame(found.map(pairOf), [pairOf(undefined), ...wanted], 'getMany');
  }

  async #requireRowsBothWays(kv) {
    for (const reverse of [false, true]) await this.#requireRows(kv, reverse);
  }

  /** In one answer, and in several that follow a cursor. */
  async #requireRowsOverHttp(address, keyspace) {
    const get = (query) => this.#get(address, `/ks/${keyspace}/kv/?prefix=${PREFIX}${query}`);
    const pairOf = ({ key, value }) => [key, value];
    requireSame((await get('')).map(pairOf), this.#rows, 'the list');
    const rows = [];
    for (let query = ''; query !== undefined;) {
      rows.push(...(await get(`&reverse&limit=${LIMIT}${query}`)));
      query = rows.at(-1).cursor === undefined ? undefined : `&cursor=${rows.pop().cursor}`;
    }
    requireSame(rows.map(pairOf), this.#rows.toReversed(), 'the list with a cursor');
    assert.equal((await get('&count'))[0].count, ROWS);
  }

  async #count(what, done) {
    await done.catch((error) => assert.fail(`${what}: ${error.code} ${error.message}`));
    this.checked += 1;
  }

  async #prepare() {
    const { embedded, sharded } = this.#options;
    const nodeIds = await this.#lab.nodeIds();
    const nodes = this.#lab.cluster.nodes.map(({ id, address }) => ({ id, address, nodeId: nodeIds.get(id) }));
    nodes.push({ id: 'embedded', address: embedded.clientAddress, nodeId: embedded.status().nodeId });
    const plains = nodes.map((_, at) => `plain-${at}`);
    await embedded.cluster.keyspaces.create(sharded, { shards: SHARDS });
    for (const name of plains) await embedded.cluster.keyspaces.create(name);
    const keyspaces = await this.#keyspaces();
    const tags = Array.from({ length: 100 }, (_, at) => `tag-${at}`);
    this.#nodes = nodes.map((node) => {
      const plain = plains.find((name) => !holdersOf(keyspaces, name, '').includes(node.nodeId));
      const tag = tags.find((one) => !holdersOf(keyspaces, sharded, one).includes(node.nodeId));
      assert.ok(plain !== undefined && tag !== undefined, `node ${node.id} lacks a keyspace and a shard`);
      return { ...node, plain, tag };
    });
    this.#rows = Array.from({ length: ROWS }, (_, at) => {
      const key = `${PREFIX}${String(at).padStart(4, '0')}`;
      if (at % 10 !== 0) return [key, `${at}`];
      return [`${key}{${this.#nodes[(at / 10) % nodes.length].tag}}`, `${at}`.padEnd(LARGE_BYTES, '.')];
    });
    await Promise.all([sharded, ...plains].map((name) => embedded.keyspace(name).setMany(this.#rows)));
  }

  async #keyspaces() {
    return (await this.#get(this.#lab.anyAddress(), '/keyspaces'))[0].keyspaces;
  }

  /** Resolves with the parsed lines of the answer. */
  async #get(address, path) {
    const { kind, status, body } = await this.#lab.http.send(address, { method: 'GET', path });
    assert.equal(status, 200, `${path}: ${kind} ${body}`);
    return body
      .toString()
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line));
  }
}

/** The nodes that have the keys with this tag. */
function holdersOf(keyspaces, keyspace, tag) {
  const { shards } = keyspaces.find(({ name }) => name === keyspace);
  const slot = slotOf(Buffer.from(tag));
  return shards.find(({ firstSlot, endSlot }) => slot >= firstSlot && slot < endSlot).replicas;
}

/** A client would send each call to a node that has the shard. All connections of this one lead to `address`. */
async function clientOfOneNode(library, address) {
  const load = (path) => import(new URL(path, library).href);
  const [{ createClient }, { createNodeDeps }, { resolveClientOptions }] = await Promise.all(
    ['index.js', 'node/node-deps.js', 'base/options.js'].map(load),
  );
  const deps = createNodeDeps({ ...resolveClientOptions({}), seeds: [address] });
  const connections = { open: (_, ...rest) => deps.connections.open(address, ...rest) };
  return createClient(address, {}, { ...deps, connections });
}

/** While `holder` has the lock, `other` is refused, and then waits in line. It gets the lock only by the release. */
export async function requireExclusion(name, holder, other, { isOneKey = false } = {}) {
  // A client takes a free lock in another way if it has a lease from an earlier one.
  for (const kv of [other, holder]) await kv.withLock(`${name}before`, () => undefined);
  const held = await holder.lock(name);
  const entries = await holder.count({ prefix: `lock-order/${name}/` });
  assert.equal(entries, isOneKey ? 0 : 1, "the entries in the index show the form of the holder's lock");
  await assert.rejects(other.lock(name, { wait: 0 }), { code: 'CONDITION_FAILED' });
  let isReleased = false;
  const follow = ({ token }) => assert.ok(isReleased && token > held.token, 'the waiter comes after the holder');
  const release = async () => {
    const isInLine = async () => (await holder.count({ prefix: `locks/${name}/` })) >= 2 || undefined;
    assert.ok(await until(WAIT_MS, isInLine), 'the waiter is in the same line');
    await held.guard(holder.txn()).set(`${name}/guarded`, 'x').commit();
    isReleased = true;
    await held.release();
  };
  await Promise.all([other.withLock(name, follow), release()]);
}

async function requireJobs(name, producer, worker) {
  const values = ['first', 'second'];
  for (const value of values) await producer.queue(name).add(value);
  for (const value of values) {
    const job = await worker.queue(name).take();
    assert.equal(job.value, value);
    await job.done();
  }
}

/** Names only the first difference, because the values are large. */
function requireSame(found, expected, what) {
  for (const [at, [key, value]] of expected.entries()) {
    assert.ok(found[at]?.[0] === key, `row ${at} of ${what} is ${found[at]?.[0]}, not ${key}`);
    assert.ok(found[at][1] === value, `${key} has another value in ${what}`);
  }
  assert.ok(found.length === expected.length, `${what} has ${found.length} rows, not ${expected.length}`);
}
