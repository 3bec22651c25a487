// A limiter for rate-limiter-flexible, whose points all processes share. Its `storeClient` is a client of kvorum.
import { hash } from 'node:crypto';
import { RateLimiterRes, RateLimiterStoreAbstract } from 'rate-limiter-flexible';

// A name can be an API key or come from a visitor. A hash keeps it out of logs and the dashboard, and has a fixed length.
const keyOf = (name) => `rate-limiter/${hash('sha256', String(name))}`;

export class RateLimiterKvorum extends RateLimiterStoreAbstract {
  constructor(options) {
    super(options);
    this.client = options.storeClient;
  }

  /** Adds points, or replaces them and their time for `set` and `block`. A duration of 0 means for ever. */
  async _upsert(name, points, durationMs, isReplacing) {
    const [key, by, ttl] = [keyOf(name), Number(points), durationMs > 0 ? durationMs : undefined];
    if (by === 0 && !isReplacing) return this._get(name);
    const txn = this.client.txn();
    if (isReplacing) txn.set(key, String(by), { ttl });
    else txn.increment(key, { by, ttl });
    return (await txn.get(key).commit()).results[1];
  }

  async _get(name) {
    return this.client.get(keyOf(name));
  }

  async _delete(name) {
    return (await this.client.delete(keyOf(name))).deleted;
  }

  _getRateLimiterRes(_name, added, row) {
    const consumed = Number(row?.text() ?? 0);
    const leftMs = row ? (row.ttlMs ?? -1) : 0;
    return new RateLimiterRes(Math.max(this.points - consumed, 0), leftMs, consumed, consumed === Number(added));
  }
}
