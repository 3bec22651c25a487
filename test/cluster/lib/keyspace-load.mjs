/**
 * Data in keyspaces, plain or sharded, and a client that writes, counts and reads there at a fixed rate, with a watch on
 * each keyspace. It remembers what was acknowledged.
 */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { slotOf } from '@kvorum/protocol';
import { until } from '../../lib/until.mjs';

const VALUE_BYTES = 10_000;
const FILLERS = 32;
const CALLS_PER_SECOND = 100;
const COUNTERS = 32;
const WATCH_MS = 30_000;
const WATCHED = 'load/';

export class KeyspaceLoad {
  calls = 0;
  slowestMs = 0;
  #lab;
  #onCallEnded;
  /** Per keyspace: `name`, `kv`, `filled` keys, `values` and `failed` writes by key, `writes` and watch `events` as text. */
  #keyspaces;
  #isRunning = false;
  #running;

  /** `onCallEnded` gets the time at which the call began. */
  constructor(lab, client, names, onCallEnded) {
    this.#lab = lab;
    this.#onCallEnded = onCallEnded;
    this.#keyspaces = names.map((name) => {
      return {
        name,
        kv: client.keyspace(name),
        filled: [],
        values: new Map(),
        failed: new Map(),
        writes: new Set(),
        events: [],
      };
    });
  }

  /** Writes this much, in equal parts. */
  async fill(bytes) {
    let left = Math.ceil(bytes / VALUE_BYTES);
    const work = async () => {
      while (left > 0) {
        left -= 1;
        const { name, kv, filled } = this.#keyspaces[left % this.#keyspaces.length];
        const key = `data/${left}`;
        await kv.set(key, fillValue(name, key));
        filled.push(key);
      }
    };
    await Promise.all(Array.from({ length: FILLERS }, work));
  }

  async start() {
    for (const keyspace of this.#keyspaces) {
      keyspace.watch = keyspace.kv.watch({ prefix: WATCHED });
      await keyspace.watch.started();
      keyspace.watching = collect(keyspace).catch(this.#reporter('watch failed', keyspace.name));
    }
    this.#isRunning = true;
    this.#running = this.#run();
  }

  /** Stops the calls. Each watch must have delivered every write once, in the order of its slot. */
  async finish() {
    this.#isRunning = false;
    await this.#running;
    const isAll = () => this.#keyspaces.every(({ events, writes }) => events.length >= writes.size) || undefined;
    await until(WATCH_MS, isAll);
    for (const keyspace of this.#keyspaces) {
      await keyspace.watch.close();
      await keyspace.watching;
      checkEvents(keyspace, this.#lab.problems);
    }
    return this.#keyspaces.reduce((sum, { events }) => sum + events.length, 0);
  }

  /**
   * Lists each keyspace: it has what was acknowledged, in order. Resolves with the number of those keys. Beyond that,
   * it may only have the effects of failed calls, which are reported as problems already.
   */
  async requireData(client) {
    let count = 0;
    for (const { name, filled, values, failed } of this.#keyspaces) {
      const wanted = [...filled, ...values.keys()].sort();
      let at = 0;
      for await (const row of client.keyspace(name).list()) {
        const key = Buffer.from(row.key).toString();
        if (failed.has(key) && !values.has(key)) continue;
        assert.equal(key, wanted[at], `key ${at} of ${name} is ${key}, not ${wanted[at]}`);
        if (values.has(key)) requireNumber(`${key} of ${name}`, row.value, values.get(key), failed.get(key));
        else assert.ok(fillValue(name, key).equals(row.value), `${key} of ${name} has a wrong value`);
        at += 1;
      }
      assert.equal(at, wanted.length, `${name} has ${at} of ${wanted.length} keys`);
      count += at;
    }
    return count;
  }

  /** Does not wait for answers, and does not make up for time in which this process could not run. */
  async #run() {
    const open = new Set();
    const { chance, signal } = this.#lab;
    const kinds = [write, increment, read];
    while (this.#isRunning && !signal.aborted) {
      const keyspace = chance.pick(this.#keyspaces);
      const kind = kinds[this.calls % kinds.length];
      const startedMs = performance.now();
      const call = kind(keyspace, this.calls)
        .catch(this.#reporter('call failed', `${kind.name} in ${keyspace.name}`))
        .then(() => {
          this.slowestMs = Math.max(this.slowestMs, performance.now() - startedMs);
          this.#onCallEnded?.(startedMs);
          open.delete(call);
        });
      open.add(call);
      this.calls += 1;
      await sleep(1000 / CALLS_PER_SECOND);
    }
    await Promise.all(open);
  }

  #reporter(kind, what) {
    return (error) =>
      this.#lab.problems.report(kind, `${new Date().toISOString()} ${what}: ${error.code} ${error.message}`);
  }
}

/** Differs for each key, and cannot be compressed. */
function fillValue(name, key) {
  return createHash('shake128', { outputLength: VALUE_BYTES }).update(`${name} ${key}`).digest();
}

function requireNumber(what, bytes, acknowledged, failed = 0) {
  const found = Buffer.from(bytes).toString();
  const possible = Array.from({ length: failed + 1 }, (_, more) => String(Number(acknowledged) + more));
  assert.ok(possible.includes(found), `${what} is ${found}, not ${possible.join(' or ')}`);
}

function countFailure(failed, key) {
  return (error) => {
    failed.set(key, (failed.get(key) ?? 0) + 1);
    throw error;
  };
}

async function write({ kv, values, failed, writes }, n) {
  const key = `${WATCHED}key-${n}`;
  const { revision } = await kv.set(key, String(n)).catch(countFailure(failed, key));
  values.set(key, String(n));
  writes.add(`${key}=${n}@${revision}`);
}

/** `values` counts the acknowledgements, so an increment that happens twice is noticed. */
async function increment({ kv, values, failed, writes }, n) {
  const key = `${WATCHED}counter-${n % COUNTERS}`;
  const { value, revision } = await kv.increment(key).catch(countFailure(failed, key));
  values.set(key, String(Number(values.get(key) ?? 0) + 1));
  writes.add(`${key}=${value}@${revision}`);
}

async function read({ kv, values }, n) {
  const key = `${WATCHED}counter-${n % COUNTERS}`;
  const acknowledged = Number(values.get(key) ?? 0);
  const found = Number((await kv.get(key))?.text() ?? 0);
  assert.ok(found >= acknowledged, `${key} is ${found}, after ${acknowledged} acknowledged increments`);
}

async function collect({ watch, events }) {
  for await (const batch of watch) {
    for (const { key, kv, revision } of batch.events)
      events.push({ slot: slotOf(key), revision, text: `${Buffer.from(key).toString()}=${kv?.text()}@${revision}` });
  }
}

function checkEvents({ name, events, writes }, problems) {
  const missing = new Set(writes);
  const revisions = new Map();
  for (const { slot, revision, text } of events) {
    if (!missing.delete(text)) problems.report('watch event repeated or not acknowledged', `${name}: ${text}`);
    if (revision <= (revisions.get(slot) ?? 0)) problems.report('watch out of order', `${name}: ${text}`);
    revisions.set(slot, revision);
  }
  for (const text of missing) problems.report('watch gap', `${name}: ${text}`);
}
