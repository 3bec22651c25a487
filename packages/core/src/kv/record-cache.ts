/**
 * Verified copies of recently read records, for all shards of a node. A copy saves a lookup in the store and a checksum.
 *
 * A record never changes, so nothing is invalidated. But after a snapshot, a restore or a split, the same revision can
 * mean another record. So each state of a shard is an owner with its own number, and finds only its own copies.
 *
 * Copies are appended to a circle of chunks, where the newest chunk replaces the oldest. A hash table finds them. Its
 * slots hold all that identifies a copy, so no stored value can imitate one. The cache begins with one chunk, and
 * begins anew with more when it is full, so a node that reads little needs little memory.
 */
const CHUNK_BYTES = 1 << 20;
const CHUNKS_MAX = 64;
const GROWTH = 4;
/** Larger records gain little, and would displace many small ones. */
export const CACHED_RECORD_BYTES_MAX = 8 * 1024;
/** A full cache admits one record in this many. So a long list neither empties it nor pays for a copy of each row. */
export const ADMIT_EVERY = 8;

/** A slot has two 64-bit numbers, and then four of 32 bits. These are their positions, each in its own unit. */
const SLOT_BYTES = 32;
const [MAIN, CHUNK] = [0, 1];
const [OWNER, SUB, START, END] = [4, 5, 6, 7];
const SLOTS_PER_CHUNK = 8 * 1024;
/** A record can be in so many neighbouring slots. */
const PROBES = 4;
const BYTES_PER_CHUNK = CHUNK_BYTES + SLOTS_PER_CHUNK * SLOT_BYTES;

export class RecordCache {
  #chunks: Uint8Array[] = [];
  /** The size of the circle, and the most that the limit allows. Each is 0 or a power of two. */
  #chunkCount = 0;
  #chunkCountMax = CHUNKS_MAX;
  /** The number of the chunk that is being filled. The first has 1, so an empty slot looks older than all others. */
  #newest = 0;
  #at = CHUNK_BYTES;
  /** Two views of the slots. */
  #numbers = new Float64Array(0);
  #words = new Uint32Array(0);
  #skipped = 0;
  #lastOwner = 0;

  get usedBytes(): number {
    return this.#chunks.length * CHUNK_BYTES + this.#numbers.byteLength;
  }

  get limitBytes(): number {
    return this.#chunkCountMax * BYTES_PER_CHUNK;
  }

  /** If the cache is above the new limit, it drops all its copies. */
  limitTo(bytes: number): void {
    const fitting = Math.min(bytes / BYTES_PER_CHUNK, CHUNKS_MAX);
    this.#chunkCountMax = fitting >= 1 ? 2 ** (31 - Math.clz32(fitting)) : 0;
    if (this.#chunkCount > this.#chunkCountMax) this.#beginWith(0);
  }

  newOwner(): number {
    this.#lastOwner += 1;
    return this.#lastOwner;
  }

  /** The view is valid until the next `add`. */
  get(owner: number, main: number, sub: number): Uint8Array | undefined {
    if (this.#chunkCount === 0) return undefined;
    const words = this.#words;
    const first = this.#firstSlot(owner, main, sub);
    for (let slot = first; slot < first + PROBES; slot += 1) {
      const isSame = this.#numbers[4 * slot + MAIN] === main && words[8 * slot + SUB] === sub;
      const chunk = this.#chunkOf(slot);
      if (isSame && words[8 * slot + OWNER] === owner && chunk > this.#newest - this.#chunkCount)
        return this.#chunks[this.#placeOf(chunk)]?.subarray(words[8 * slot + START], words[8 * slot + END]);
    }
    return undefined;
  }

  /** Offers a record whose checksum is right. */
  add(owner: number, main: number, sub: number, record: Uint8Array): void {
    if (record.length > CACHED_RECORD_BYTES_MAX || this.#chunkCountMax === 0) return;
    this.#skipped = this.#newest > this.#chunkCountMax ? (this.#skipped + 1) % ADMIT_EVERY : 0;
    if (this.#skipped > 0 || this.get(owner, main, sub) !== undefined) return;
    if (this.#at + record.length > CHUNK_BYTES) this.#nextChunk();
    const first = this.#firstSlot(owner, main, sub);
    let slot = first;
    for (let other = first + 1; other < first + PROBES; other += 1)
      if (this.#chunkOf(other) < this.#chunkOf(slot)) slot = other;
    (this.#chunks[this.#placeOf(this.#newest)] ??= new Uint8Array(CHUNK_BYTES)).set(record, this.#at);
    this.#numbers[4 * slot + MAIN] = main;
    this.#numbers[4 * slot + CHUNK] = this.#newest;
    this.#words[8 * slot + OWNER] = owner;
    this.#words[8 * slot + SUB] = sub;
    this.#words[8 * slot + START] = this.#at;
    this.#at += record.length;
    this.#words[8 * slot + END] = this.#at;
  }

  #nextChunk(): void {
    if (this.#newest >= this.#chunkCount && this.#chunkCount < this.#chunkCountMax)
      this.#beginWith(Math.min(GROWTH * this.#chunkCount || 1, this.#chunkCountMax));
    this.#newest += 1;
    this.#at = 0;
  }

  #beginWith(chunkCount: number): void {
    this.#chunks = this.#chunks.slice(0, chunkCount);
    this.#chunkCount = chunkCount;
    this.#newest = 0;
    this.#at = CHUNK_BYTES;
    this.#numbers = new Float64Array(4 * chunkCount * SLOTS_PER_CHUNK);
    this.#words = new Uint32Array(this.#numbers.buffer);
  }

  #placeOf(chunk: number): number {
    return (chunk - 1) & (this.#chunkCount - 1);
  }

  #chunkOf(slot: number): number {
    return this.#numbers[4 * slot + CHUNK] ?? 0;
  }

  /** Multiplicative hashing: the high bits of the products spread consecutive numbers evenly. */
  #firstSlot(owner: number, main: number, sub: number): number {
    const hash = Math.imul(main, 0x9e37_79b1) + Math.imul(sub, 0xc13f_a9a9) + Math.imul(owner, 0x91e1_0da5);
    const slots = this.#chunkCount * SLOTS_PER_CHUNK;
    return (hash >>> (Math.clz32(slots) + 1)) & -PROBES;
  }
}
