/** One shard without Raft, its watches, and a simple model of its history, advanced turn by turn. */
import assert from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import { encodePut } from '@kvorum/core/kv/command.js';
import { buildBatch } from '@kvorum/core/kv/entry-codec.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import { MemoryStore } from '@kvorum/core/kv/testing/memory-store.js';
import { KvorumError } from '@kvorum/protocol';
import { ManualClock } from '../../../env/testing/manual-clock.js';
import type { FailureReason } from '../../../shard/outcome.js';
import type { Watch, WatchBatch, WatchEvent, WatchOptions } from '../../kv-service.js';
import { openWatch } from '../open-watch.js';
import { WatchHub } from '../watch-hub.js';
import type { WatchTotals } from '../watch-memory.js';

const machineOptions = { ringBytesMax: 2 << 20, sliceKeysMax: 50 };

export class WatchRig {
  readonly clock = new ManualClock({ isStepped: true });
  readonly hub: WatchHub;
  store = new MemoryStore();
  machine: StateMachine = this.store.open(machineOptions);
  unreadable: FailureReason | undefined;
  isInTouch = true;
  hasLeader = true;
  readonly #listeners = new Set<() => void>();

  constructor(watchTotals?: WatchTotals, electionMs = 0) {
    this.hub = new WatchHub({
      watchTotals,
      electionMs,
      clock: this.clock,
      shard: {
        machine: () => this.unreadable ?? this.machine,
        isInTouch: (needsLeader?: boolean) => this.isInTouch && (this.hasLeader || needsLeader === false),
        onChange: (listener) => {
          this.#listeners.add(listener);
          return () => this.#listeners.delete(listener);
        },
        foundCorrupt: () => assert.fail('nothing is corrupt'),
      },
    });
  }

  /** Applies one entry. */
  apply(...commands: readonly Uint8Array[]): void {
    const { machine } = this;
    const entry = buildBatch({ shardTimeMs: 0, wallClockMs: 0 }, commands);
    let result = machine.apply(entry, machine.appliedIndex + 1, 1);
    while (result.status === 'more') result = machine.applyMore();
    this.changed();
  }

  flush(): void {
    const cut = this.machine.takeFlushBatch();
    this.store.commit(cut);
    this.machine.flushDone(cut);
  }

  /** Replaces the state by a new object from the store, as after a snapshot: none of its history is in memory. */
  replaceMachine(): void {
    this.flush();
    this.store = this.store.fork();
    this.machine = this.store.open(machineOptions);
    this.changed();
  }

  changed(): void {
    for (const listener of this.#listeners) listener();
  }

  open(options: WatchOptions = {}): TestReader {
    return new TestReader(openWatch(this.hub, options), options);
  }

  /** One loop turn, and what readers do then. */
  async turn(): Promise<void> {
    this.clock.runDeferred();
    await settled();
  }

  /** Enough turns to finish all work. */
  async rest(turns = 50): Promise<void> {
    for (let turn = 0; turn < turns; turn += 1) await this.turn();
  }
}

/** Lets settled promises run. */
export async function settled(): Promise<void> {
  for (let tick = 0; tick < 10; tick += 1) await Promise.resolve();
}

/** Reads a watch one batch at a time, on request, and keeps everything. */
export class TestReader {
  readonly watch: Watch;
  readonly options: WatchOptions;
  readonly events: WatchEvent[] = [];
  readonly batches: WatchBatch[] = [];
  failure: KvorumError | undefined;
  hasEnded = false;
  readonly #iterator: AsyncIterator<WatchBatch>;
  #isReading = false;

  constructor(watch: Watch, options: WatchOptions) {
    this.watch = watch;
    this.options = options;
    this.#iterator = watch.batches[Symbol.asyncIterator]();
  }

  /** Whether a requested batch has not arrived yet. */
  get isWaiting(): boolean {
    return this.#isReading;
  }

  /** Everything up to here was delivered. */
  get revision(): number {
    return Math.max(this.watch.fromRevision - 1, this.batches.at(-1)?.revision ?? 0);
  }

  /** Requests one more batch, unless one is requested already. */
  read(): void {
    if (this.#isReading || this.hasEnded) return;
    this.#isReading = true;
    this.#iterator.next().then(
      (next) => {
        this.#isReading = false;
        if (next.done === true) this.hasEnded = true;
        else this.#take(next.value);
      },
      (error: unknown) => {
        this.#isReading = false;
        this.hasEnded = true;
        assert.ok(error instanceof KvorumError, String(error));
        this.failure = error;
      },
    );
  }

  #take(batch: WatchBatch): void {
    this.batches.push(batch);
    this.events.push(...batch.events);
  }
}

export const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

/** An event in one line. */
export function show({ type, kv, prevKv }: WatchEvent): string {
  const before = prevKv === undefined ? '' : ` before ${text(prevKv.value)}@${prevKv.modRevision}`;
  return `${kv.modRevision} ${type} ${text(kv.key)}${type === 'put' ? ` ${text(kv.value)}` : ''}${before}`;
}

function text(value: Uint8Array): string {
  return Buffer.from(value).toString('latin1');
}

/** Writes a key. */
export const put = (key: string, value: string): Uint8Array => encodePut(bytes(key), bytes(value));

/** Reads until nothing more comes. */
export async function readAll(rig: WatchRig, ...readers: readonly TestReader[]): Promise<void> {
  for (let round = 0; round < 200; round += 1) {
    const before = readers.reduce((count, { batches }) => count + batches.length, 0);
    for (const reader of readers) reader.read();
    await rig.rest(5);
    if (round > 2 && readers.reduce((count, { batches }) => count + batches.length, 0) === before) return;
  }
}
