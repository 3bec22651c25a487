/**
 * Copies a store into an empty one while commits to it continue. It holds no read transaction, which would keep pages
 * from those commits. Instead, it copies the rows in order, a slice at a time, and copies again what has changed behind
 * it.
 */
import { BytePool } from '@kvorum/core/base/byte-pool.js';
import { encodeRevisionKey, REVISION_KEY_BYTES, revisionKeyMain, revisionKeySub } from '@kvorum/core/kv/revision.js';
import { KeyList } from '../gathered-batch.js';
import type { RevisionStore, StoreBatch, StorePut } from '../revision-store.js';

/** A slice ends with the row that reaches this size. */
export const SLICE_BYTES = 1024 * 1024;

/** Meta row of an incomplete copy; no format can read it. */
const UNFINISHED_META = Uint8Array.of(0);

interface CopyTarget {
  commit(batch: StoreBatch): Promise<void>;
}

export class StoreCopy {
  readonly #from: RevisionStore;
  readonly #to: CopyTarget;
  readonly #sliceRows: number;
  readonly #pool = new BytePool();
  /** Rows before this one are copied. */
  #next = { main: 0, sub: 0 };
  /** All rows are copied. */
  #isAtEnd = false;
  /** Keys before `#next` whose rows were written or removed since; those before `#redone` are copied again. */
  #changed = new KeyList();
  #redone = 0;

  /** No commit to `from` may be running. From now on, pass all completed ones to {@link noteChanged}. */
  constructor(from: RevisionStore, to: CopyTarget, sliceRows: number) {
    this.#from = from;
    this.#to = to;
    this.#sliceRows = sliceRows;
  }

  /**
   * Whether there is something to copy. `false` while no commit to the old store is running means that both have the
   * same rows.
   */
  get isBehind(): boolean {
    return !this.#isAtEnd || this.#keysLeft > 0;
  }

  /** Whether about one slice is left: the rest can be copied while commits wait. */
  get isNear(): boolean {
    return this.#isAtEnd && this.#keysLeft <= this.#sliceRows;
  }

  /** A commit has written or removed the rows with these keys. Call it when reads see the commit. */
  noteChanged(keys: Uint8Array): void {
    for (let at = 0; at < keys.length; at += REVISION_KEY_BYTES) {
      const key = keys.subarray(at, at + REVISION_KEY_BYTES);
      if (this.#isBeforeNext(revisionKeyMain(key), revisionKeySub(key))) this.#changed.add(key);
    }
  }

  /** Copies the next slice. */
  async copySlice(): Promise<void> {
    const puts: StorePut[] = [];
    const deletes: Uint8Array[] = [];
    let bytes = 0;
    const add = (key: Uint8Array, record: Uint8Array): void => {
      const copy = this.#pool.allocate(record.length);
      copy.set(record);
      puts.push({ key, record: copy });
      bytes += record.length;
    };
    const isFull = (): boolean => puts.length + deletes.length >= this.#sliceRows || bytes >= SLICE_BYTES;
    for (let key = this.#nextChanged(); key !== undefined; key = isFull() ? undefined : this.#nextChanged()) {
      const record = this.#from.get(revisionKeyMain(key), revisionKeySub(key));
      if (record === undefined) deletes.push(key);
      else add(key, record);
    }
    if (!isFull() && !this.#isAtEnd) {
      this.#isAtEnd = true;
      this.#from.scan(this.#next.main, this.#next.sub, (main, sub, record) => {
        this.#isAtEnd = !isFull();
        if (this.#isAtEnd) add(encodeRevisionKey(main, sub), record);
        else this.#next = { main, sub };
        return this.#isAtEnd;
      });
    }
    await this.#to.commit({ puts, deletes, meta: UNFINISHED_META });
  }

  /** Writes the meta row that completes the copy. Everything must be copied, and no commit to the old store running. */
  async finish(): Promise<void> {
    const meta = this.#from.readMeta();
    if (meta !== undefined) await this.#to.commit({ puts: [], deletes: [], meta });
  }

  get #keysLeft(): number {
    return (this.#changed.bytes().length - this.#redone) / REVISION_KEY_BYTES;
  }

  #isBeforeNext(main: number, sub: number): boolean {
    const { main: nextMain, sub: nextSub } = this.#next;
    return this.#isAtEnd || main < nextMain || (main === nextMain && sub < nextSub);
  }

  #nextChanged(): Uint8Array | undefined {
    const keys = this.#changed.bytes();
    if (this.#redone === keys.length) {
      this.#changed = new KeyList();
      this.#redone = 0;
      return undefined;
    }
    this.#redone += REVISION_KEY_BYTES;
    return keys.subarray(this.#redone - REVISION_KEY_BYTES, this.#redone);
  }
}
