/**
 * The clients of one keyspace, from its creation to its drop: a load for each shard, and in a sharded keyspace the
 * requests for several slots. Another keyspace with the same name has another load.
 */
import { ClientError } from '@kvorum/client';
import { KvorumError } from '@kvorum/protocol';
import type { Random } from '@kvorum/server/internal/env/env.js';
import type { KeyspaceRow, Placement } from '@kvorum/server/internal/registry/placement.js';
import type { Server } from '@kvorum/server/internal/node/server.js';
import { verifyBackup } from '@kvorum/server/internal/storage/snapshots/verify-backup.js';
import { askApi } from '../api-clients/ask-api.js';
import type { Violate } from '../run-report.js';
import { textOf } from '../words.js';
import type { SeenKey } from '../workload/history.js';
import { perform } from '../workload/perform.js';
import { chance, exponential, pick, shuffled, stream } from '../world/chance.js';
import { callsOfClient, callsOfNode } from './merged-calls.js';
import { MergedReader, type MergedReaderDeps } from './merged-reader.js';
import { type LoadDeps, serviceOf, ShardLoad } from './shard-load.js';

const AGAIN_MS = 200;
/** Mean times in pauses of a client: until a reader closes its watch, and between other requests for several slots. */
const ATTEMPT_PAUSES = 6;
const ACROSS_PAUSES = 10;
/** No fault explains these. */
const WRONG_CODES = ['INTERNAL', 'INVALID_ARGUMENT', 'CROSS_SLOT'];
const DROP_CODES = ['HISTORY_CHANGED', 'KEYSPACE_NOT_FOUND'];

export class KeyspaceLoad {
  readonly row: KeyspaceRow;
  readonly shards: readonly ShardLoad[];
  /** The registry has accepted a request to drop it. */
  isDropping = false;
  readonly #isNameReused: boolean;
  #isReleased = false;
  #isIntroducing = false;
  #areCallsStopped = false;
  /** Only in a sharded keyspace. The first calls nodes, the second has the real client. */
  readonly #readers: readonly [MergedReader, MergedReader] | readonly [];
  readonly #random: Random;
  readonly #deps: LoadDeps;

  constructor(row: KeyspaceRow, placement: Placement, isNameReused: boolean, deps: LoadDeps) {
    this.row = row;
    this.#isNameReused = isNameReused;
    this.#deps = deps;
    this.#random = stream(deps.seed, `all slots of shard ${row.shards[0]}`);
    // A watch that starts again from a revision of a dropped plain keyspace can meet a sharded one of the same name.
    const meetsSharded = (code: string): boolean => code === 'CROSS_SLOT' && row.isSharded !== true && this.#isReleased;
    const isExpected = (code: string): boolean => (DROP_CODES.includes(code) || meetsSharded(code)) && this.isDropping;
    this.shards = row.shards
      .flatMap((id) => placement.shards.get(id) ?? [])
      .map((shard) => new ShardLoad(row, shard, { ...deps, isExpected }));
    this.#readers = row.isSharded === true ? this.#newReaders() : [];
  }

  start(): void {
    for (const shard of this.shards) shard.startDirect();
    this.#deps.host.processor.input(() => void this.#startReal());
    for (const shard of this.shards) shard.startLives();
    this.#readers[0]?.start();
    if (this.row.isSharded === true) this.#askAcrossSlots();
  }

  /** The real client follows the name, so its calls must have ended before another keyspace gets it. */
  releaseName(): void {
    this.#isReleased = true;
    for (const shard of this.shards) shard.stopReal();
    this.#readers[1]?.stop();
  }

  get isCalling(): boolean {
    return this.#isIntroducing || this.shards.some(({ isCalling }) => isCalling);
  }

  /** The last keys of all shards; undefined unless each has kept them. */
  get keys(): readonly SeenKey[] | undefined {
    const isKept = this.shards.every(({ content }) => content !== undefined);
    return isKept ? this.shards.flatMap(({ content }) => [...(content?.keys.values() ?? [])]) : undefined;
  }

