/**
 * All acknowledged writes with their revisions, and the checks over all keys together. Checks of single keys are in the
 * models (register, counter, race).
 */

/** Further problems of one kind are only counted. */
const PROBLEMS_KEPT = 10;

export class Ledger {
  /** Acknowledged writes, oldest first: `{key, value, revision}`; the value is undefined after a delete. */
  acknowledged = [];
  lost = new Set();
  unknown = 0;
  failed = 0;
  reads = 0;
  #problems = new Map();
  #newestRevision = 0;
  #revisions = new Set();

  /** The newest acknowledged revision. Read it before a request, and pass it with the outcome. */
  get newestRevision() {
    return this.#newestRevision;
  }

  /** A write was acknowledged. `before`: the newest acknowledged revision when it was sent; its own must be higher. */
  acknowledge({ key, value, revision, before }) {
    const write = { key, value, revision };
    this.acknowledged.push(write);
    if (this.#revisions.has(revision))
      this.report('order', `revision ${revision} was acknowledged twice, now for ${key}`);
    if (revision <= before) {
      this.report('order', `${key} got revision ${revision} after revision ${before} had been acknowledged`);
    }
    this.#revisions.add(revision);
    this.#newestRevision = Math.max(this.#newestRevision, revision);
    return write;
  }

  /** A linearizable read was answered at this revision. */
  readAt({ key, revision, before }) {
    this.reads += 1;
    if (revision < before)
      this.report('stale', `a read of ${key} shows revision ${revision}, but ${before} was acknowledged`);
  }

  /** Acknowledged writes are missing. */
  lose(writes, text) {
    for (const write of writes) this.lost.add(write);
    this.report('lost', text);
  }

  /** Reports a problem. Kinds: lost, phantom, stale, order, twoWinners, diverged, repaired, ended, stuck, answer. */
  report(kind, text) {
    const entry = this.#problems.getOrInsert(kind, { count: 0, texts: [] });
    entry.count += 1;
    if (entry.texts.length < PROBLEMS_KEPT) entry.texts.push(text);
  }

  /** By kind: `{count, texts}`. */
  get problems() {
    return this.#problems;
  }

  get isClean() {
    return this.#problems.size === 0;
  }
}
