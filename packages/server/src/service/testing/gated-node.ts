/**
 * A real node in memory, for tests of the interfaces above it. Its operations first pass `gate`, where a test can
 * observe them, delay them or make them fail, and it counts the streams that an interface has not released.
 */
import { executeOf, type Server } from '../../node/server.js';
import { startServer } from '../../node/start.js';
import type { Execute } from '../execute.js';
import type { Backup, KvService, Watch, WatchOptions } from '../kv-service.js';
import { type PagedList, packRows, type RowPage, unpackRows } from '../list-pages.js';
import type { Operation } from '../operation.js';
import { operations } from '../operations/operations.js';

/**
 * Called before each operation with its name, each `page` of a list and each `chunk` of a backup. It can throw, or return a promise
 * to wait for.
 */
export type BeforeStep = (
  step: string,
  options: { readonly timeoutMs?: number | undefined },
) => Promise<void> | undefined;

/** A node that is ready; its first write has revision 2. It listens on no client port. */
export async function startGatedNode(): Promise<GatedNode> {
  const node = await startServer({ storage: 'memory', clientAddress: 'off' });
  await node.ready();
  return new GatedNode(node);
}

export class GatedNode {
  gate: BeforeStep = () => undefined;
  /** Splits the pages of lists into smaller ones. */
  pageRows = Number.POSITIVE_INFINITY;
  /** Replaces the content of backups. */
  backupChunks: readonly Uint8Array[] | undefined;
  /** Replaces the node's watches. */
  watch: ((options: WatchOptions) => Promise<Watch>) | undefined;
  openListings = 0;
  openBackups = 0;
  openWatches = 0;
  /** The node's own service, which passes no gate: for a test's own reads and writes. */
  readonly kv: KvService;
  /** For the interface under test. */
  readonly execute: Execute;
  readonly #node: Server;

  constructor(node: Server) {
    const execute = executeOf(node);
    this.#node = node;
    this.kv = node.kv;
    const replaced = new Map<unknown, unknown>();
    const replace = <Request, Result>(
      row: Operation<Request, Result>,
      run: (own: () => Promise<Result>, request: Request) => Promise<Result>,
    ): unknown => replaced.set(row, run);
    replace(operations.list, async (own) => this.#listing(await own()));
    replace(operations.backup, async (own) => this.#backup(await own()));
    replace(operations.watch, async (own, options) => this.#watch(await (this.watch?.(options) ?? own())));
    this.execute = async (operation, request, call) => {
      const { options = request } = Object(request);
      await this.gate(operation.name, { ...options, timeoutMs: call.timeoutMs });
      const own = () => execute(operation, request, call);
      const run = replaced.get(operation);
      return typeof run === 'function' ? run(own, request) : own();
    };
  }

  /** The newest revision, after all acknowledged writes. */
  async revision(): Promise<number> {
    return (await this.kv.count()).revision;
  }

  close(): Promise<void> {
    return this.#node.close();
  }

  #listing(listing: PagedList): PagedList {
    return { ...listing, pages: this.#pages(listing.pages) };
  }

  async *#pages(pages: PagedList['pages']): AsyncGenerator<RowPage> {
    this.openListings += 1;
    try {
      for await (const page of pages) {
        if (page.count === 0) yield page;
        const rows = unpackRows(page);
        for (let start = 0; start < rows.length; start += this.pageRows) {
          await this.gate('page', {});
          const end = start + this.pageRows;
          yield packRows(rows.slice(start, end), rows[end]?.key ?? page.nextKey);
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
