// A secondary storage for better-auth: sessions, one-time codes and rate limits that all processes share.
import { hash } from 'node:crypto';

// The names are tokens or come from visitors. A hash keeps them out of logs and the dashboard, and has a fixed length.
const keyOf = (name) => `better-auth/${hash('sha256', name)}`;
const lifetime = (seconds) => (seconds ? { ttl: seconds * 1000 } : {});

/** @param {import('kvorum/client').Kv} kv */
export function kvorumStorage(kv) {
  return {
    async get(name) {
      return (await kv.get(keyOf(name)))?.text() ?? null;
    },
    async set(name, value, seconds) {
      await kv.set(keyOf(name), value, lifetime(seconds));
    },
    async delete(name) {
      await kv.delete(keyOf(name));
    },
    // The transaction gives a one-time code to only one caller.
    async getAndDelete(name) {
      const { results } = await kv.txn().get(keyOf(name)).delete(keyOf(name)).commit();
      return results[0]?.text() ?? null;
    },
    async increment(name, seconds) {
      return (await kv.increment(keyOf(name), lifetime(seconds))).value;
    },
  };
}
