/**
 * A real node in memory, for tests of the interfaces above it. Its operations first pass `gate`, where a test can
 * observe them, delay them or make them fail, and it counts the streams that an interface has not released.
 */
import type { KvorumNode } from '../../node/kvorum-node.js';
import { startNode } from '../../node/start.js';
import type { Backup, KeyValue, KvService, Listing, Watch } from '../kv-service.js';

/**
 * Called before each operation, each `page` of a list and each `chunk` of a backup. It can throw, or return a promise
 * to wait for.
 */
export type Gate = (
  step: keyof KvService | 'page' | 'chunk',
  options: { readonly timeoutMs?: number | undefined },
) => Promise<void> | undefined;

/** A node that is ready; its first write has revision 2. It listens on no client port. */
export async function startGatedNode(): Promise<GatedNode> {
  const node = await startNode({ storage: 'memory', clientAddress: 'off' });
  await node.ready();
  return new GatedNode(node);
}

export class GatedNode {
  gate: Gate = () => undefined;
  /** Splits the pages of lists into smaller ones. */
  pageRows = Number.POSITIVE_INFINITY;
  /** Replaces the content of backups. */
  backupChunks: readonly Uint8Array[] | undefined;
  /** Replaces the node's watches. */
  watch: KvService['watch'] | undefined;
  openListings = 0;
  openBackups = 0;
  openWatches = 0;
  /** The node's own service, which passes no gate: for a test's own reads and writes. */
  readonly kv: KvService;
  /** The service for the interface under test. */
  readonly gated: KvService;
  readonly #node: KvorumNode;

  constructor(node: KvorumNode) {
    const { kv } = node;
    this.#node = node;
    this.kv = kv;
    const after = async <T>(step: keyof KvService, options: Parameters<Gate>[1] | undefined, run: () => Promise<T>) => {
      await this.gate(step, options ?? {});
      return run();
    };
    this.gated = {
      get: (key, options) => after('get', options, () => kv.get(key, options)),
      put: (key, value, options) => after('put', options, () => kv.put(key, value, options)),
      delete: (key, options) => after('delete', options, () => kv.delete(key, options)),
      increment: (key, options) => after('increment', options, () => kv.increment(key, options)),
      txn: (txn, options) => after('txn', options, () => kv.txn(txn, options)),
      grantLease: (ttlMs, id, options) => after('grantLease', options, () => kv.grantLease(ttlMs, id, options)),
      keepLease: (id, options) => after('keepLease', options, () => kv.keepLease(id, options)),
      revokeLease: (id, options) => after('revokeLease', options, () => kv.revokeLease(id, options)),
      getLease: (id, wantsKeys) => after('getLease', {}, () => kv.getLease(id, wantsKeys)),
      leases: () => after('leases', {}, () => kv.leases()),
      listLeases: (options) => after('listLeases', {}, () => kv.listLeases(options)),
      listLeaseKeys: (id, start) => after('listLeaseKeys', {}, () => kv.listLeaseKeys(id, start)),
      batch: (writes, options) => after('batch', options, () => kv.batch(writes, options)),
      openSession: (options) => after('openSession', options, () => kv.openSession(options)),
      keepSession: (id, options) => after('keepSession', options, () => kv.keepSession(id, options)),
      closeSession: (id, options) => after('closeSession', options, () => kv.closeSession(id, options)),
      count: (options) => after('count', options, () => kv.count(options)),
      compact: (revision) => after('compact', {}, () => kv.compact(revision)),
      list: (options) => after('list', options, async () => this.#listing(await kv.list(options))),
      backup: (options) => after('backup', options, async () => this.#backup(await kv.backup(options))),
      watch: (options) =>
        after('watch', options, async () => this.#watch(await (this.watch?.(options) ?? kv.watch(options)))),
    };
  }

  /** The newest revision, after all acknowledged writes. */
  async revision(): Promise<number> {
    return (await this.kv.count()).revision;
  }

  close(): Promise<void> {
    return this.#node.close();
  }

  #listing(listing: Listing): Listing {
    return { ...listing, pages: this.#pages(listing.pages) };
  }

  async *#pages(pages: Listing['pages']): AsyncGenerator<readonly KeyValue[]> {
    this.openListings += 1;
    try {
      for await (const page of pages) {
        for (let start = 0; start < page.length; start += this.pageRows) {
          await this.gate('page', {});
          yield page.slice(start, start + this.pageRows);
        }
      }
    } finally {
      this.openListings -= 1;
    }
  }

  #backup(backup: Backup): Backup {
    const close = this.#countUntilClosed('openBackups', backup);
    const { backupChunks } = this;
    const bytesEstimate = backupChunks?.reduce((sum, chunk) => sum + chunk.length, 0) ?? backup.bytesEstimate;
    const chunks = closing(backupChunks ?? backup.chunks, close, () => this.gate('chunk', {}));
    return { ...backup, bytesEstimate, chunks, close };
  }

  #watch(watch: Watch): Watch {
    const close = this.#countUntilClosed('openWatches', watch);
    return { ...watch, batches: closing(watch.batches, close), close };
  }

  /** Counts the stream as open, and returns the function that closes it. */
  #countUntilClosed(counter: 'openBackups' | 'openWatches', stream: Backup | Watch): () => void {
    let isOpen = true;
    this[counter] += 1;
    return () => {
      if (isOpen) this[counter] -= 1;
      isOpen = false;
      stream.close();
    };
  }
}

async function* closing<T>(
  items: AsyncIterable<T> | Iterable<T>,
  close: () => void,
  beforeEach?: () => Promise<void> | undefined,
): AsyncGenerator<T> {
  try {
    for await (const item of items) {
      await beforeEach?.();
      yield item;
    }
  } finally {
    close();
  }
}
