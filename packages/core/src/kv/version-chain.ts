/**
 * Links between the records of a key, from newest to oldest. Additional jump links make it fast (logarithmic) to find
 * the version at an old revision, even with a million versions.
 *
 * Jumps follow the skew-binary rule (Myers, "An applicative random-access stack", 1983): if the previous record's jump
 * and the jump at its target skip the same number of records, the new record skips both; else it jumps to the previous
 * record. This needs the headers of the key's newest records. They are only read from the memory ring, so apply never
 * reads from disk. Where a header has left the ring, a new run of links starts. A lookup costs O(log n) within a run
 * plus one step per run, and a key with short runs can only have been written about once per turnover of the ring.
 *
 * Links may differ between replicas, since their rings do. The results of lookups don't.
 */
import { CorruptError } from './errors.js';
import { isTombstone, RecordLinks } from './record.js';
import type { RecordRing } from './record-ring.js';
import type { ShardState } from './shard-state.js';
import { verifyOutline } from './record-checksums.js';

const CHAIN_DEPTH_MAX = 0xffff_ffff;

/** Computes the links of new records. */
export class ChainLinker {
  /** Links of the next record. */
  readonly links = new RecordLinks();
  readonly #before = new RecordLinks();
  readonly #target = new RecordLinks();
  readonly #ring: RecordRing;

  constructor(ring: RecordRing) {
    this.#ring = ring;
  }

  /** Sets `links` for a record that follows {main, sub} of the same key. */
  linkAfter(main: number, sub: number): void {
    const { links } = this;
    links.previousMain = main;
    links.previousSub = sub;
    links.jumpMain = main;
    links.jumpSub = sub;
    links.chainDepth = 0;
    if (!this.#read(main, sub, this.#before) || this.#before.chainDepth === CHAIN_DEPTH_MAX) return;
    links.chainDepth = this.#before.chainDepth + 1;
    // The first record of a run jumps out of it, so only jumps within the run count.
    if (this.#before.chainDepth === 0) return;
    const { chainDepth: beforeDepth, jumpMain, jumpSub } = this.#before;
    if (!this.#read(jumpMain, jumpSub, this.#target) || this.#target.chainDepth === 0) return;
    const { chainDepth: targetDepth, jumpMain: farMain, jumpSub: farSub } = this.#target;
    if (
      !this.#read(farMain, farSub, this.#before) ||
      beforeDepth - targetDepth !== targetDepth - this.#before.chainDepth
    )
      return;
    links.jumpMain = farMain;
    links.jumpSub = farSub;
  }

  #read(main: number, sub: number, links: RecordLinks): boolean {
    if (!this.#ring.find(main, sub)) return false;
    links.read(this.#ring.bytes, this.#ring.start);
    return true;
  }
}

/** Finds the version of a key at a revision. */
export class ChainWalker {
  readonly #state: ShardState;
  readonly #links = new RecordLinks();

  constructor(state: ShardState) {
    this.#state = state;
  }

  /**
   * The live record of a key as of {revision, subEnd}, which must be readable; records from there on are ignored.
   * {main, sub} is the key's newest record. Undefined when the key didn't exist then.
   * @throws CorruptError
   */
  recordAt(newestMain: number, newestSub: number, revision: number, subEnd: number): Uint8Array | undefined {
    let main = newestMain;
    let sub = newestSub;
    while (main > revision || (main === revision && sub >= subEnd)) {
      const record = this.#state.requireRecord(main, sub, verifyOutline);
      this.#links.read(record, 0);
      const { previousMain, previousSub, jumpMain, jumpSub } = this.#links;
      if (previousMain === 0) return undefined;
      // In history from etcd, one revision can both put and delete a key.
      if ((previousMain - main || previousSub - sub) >= 0 || jumpMain > previousMain)
        throw new CorruptError(`record ${main}.${sub} links forward`);
      const canJump = jumpMain > revision;
      main = canJump ? jumpMain : previousMain;
      sub = canJump ? jumpSub : previousSub;
    }
    const record = this.#state.record(main, sub);
    if (record === undefined && main > this.#state.compactRevision)
      throw new CorruptError(`record ${main}.${sub} is missing`);
    return record === undefined || isTombstone(record) ? undefined : record;
  }
}
