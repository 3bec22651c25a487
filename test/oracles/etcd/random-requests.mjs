// Random requests of etcd's API on a few keys, so that they meet. Some have odd numbers, ranges or enums, or are invalid.

const INT64_MAX = 2n ** 63n - 1n;
const ODD_NUMBERS = [-1, -7, 2 ** 31, 2 ** 32, 2n ** 53n, -(2n ** 53n), INT64_MAX, -INT64_MAX - 1n];
const LEASES = [1, 2, 3, -1, -5, 2n ** 40n, 2n ** 53n + 1n, INT64_MAX, -INT64_MAX - 1n];
const KEYS = [
  '\0',
  '\0\0',
  '\xff',
  '\xff\xff',
  ...['a', 'b', 'c'].flatMap((first) => ['', '\0', '/1', '/2', '/3', '/4', '0', '\xff'].map((rest) => first + rest)),
];
const VALUES = ['', 'x', 'y', 'xy', '\0', '\xff', 'long'.repeat(50)];
const OPERANDS = ['version', 'create_revision', 'mod_revision', 'value', 'lease'];

const bytes = (text) => Buffer.from(text, 'latin1');

export class RandomRequests {
  /** Of both servers; the test keeps them up to date. */
  revision = 1;
  compactRevision = 0;
  #chance;

  constructor(chance) {
    this.#chance = chance;
  }

  /** `[method, request]` of a call that is not a compaction. */
  next() {
    const { below, isHit } = this.#chance;
    const kind = below(100);
    if (kind < 22) return ['KV/Put', this.#put()];
    if (kind < 45) return ['KV/Range', this.#range()];
    if (kind < 49) return ['KV/RangeStream', this.#streamed()];
    if (kind < 54) return ['KV/DeleteRange', this.#delete()];
    if (kind < 90) return ['KV/Txn', this.#txn(3, isHit(0.25))];
    if (kind < 95)
      return ['Lease/LeaseGrant', { ID: this.#lease(), TTL: isHit(0.1) ? String(INT64_MAX) : 100_000 + below(9) }];
    if (kind < 96) return ['Lease/LeaseRevoke', { ID: this.#lease() }];
    if (kind < 98) return ['Lease/LeaseTimeToLive', { ID: this.#lease(), keys: isHit(0.7) }];
    if (kind < 99) return ['Lease/LeaseLeases', {}];
    return ['Maintenance/HashKV', { revision: this.#maybe(0.7, () => this.#revision()).replace(/^-.*/, '0') }];
  }

  compaction() {
    const revision = this.#revision();
    // In etcd, a first compaction to 0 succeeds.
    return {
      revision: this.compactRevision === 0 && revision === '0' ? '1' : revision,
      physical: this.#chance.isHit(0.5),
    };
  }

  /** It starts at most three revisions ahead. */
  watch() {
    const { below, isHit, pick } = this.#chance;
    const start = isHit(0.5) ? 0 : pick([this.revision + 3 - below(40), this.compactRevision - 1 + below(3), -1]);
    const filters = [0, 1].filter(() => isHit(0.15));
    return { ...this.#keys(0.8), start_revision: start, filters, prev_kv: isHit(0.5), fragment: isHit(0.2) };
  }

  #range() {
    const { below, isHit } = this.#chance;
    const filter = () => this.#maybe(0.06, () => this.#revision());
    const limit = this.#maybe(0.4, () => this.#number(1 + below(6)));
    const target = isHit(0.4) ? this.#enum(5) : 0;
    const order = isHit(0.5) ? this.#enum(3) : 0;
    return {
      ...this.#keys(0.7),
      limit,
      revision: this.#maybe(0.25, () => this.#revision()),
      // Without an order, etcd sorts only the first keys of a range that has a limit.
      sort_order: order === 0 && target !== 0 && limit !== '0' ? 1 : order,
      sort_target: target,
      serializable: isHit(0.2),
      keys_only: isHit(0.15),
      count_only: isHit(0.1),
      min_mod_revision: filter(),
      max_mod_revision: filter(),
      min_create_revision: filter(),
      max_create_revision: filter(),
    };
  }

  /** Without an order, etcd sorts each message of the stream by itself. */
  #streamed() {
    const request = this.#range();
    return request.sort_order === 0 ? { ...request, sort_target: 0 } : request;
  }

  #put() {
    const { isHit, pick } = this.#chance;
    const [ignore_value, ignore_lease] = [isHit(0.08), isHit(0.08)];
    const value = bytes(ignore_value && isHit(0.9) ? '' : pick(VALUES));
    const lease = this.#maybe(ignore_lease ? 0.1 : 0.25, () => this.#lease());
    return { key: this.#key(), value, lease, prev_kv: isHit(0.4), ignore_value, ignore_lease };
  }

  #delete() {
    return { ...this.#keys(0.2), prev_kv: this.#chance.isHit(0.5) };
  }

  #txn(depth, isReadOnly) {
    const { below, isHit } = this.#chance;
    const list = (most, item) => Array.from({ length: below(most + 1) }, item);
    const operation = () => this.#operation(depth, isReadOnly);
    // Near the limit of 128, which nested transactions share.
    const compare = isHit(0.01) ? new Array(122 + below(8)).fill(this.#compare()) : list(2, () => this.#compare());
    return { compare, success: list(4, operation), failure: list(3, operation) };
  }

  #operation(depth, isReadOnly) {
    const { below, isHit } = this.#chance;
    if (isHit(0.001)) return {};
    if (depth > 1 && isHit(0.12)) return { request_txn: this.#txn(depth - 1, isReadOnly) };
    const kind = isReadOnly ? 0 : below(10);
    if (kind < 4) return { request_range: this.#range() };
    return kind < 9 ? { request_put: this.#put() } : { request_delete_range: this.#delete() };
  }

  #compare() {
    const { below, isHit, pick } = this.#chance;
    const target = this.#enum(5);
    const name = (isHit(0.95) ? OPERANDS[target] : undefined) ?? pick(OPERANDS);
    const operands = {
      version: () => this.#number(below(4)),
      value: () => bytes(pick(VALUES)),
      lease: () => this.#maybe(0.7, () => this.#lease()),
    };
    const operand = operands[name]?.() ?? this.#maybe(0.8, () => this.#revision());
    return { ...this.#keys(0.25), result: this.#enum(4), target, [name]: operand };
  }

  /** Ranges may be empty, reversed or open. */
  #keys(rangeShare) {
    const { isHit, pick } = this.#chance;
    const key = this.#key();
    if (!isHit(rangeShare)) return { key };
    const other = bytes(pick(KEYS));
    if (isHit(0.15)) return { key, range_end: bytes('\0') };
    return isHit(0.9) && Buffer.compare(other, key) < 0 ? { key: other, range_end: key } : { key, range_end: other };
  }

  #key() {
    return bytes(this.#chance.isHit(0.003) ? '' : this.#chance.pick(KEYS));
  }

  #lease() {
    return String(this.#chance.pick(LEASES));
  }

  #revision() {
    const { below, isHit } = this.#chance;
    return this.#number(isHit(0.1) ? this.compactRevision - 1 + below(3) : Math.max(0, this.revision + 1 - below(60)));
  }

  #number(usual) {
    return String(this.#chance.isHit(0.08) ? this.#chance.pick(ODD_NUMBERS) : usual);
  }

  #enum(values) {
    return this.#chance.isHit(0.01) ? this.#chance.pick([values, -1]) : this.#chance.below(values);
  }

  #maybe(share, number) {
    return this.#chance.isHit(share) ? number() : '0';
  }
}
