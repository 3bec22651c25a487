/**
 * One client that watches. It keeps a watch open on some node, reads it fast or slowly, and continues at another node
 * if its node fails, or at random. It records all events for the checker.
 */
import { KvorumError } from '@kvorum/protocol';
import type { Random } from '@kvorum/server/internal/env/env.js';
import type { Server } from '@kvorum/server/internal/node/server.js';
import type { KvService, Watch, WatchBatch } from '@kvorum/server/internal/service/kv-service.js';
import type { Machine } from '../machine/machine.js';
import { textOf } from '../words.js';
import { chance, exponential, integerIn, pick } from '../world/chance.js';
import type { EventQueue } from '../world/event-queue.js';
import { etcdWatch } from './etcd-watch.js';
import { WatchNotes, type WatchRecord } from './watch-notes.js';

export interface WatchClientDeps {
  readonly queue: EventQueue;
  readonly random: Random;
  readonly machines: readonly Machine[];
  /** Default: the default keyspace. */
  readonly kvOf?: (node: Server) => KvService;
  /** Above 0: it watches through the stream of etcd's API, see {@link etcdWatch}. */
  readonly progressShare?: number;
  readonly log: (who: string, what: string) => void;
}

/** How often the client checks that its node is still running. */
const LOOK_EVERY_MS = 300;

export class WatchClient {
  readonly name: string;
  /** Errors that no node may return. */
  readonly bugs: string[] = [];
  resumed = 0;
  readonly #prefix: string;
  readonly #deps: WatchClientDeps;
  readonly #notes: WatchNotes;
  /** Counts watches, so that events of an old one are ignored. */
  #epoch = 0;
  #watch: Watch | undefined;
  #machine: Machine | undefined;
  #process = 0;
  #isStopped = false;
  /** True while the client takes a random break from watching. */
  #isAway = false;

  constructor(name: string, prefix: string, deps: WatchClientDeps) {
    this.name = name;
    this.#prefix = prefix;
    this.#deps = deps;
    this.#notes = new WatchNotes(prefix, (what) => deps.log(name, what));
  }

  start(): void {
    this.#open();
    this.#look();
  }

  stop(): void {
    this.#isStopped = true;
    this.#epoch += 1;
  }

  get record(): WatchRecord {
    return this.#notes.record;
  }

  /** Whether it got everything up to `revision`. If not, asks for progress, and ends a random absence. */
  hasReached(revision: number): boolean {
    if (this.#notes.next > revision) return true;
    if (this.#isAway) this.#open();
    this.#watch?.requestProgress();
    return false;
  }

  /** A lost node does not report its own end. */
  #look(): void {
    this.#deps.queue.after(LOOK_EVERY_MS, () => {
      if (this.#isStopped) return;
      const machine = this.#machine;
      if (machine !== undefined && (!machine.isUp || machine.starts !== this.#process)) this.#openSoon();
      this.#look();
    });
  }

  #openSoon(): void {
    this.#epoch += 1;
    this.#machine = undefined;
    this.#watch = undefined;
    const { queue, random } = this.#deps;
    // During a long absence, compactions delete revisions that it has not seen.
    this.#isAway = chance(random, 0.1);
    const meanMs = this.#isAway ? 3000 : 100;
    queue.after(exponential(random, meanMs), () => this.#open());
  }

  #open(): void {
    this.#isAway = false;
    if (this.#isStopped || this.#machine !== undefined) return;
    const { random, machines, log } = this.#deps;
    const up = machines.filter(({ isUp, misreader }) => isUp && !misreader.hasMisread);
    const machine = up.length === 0 ? undefined : pick(random, up);
    const { node, processor } = machine ?? {};
    if (machine === undefined || node === undefined || processor === undefined) {
      this.#openSoon();
      return;
    }
    this.#machine = machine;
    this.#process = machine.starts;
    const epoch = this.#epoch;
    log(this.name, `watch ${machine.name} from ${this.#notes.next}`);
    const isMine = (): boolean => this.#epoch === epoch && !processor.isDead;
    processor.input(() => void this.#follow(machine, node, isMine));
  }

  /** Reads one watch to its end. Never rejects. */
  async #follow(machine: Machine, node: Server, isMine: () => boolean): Promise<void> {
    const { random, queue, kvOf, progressShare = 0 } = this.#deps;
    try {
      const options = { prefix: new TextEncoder().encode(this.#prefix), fromRevision: this.#notes.next };
      const kv = kvOf?.(node) ?? node.kv;
      const watch = await (progressShare > 0 ? etcdWatch(node, options, random, progressShare) : kv.watch(options));
      if (!isMine()) {
        watch.close();
        return;
      }
      this.#watch = watch;
      if (this.#notes.hasBegun) this.resumed += 1;
      else this.#notes.begin(watch.fromRevision);
      const isSlow = chance(random, 0.3);
      for await (const batch of watch.batches) {
        // Events of a corrupt replica are ignored.
        if (!isMine() || machine.misreader.hasMisread) break;
        this.#take(batch);
        if (chance(random, 0.02)) break;
        if (isSlow) await new Promise<void>((resolve) => queue.after(integerIn(random, 1, 400), resolve));
      }
      watch.close();
    } catch (error) {
      if (isMine()) this.#failed(error);
    }
    if (isMine()) this.#openSoon();
  }

  #take({ revision, events }: WatchBatch): void {
    const decoder = new TextDecoder();
    const seen = events.map(({ type, kv, isExpired = false }) => ({
      revision: kv.modRevision,
      key: decoder.decode(kv.key),
      value: type === 'put' ? decoder.decode(kv.value) : undefined,
      isExpired,
    }));
    this.#notes.received(revision, seen, this.#deps.queue.nowMs);
  }

  #failed(error: unknown): void {
    if (!(error instanceof KvorumError)) {
      this.bugs.push(textOf(error));
      return;
    }
    this.#deps.log(this.name, `failed ${error.code}`);
    const { compactRevision } = error.details;
    if (error.code === 'COMPACTED' && compactRevision !== undefined) this.#notes.missed(compactRevision);
  }
}
