/** A fixed set of keys and counters in one keyspace, which clients write in turn. It knows what was acknowledged. */
import assert from 'node:assert/strict';
import { follow } from '../lib/witness.mjs';
import { retry } from './timeouts.mjs';

const KEYS = 1_024;
const COUNTERS = 16;
const VALUE_BYTES = 512;
export const LEDGER_BYTES = KEYS * VALUE_BYTES;

export class Ledger {
  /** The acknowledged writes of each key. */
  versions = new Map();
  #kvs;
  #steps = 0;

  constructor(keyspace, clients) {
    this.keyspace = keyspace;
    this.#kvs = clients.map((client) => client.keyspace(keyspace));
  }

  fill() {
    return Promise.all(Array.from({ length: KEYS }, (_, n) => this.#write(this.#kvs[0], n)));
  }

  /** One write and one increment. A lost or doubled one shows at the next one of its key, at the latest. */
  async step(n) {
    const kv = this.#kvs[(n + Math.floor(n / COUNTERS)) % this.#kvs.length];
    await this.#write(kv, n % KEYS);
    const key = `ledger/count/${n % COUNTERS}`;
    follow(this.versions, key, (await kv.increment(key)).value);
    this.#steps += 1;
  }

  /** Resolves when so many more steps have ended. */
  more(count) {
    const wanted = this.#steps + count;
    return retry(() => assert.ok(this.#steps >= wanted, `writes to ${this.keyspace} go on`));
  }

  /** Each key has the value of its version, and that is from `least` to `most`: by default, what was acknowledged. */
  async require(client, { least = this.versions, most = this.versions } = {}) {
    const missing = new Set(least.keys());
    for await (const row of client.keyspace(this.keyspace).list({ prefix: 'ledger/' })) {
      const key = row.keyText();
      const [from, to] = [least.get(key) ?? 0, most.get(key) ?? 0];
      assert.ok(row.version >= from && row.version <= to, `${key} has version ${row.version}, not ${from} to ${to}`);
      assert.equal(row.text(), valueAt(key, row.version));
      missing.delete(key);
    }
    assert.deepEqual([...missing], []);
  }

  async #write(kv, n) {
    const key = `ledger/data/${n}`;
    follow(this.versions, key, (await kv.set(key, valueAt(key, (this.versions.get(key) ?? 0) + 1))).version);
  }
}

function valueAt(key, version) {
  return key.startsWith('ledger/count/') ? String(version) : ''.padEnd(VALUE_BYTES, `${key}@${version} `);
}
