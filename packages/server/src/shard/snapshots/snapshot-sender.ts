/**
 * Sends a shard's snapshots. When the core needs one, a read transaction of the store is opened, after a flush if the
 * store does not have the newest membership yet, and exactly its content is offered. It is streamed once the core has
 * chosen a receiver. One offered reader is open at a time; a second follower gets its own after the first.
 *
 * A node whose disk hangs gets none until it works again. After a transfer that was ended for this node's disk, the
 * next one waits, and twice as long each time: it would mostly end at the same place. That pause ends when the
 * writes do, also because the shard may need this follower for its majority.
 */
import { logEvents } from '../log-events.js';
import type { Timer } from '../../env/env.js';
import { decodeMeta } from '@kvorum/core/kv/meta.js';
import type { Message } from '@kvorum/core/raft/message.js';
import type { StoreSnapshot } from '../../storage/revision-store.js';
import { limitSending, snapshotSendMsMax, STALL_MS } from '../../storage/snapshots/send-limit.js';
import { encodeSnapshot } from '../../storage/snapshots/snapshot-encoder.js';
import { decodeConfState } from '../configuration/conf-state-codec.js';
import type { Replica } from '../replica.js';
import type { ReplicaDeps } from '../replica-deps.js';
import { encodeSnapshotSize } from './snapshot-size.js';

/** The replica whose snapshots are sent. */
export interface SnapshotSource extends Pick<Replica, 'shard' | 'notifyCore'> {
  readonly state: Pick<Replica['state'], 'flushedIndex' | 'flush' | 'openSnapshot' | 'track'>;
  readonly confHistory: Pick<Replica['confHistory'], 'lastIndex'>;
  readonly log: Pick<Replica['log'], 'offerSnapshot' | 'firstIndex'>;
  readonly guard: Pick<Replica['guard'], 'untilCorrupt'>;
}

type SnapshotSenderDeps = Pick<ReplicaDeps, 'clock' | 'log' | 'transport' | 'fail' | 'snapshotSlots' | 'hasHungDisk'>;

interface Open {
  readonly source: StoreSnapshot;
  readonly storeBytes: number;
  readonly index: number;
  idleTicks: number;
}

interface Stream {
  readonly to: number;
  readonly abort: AbortController;
  /** Undefined until the receiver has agreed. */
  transfer?: { bytes: number; readonly sinceMs: number };
  /** When it last advanced, or the disk of its receiver last worked. */
  aliveMs: number;
  /** It was ended for lack of disk space here. */
  lacksRoom?: true;
}

/** A transfer that was refused, interrupted or never begun. The core hears of it later. */
interface DueReport {
  readonly to: number;
  readonly isDelivered: boolean;
  ticks: number;
  readonly notBeforeMs: number;
}

/** Ticks after which an unused offer is closed, because its reader keeps the store from reusing pages. */
const IDLE_TICKS_MAX = 100;

/**
 * Ticks before a refusal is reported. The receiver may be busy with another snapshot for minutes, or this node with
 * those for others. If the core heard at once, it would open and send the next one immediately, again and again.
 */
const REFUSED_TICKS = 10;

/** The first and the longest pause after a transfer was ended for lack of disk space, in milliseconds. */
const PAUSE_MS_MIN = 30_000;
const PAUSE_MS_MAX = 5 * 60_000;
/** The writes have ended if the store has not changed for this long. */
const QUIET_MS = 3_000;

const TIMED_OUT = 'timed out; if this repeats, check the network, or raise snapshotBytesPerSecond';

/** One per replica. Every MsgSnap gets one report, unless a later one for that node has come first. */
export class SnapshotSender {
  #open: Open | undefined;
  readonly #running = new Set<Promise<void>>();
  readonly #streams = new Set<Stream>();
  #dueReports: DueReport[] = [];
  /** By receiver: the last pause, until a snapshot is installed. */
  readonly #pausesMs = new Map<number, number>();
  /** By receiver: why the last attempt failed. */
  readonly #failures = new Map<number, string>();
  #lastWrite = { index: 0, atMs: 0 };
  #isStopped = false;
  readonly #replica: SnapshotSource;
  readonly #deps: SnapshotSenderDeps;
  /** Makes the core ask for its snapshot again. */
  readonly #wakeCore = (): void => this.#replica.notifyCore((raw) => raw.storageReady());

  constructor(replica: SnapshotSource, deps: SnapshotSenderDeps) {
    this.#replica = replica;
    this.#deps = deps;
  }