  stopCalls(): void {
    this.#areCallsStopped = true;
    for (const shard of this.shards) shard.stopCalls();
    for (const reader of this.#readers) reader.steady();
  }

  stop(): void {
    this.stopCalls();
    for (const one of [...this.shards, ...this.#readers]) one.stop();
  }

  /** The watches that have not got everything of the shard up to this revision. */
  watchesBehind(shard: ShardLoad, revision: number): string[] {
    const merged = this.#readers.filter((reader) => !reader.hasReached(shard, revision));
    return [...shard.watchesBehind(revision), ...merged].map(({ name }) => `${name}/${this.row.name}`);
  }

  /** @param others the most revisions that writers outside this load can have made */
  check(others: number, violate: Violate): void {
    for (const shard of this.shards) shard.check(others, violate);
  }

  /**
   * Under a reused name, the real client may still read from the earlier keyspace where reads may be old. After a write
   * it knows this one.
   */
  async #startReal(): Promise<void> {
    const { client, host } = this.#deps;
    for (let isKnown = !this.#isNameReused; !isKnown && !this.#isReleased;) {
      this.#isIntroducing = true;
      const request = { kind: 'put', key: 'first', value: `${this.#deps.cluster.queue.nowMs}` } as const;
      isKnown = (await askApi(client.keyspace(this.row.name), request)).kind === 'written';
      this.#isIntroducing = false;
      if (!isKnown) await new Promise<void>((resolve) => host.processor.setTimer(AGAIN_MS, resolve));
    }
    if (this.#isReleased) return;
    for (const shard of this.shards) shard.startReal();
    this.#readers[1]?.start();
  }

  #newReaders(): readonly [MergedReader, MergedReader] {
    const { cluster, counts, host, client, violate, knobs } = this.#deps;
    const { row, shards } = this;
    const random = this.#random;
    const newReader = (name: string, connect: MergedReaderDeps['connect']) =>
      new MergedReader(name, {
        ...{ queue: cluster.queue, keyspaceId: row.id, random, counts, shards, connect },
        attemptMs: ATTEMPT_PAUSES * knobs.thinkMs,
        onError: (error) => this.#failed(name, error),
        violate: (message) => violate('merged lists', `${row.name}: ${message}`),
        log: (what) => cluster.log.add(`${name}/${row.name}`, what),
      });
    const atNode = () => {
      const { node, processor } = pick(random, cluster.machines);
      return node && processor && { processor, calls: callsOfNode(serviceOf(node, row), pick(random, [0, 0, 15])) };
    };
    const ofClient = { processor: host.processor, calls: callsOfClient(client.keyspace(row.name)) };
    return [newReader('m0', atNode), newReader('m1', () => ({ ...ofClient }))];
  }

  #askAcrossSlots(): void {
    const { queue, machines } = this.#deps.cluster;
    const random = this.#random;
    queue.after(exponential(random, ACROSS_PAUSES * this.#deps.knobs.thinkMs), () => {
      if (this.#areCallsStopped) return;
      this.#askAcrossSlots();
      const { node, processor } = pick(random, machines);
      if (node === undefined || processor === undefined) return;
      const isBackup = chance(random, 0.4);
      const failed = (error: unknown): void => void (processor.isDead || this.#failed('a backup', error));
      processor.input(() => void (isBackup ? this.#backUp(node).catch(failed) : this.#writeTwoShards(node)));
    });
  }

  /** Must be refused. If it is not, a shard ends up with a key of another. */
  async #writeTwoShards(node: Server): Promise<void> {
    const { cluster, counts, violate } = this.#deps;
    const shards = shuffled(this.#random, this.shards).slice(0, 2);
    if (shards.length < 2) return;
    const value = `${cluster.queue.nowMs}`;
    const success = shards.map(({ tag }) => ({ kind: 'put', key: `${tag}crossed`, value }) as const);
    const answer = await perform(serviceOf(node, this.row), { kind: 'txn', compares: [], success, failure: [] });
    if (answer.kind === 'committed') violate('slots', `${this.row.name}: a transaction wrote keys of two shards`);
    if (answer.kind === 'refused' && answer.code === 'CROSS_SLOT') counts.add('transactions refused across slots');
  }

  /** It must have each slot once, with all that was applied before the call. */
  async #backUp(node: Server): Promise<void> {
    const { counts, violate } = this.#deps;
    const { name, id } = this.row;
    const due = this.shards.map(({ slots, revision }) => ({ slots, revision }));
    const { keyspaces } = await verifyBackup((await node.kv.backup({ keyspace: name })).chunks);
    if (this.isDropping) return;
    const saved = keyspaces.flatMap(({ shards }) => shards);
    const isWhole = due.every(({ slots, revision }, at) => {
      const shard = saved[at];
      return shard?.historyId === id && String(shard.slots) === String(slots) && shard.revision >= revision;
    });
    if (isWhole && saved.length === due.length) counts.add('backups of sharded keyspaces');
    else violate('backups', `${name} had ${JSON.stringify(due)}, but its backup has ${JSON.stringify(saved)}`);
  }

  #failed(who: string, error: unknown): void {
    const code = error instanceof KvorumError || error instanceof ClientError ? error.code : 'INTERNAL';
    if (WRONG_CODES.includes(code) || (DROP_CODES.includes(code) && !this.isDropping))
      this.#deps.violate('typed errors', `${this.row.name}: ${who} was told ${textOf(error)}`);
  }
}
