/**
 * A key with one writer, which writes one new value after another. After an operation with unknown outcome it never
 * uses the key again: the operation may still happen at any time, so the key has two allowed states forever.
 */

const LARGE_EVERY = 64;
const LARGE_BYTES = 32 * 1024;
const SMALL_BYTES_MAX = 300;
const DELETE_EVERY = 13;

/** The value of an operation, derived only from key and number. */
export function valueOf(key, number) {
  const size = number % LARGE_EVERY === LARGE_EVERY - 1 ? LARGE_BYTES : (number * 7919) % SMALL_BYTES_MAX;
  return `${key}=${number};${'x'.repeat(size)}`;
}

export class Register {
  #ledger;
  /** Operation 0 is the missing key. Outcomes: pending, acknowledged, failed, unknown. */
  #operations = [{ number: 0, value: undefined, version: 0, outcome: 'acknowledged', isSeen: true }];
  /** The newest operation that certainly happened, by an acknowledgement or a linearizable read. */
  #floor = 0;

  constructor(key, ledger) {
    this.key = key;
    this.#ledger = ledger;
  }

  get floor() {
    return this.#floor;
  }

  /** The writer must not use the key any more. */
  get isRetired() {
    return this.#operations.at(-1).outcome === 'unknown';
  }

  /** The next operation: a put, or sometimes a delete of an existing key. */
  begin() {
    const number = this.#operations.length;
    const happened = this.#lastHappened();
    const isDelete = number % DELETE_EVERY === 0 && happened.value !== undefined;
    const operation = {
      number,
      value: isDelete ? undefined : valueOf(this.key, number),
      version: isDelete ? 0 : happened.version + 1,
      outcome: 'pending',
      isSeen: false,
      before: this.#ledger.newestRevision,
    };
    this.#operations.push(operation);
    return operation;
  }

  /** `answer`: the revision, and the version of a put or the count of a delete. */
  acknowledge(operation, { revision, version, deleted }) {
    const { value, before, number } = operation;
    operation.outcome = 'acknowledged';
    operation.revision = revision;
    operation.write = this.#ledger.acknowledge({ key: this.key, value, revision, before });
    this.#floor = Math.max(this.#floor, number);
    const isAsExpected = value === undefined ? deleted === 1 : version === operation.version;
    if (isAsExpected) return;
    const difference =
      value === undefined ? `deleted ${deleted}` : `version ${version} instead of ${operation.version}`;
    this.#ledger.lose(
      [this.#operations[number - 1].write].filter(Boolean),
      `${this.key}: operation ${number} returned ${difference}`,
    );
  }

  /** The node reported that it did not and will not happen. */
  fail(operation) {
    operation.outcome = 'failed';
    this.#ledger.failed += 1;
    if (operation.isSeen) this.#phantom(operation);
  }

  leaveUnknown(operation) {
    operation.outcome = 'unknown';
    this.#ledger.unknown += 1;
  }

  /** A linearizable read was answered; `floor` is from the moment when it was sent. */
  observe({ value, modRevision, floor }) {
    const shown = this.#operations.find(
      (one) => one.number >= floor && one.outcome !== 'failed' && matches(one, value, modRevision),
    );
    if (shown !== undefined) {
      shown.isSeen = true;
      this.#floor = Math.max(this.#floor, shown.number);
      return;
    }
    const failed = this.#operations.find(
      (one) => one.outcome === 'failed' && one.value === value && value !== undefined,
    );
    if (failed !== undefined) return this.#phantom(failed);
    this.#ledger.report(
      'stale',
      `a read of ${this.key} shows ${head(value)}, but operation ${floor} had happened before`,
    );
  }

  /** Checks the stored key while nothing is active. */
  check(row) {
    const allowed = this.#operations.filter((one) => one.number >= this.#floor && one.outcome !== 'failed');
    const shown = allowed.find(
      (one) => matches(one, row?.value, row?.modRevision) && one.version === (row?.version ?? 0),
    );
    if (shown !== undefined) return;
    const found = this.#operations.find((one) => matches(one, row?.value, row?.modRevision));
    if (found?.outcome === 'failed') return this.#phantom(found);
    const missing = this.#operations.filter((one) => one.number > (found?.number ?? 0) && one.write !== undefined);
    const version = row === undefined ? '' : ` of version ${row.version}`;
    const text = `${this.key} shows ${head(row?.value)}${version}, but operation ${this.#floor} had happened`;
    this.#ledger.lose(
      missing.map(({ write }) => write),
      text,
    );
  }

  #lastHappened() {
    return this.#operations.findLast(({ outcome }) => outcome === 'acknowledged');
  }

  #phantom({ number }) {
    this.#ledger.report('phantom', `${this.key}: operation ${number} was reported as not done, but is there`);
  }
}

function matches(operation, value, modRevision) {
  if (operation.value !== value) return false;
  return value === undefined || operation.revision === undefined || operation.revision === modRevision;
}

function head(value) {
  return value === undefined ? 'nothing' : value.slice(0, value.indexOf(';'));
}