  /** The core needs a newer snapshot, because the log now starts after the offered one. */
  want(): void {
    if (this.#isStopped) return;
    const { state, confHistory } = this.#replica;
    // The store does not know a member that was added since the last flush, so its snapshot would have the wrong
    // membership.
    if (state.flushedIndex >= confHistory.lastIndex) this.#offer();
    else this.#offerAfterFlush();
  }

  /** Sends the present state to a follower, although the log has its entries. If none arrives, it must ask again. */
  sendNewest(to: number): void {
    if (this.#isStopped || this.#running.size > 0) return;
    this.#offerAfterFlush(() => this.#replica.notifyCore((raw) => this.#open && raw.sendSnapshot(to)));
  }

  /** The core has addressed a MsgSnap: streams the offered snapshot to that node. */
  send(message: Message): void {
    const { to } = message;
    // Those are of an earlier term.
    this.#dueReports = this.#dueReports.filter((due) => due.to !== to);
    const open = this.#open;
    if (open === undefined || message.snapshot?.index !== open.index) {
      this.#report(to, false);
      return;
    }
    if (this.#hasHungDisk(to)) {
      this.withdraw();
      this.#ended(to, 'lost');
      return;
    }
    this.#open = undefined;
    this.#replica.log.offerSnapshot(undefined);
    const stream: Stream = { to, abort: new AbortController(), aliveMs: this.#deps.clock.nowMs() };
    const running = this.#stream(message, open, stream)
      .then(
        (end) => this.#ended(to, end),
        (error: unknown) => this.#lost(stream, error),
      )
      .finally(() => {
        this.#release(open);
        this.#running.delete(running);
      });
    this.#running.add(running);
  }

  /** How much of each running snapshot has been sent, and in what time. */
  progress(): readonly { readonly to: number; readonly bytes: number; readonly ms: number }[] {
    const nowMs = this.#deps.clock.nowMs();
    return [...this.#streams].flatMap(({ to, transfer }) =>
      transfer === undefined ? [] : { to, bytes: transfer.bytes, ms: nowMs - transfer.sinceMs },
    );
  }

  /** Of the snapshot for a node. `postponed`: none is sent soon. */
  stateOf(to: number): 'running' | 'postponed' | undefined {
    for (const stream of this.#streams) if (stream.to === to && stream.transfer !== undefined) return 'running';
    return this.#dueReports.some((due) => due.to === to && this.#isPostponed(due)) ? 'postponed' : undefined;
  }

  tick(): void {
    if (this.#streams.size + this.#dueReports.length > 0) this.#watchTransfers();
    for (const due of this.#dueReports) due.ticks -= 1;
    this.#reportDue((due) => due.ticks <= 0 && !this.#isPostponed(due));
    if (this.#open === undefined) return;
    this.#open.idleTicks += 1;
    if (this.#open.idleTicks > IDLE_TICKS_MAX) this.withdraw();
  }

  /** Closes an offered snapshot that was not sent and is outdated. */
  withdraw(): void {
    const open = this.#open;
    if (open === undefined) return;
    this.#open = undefined;
    this.#replica.log.offerSnapshot(undefined);
    this.#release(open);
  }

  /** Opens no further readers. */
  stop(): void {
    this.#isStopped = true;
    this.withdraw();
    this.#reportDue(() => true);
  }

  /** The same, and ends running streams. */
  async close(): Promise<void> {
    this.stop();
    for (const { abort } of this.#streams) abort.abort('the replica has stopped');
    await Promise.all(this.#running);
  }

  /** Offers nothing if there is nothing to send now; the core will ask again. */
  #offer(): void {
    this.withdraw();
    const opened = this.#isStopped ? undefined : this.#replica.state.openSnapshot();
    if (opened === undefined) return;
    const { source, storeBytes } = opened;
    if (source.meta === undefined) {
      source.close();
      return;
    }
    const { appliedIndex: index, appliedTerm: term, confState } = decodeMeta(source.meta);
    if (this.#deps.snapshotSlots?.take(this.#wakeCore) === false) {
      source.close();
      return;
    }
    this.#open = { source, storeBytes, index, idleTicks: 0 };
    this.#replica.log.offerSnapshot({
      index,
      term,
      confState: decodeConfState(confState),
      data: encodeSnapshotSize(storeBytes),
    });
    this.#wakeCore();
  }

  #release({ source }: Open): void {
    source.close();
    this.#deps.snapshotSlots?.release();
  }

  #offerAfterFlush(onOffered?: () => void): void {
    this.#replica.state
      .flush()
      .then(
        () => {
          this.#offer();
          onOffered?.();
        },
        // The flusher has reported its failure, and a replica that is being replaced does not lead.
        () => undefined,
      )
      .catch((error: unknown) => this.#deps.fail(error));
  }

  /** Resolves when the receiver has installed or refused it, rejects if the connection was lost. */
  async #stream(message: Message, open: Open, stream: Stream): Promise<'installed' | 'refused'> {
    const { clock, transport, snapshotSlots } = this.#deps;
    const { shard, guard, log, state } = this.#replica;
    const { to, abort } = stream;
    const peers = transport();
    if (peers === undefined) throw new Error('no connection to the node that needs the snapshot');
    const sendMsMax = snapshotSendMsMax(open.storeBytes) + (snapshotSlots?.pacedMs(open.storeBytes) ?? 0);
    let seenBytes = 0;
    // Without the entries after it, the receiver would need another snapshot.
    const goesOn = (): boolean => {
      const before = seenBytes;
      seenBytes = stream.transfer?.bytes ?? 0;
      return seenBytes > before && log.firstIndex() <= open.index + 1;
    };
    const timer = limitSending(clock, sendMsMax, goesOn, () => abort.abort(TIMED_OUT));
    const end = (): void => {
      stream.lacksRoom = true;
      abort.abort('this disk needs the room');
    };
    const source = state.track(open.source, { to, end });
    this.#streams.add(stream);
    try {
      // The receiver may take long to install a large store, but the reader is closed by then.
      const chunks = this.#logged(stream, open.index, guard.untilCorrupt(encodeSnapshot(clock, source, shard)), timer);
      const isPlaced = snapshotSlots !== undefined;
      return await peers.sendSnapshot(to, shard, { message, chunks, signal: abort.signal, isPlaced });
    } finally {
      timer.cancel();
      source.close();
      this.#streams.delete(stream);
      const bytes = stream.transfer?.bytes;
      const fields = { event: logEvents.snapshotEnded, shard, to, bytes };
      if (bytes !== undefined) this.#deps.log.info('the transfer of a snapshot has ended', fields);
    }
  }

  /** Reads nothing before the receiver has agreed, because that may take several attempts. */
  async *#logged(
    stream: Stream,
    index: number,
    chunks: AsyncIterable<Uint8Array>,
    timeLimit: Timer,
  ): AsyncGenerator<Uint8Array> {
    const { clock, log } = this.#deps;
    log.info('sending all data to another node (snapshot)', {
      event: logEvents.sendingSnapshot,
      shard: this.#replica.shard,
      to: stream.to,
      index,
    });
    const transfer = { bytes: 0, sinceMs: clock.nowMs() };
    stream.transfer = transfer;
    for await (const chunk of chunks) {
      transfer.bytes += chunk.length;
      stream.aliveMs = clock.nowMs();
      yield chunk;
    }
    timeLimit.cancel();
  }

  /** Attempts repeat every second, so only a new reason is logged. */
  #lost({ to, lacksRoom }: Stream, error: unknown): void {
    const reason = reasonOf(error);
    if (!this.#isStopped && this.#failures.get(to) !== reason)
      this.#deps.log.info('could not send a snapshot, trying again', { shard: this.#replica.shard, to, reason });
    this.#failures.set(to, reason);
    const pauseMs = lacksRoom ? Math.min(2 * (this.#pausesMs.get(to) ?? PAUSE_MS_MIN / 2), PAUSE_MS_MAX) : 0;
    if (lacksRoom) this.#pausesMs.set(to, pauseMs);
    this.#ended(to, 'lost', pauseMs);
  }

  /**
   * A receiver that refuses is alive, so the core treats the transfer as ended, and probes which entries are missing.
   */
  #ended(to: number, end: 'installed' | 'refused' | 'lost', pauseMs = 0): void {
    const isDelivered = end !== 'lost';
    if (isDelivered) this.#failures.delete(to);
    if (end === 'installed') this.#pausesMs.delete(to);
    const notBeforeMs = this.#deps.clock.nowMs() + pauseMs;
    if (end === 'installed' || this.#isStopped) this.#report(to, isDelivered);
    else this.#dueReports.push({ to, isDelivered, ticks: REFUSED_TICKS, notBeforeMs });
  }

  #watchTransfers(): void {
    const nowMs = this.#deps.clock.nowMs();
    const index = this.#replica.state.flushedIndex;
    if (index !== this.#lastWrite.index) this.#lastWrite = { index, atMs: nowMs };
    // A disk that takes a large copy can seem to hang for a while.
    for (const stream of this.#streams) {
      if (!this.#hasHungDisk(stream.to)) stream.aliveMs = nowMs;
      else if (nowMs - stream.aliveMs >= STALL_MS) stream.abort.abort('the disk of that node hangs');
    }
  }

  #hasHungDisk(nodeId: number): boolean {
    return this.#deps.hasHungDisk?.(nodeId) === true;
  }

  #isPostponed({ to, notBeforeMs }: DueReport): boolean {
    const nowMs = this.#deps.clock.nowMs();
    return (nowMs < notBeforeMs && nowMs - this.#lastWrite.atMs < QUIET_MS) || this.#hasHungDisk(to);
  }

  #reportDue(isDue: (report: DueReport) => boolean): void {
    const due = this.#dueReports.filter(isDue);
    if (due.length === 0) return;
    this.#dueReports = this.#dueReports.filter((one) => !due.includes(one));
    for (const { to, isDelivered } of due) this.#report(to, isDelivered);
  }

  #report(to: number, isDelivered: boolean): void {
    this.#replica.notifyCore((raw) => raw.reportSnapshot(to, isDelivered));
  }
}

function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.cause instanceof Error ? `${error.message}: ${error.cause.message}` : error.message;
}
