/**
 * Sends a shard's snapshots. When the core needs one, a read transaction of the store is opened, after a flush if the
 * store does not have the newest membership yet, and exactly its content is offered. It is streamed once the core has
 * chosen a receiver. One offered reader is open at a time; a second follower gets its own after the first.
 */
import { logEvents } from '../log-events.js';
import { decodeMeta } from '@kvorum/core/kv/meta.js';
import type { Message } from '@kvorum/core/raft/message.js';
import type { StoreSnapshot } from '../../storage/revision-store.js';
import { encodeSnapshot, snapshotSendMsMax } from '../../storage/snapshots/snapshot-encoder.js';
import { decodeConfState } from '../configuration/conf-state-codec.js';
import type { Replica } from '../replica.js';
import type { ReplicaDeps } from '../replica-deps.js';
import { encodeSnapshotSize } from './snapshot-size.js';

/** The replica whose snapshots are sent. */
export interface SnapshotSource extends Pick<Replica, 'shard' | 'notifyCore'> {
  readonly state: Pick<Replica['state'], 'flushedIndex' | 'flush' | 'openSnapshot'>;
  readonly confHistory: Pick<Replica['confHistory'], 'lastIndex'>;
  readonly log: Pick<Replica['log'], 'offerSnapshot' | 'firstIndex'>;
  readonly guard: Pick<Replica['guard'], 'untilCorrupt'>;
}

type SnapshotSenderDeps = Pick<ReplicaDeps, 'clock' | 'log' | 'transport' | 'fail' | 'snapshotSlots'>;

interface Open {
  readonly source: StoreSnapshot;
  readonly storeBytes: number;
  readonly index: number;
  idleTicks: number;
}

/** Ticks after which an unused offer is closed, because its reader keeps the store from reusing pages. */
const IDLE_TICKS_MAX = 100;

/**
 * Ticks before a refusal is reported. The receiver may be busy with another snapshot for minutes, or this node with
 * those for others. If the core heard at once, it would open and send the next one immediately, again and again.
 */
const REFUSED_TICKS = 10;

/** A transfer that is beyond its time limit must advance within each such time. */
const EXTENSION_MS = 60_000;

/** One per replica. Every MsgSnap gets exactly one report. */
export class SnapshotSender {
  #open: Open | undefined;
  readonly #running = new Set<Promise<void>>();
  readonly #aborts = new Set<AbortController>();
  /** The running streams whose receivers have agreed. */
  readonly #transfers = new Map<Message, { readonly to: number; readonly bytes: number; readonly sinceMs: number }>();
  /** Refused or interrupted transfers that are reported after some ticks. */
  #refused: { readonly to: number; readonly isDelivered: boolean; ticks: number }[] = [];
  /** By receiver: why the last attempt failed. */
  readonly #failures = new Map<number, string>();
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
    const open = this.#open;
    if (open === undefined || message.snapshot?.index !== open.index) {
      this.#report(message.to, false);
      return;
    }
    this.#open = undefined;
    this.#replica.log.offerSnapshot(undefined);
    const running = this.#stream(message, open)
      .then(
        (end) => this.#ended(message.to, end),
        (error: unknown) => this.#lost(message.to, error),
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
    return [...this.#transfers.values()].map(({ to, bytes, sinceMs }) => ({ to, bytes, ms: nowMs - sinceMs }));
  }

  tick(): void {
    for (const one of this.#refused) one.ticks -= 1;
    this.#reportRefused(({ ticks }) => ticks <= 0);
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
    this.#reportRefused(() => true);
  }

  /** The same, and ends running streams. */
  async close(): Promise<void> {
    this.stop();
    for (const stream of this.#aborts) stream.abort();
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
  async #stream(message: Message, { source, storeBytes, index }: Open): Promise<'installed' | 'refused'> {
    const { clock, transport, snapshotSlots } = this.#deps;
    const { shard, guard, log } = this.#replica;
    const peers = transport();
    if (peers === undefined) throw new Error('no connection to the node that needs the snapshot');
    const tooSlow = new AbortController();
    const sendMsMax = snapshotSendMsMax(storeBytes) + (snapshotSlots?.pacedMs(storeBytes) ?? 0);
    // An open reader makes the file grow with each write, hence the limit. But on a slow line, a new start would end
    // at the same place. So a transfer goes on while it advances and the log has the entries after it. The log's own
    // limit, which a full disk lowers, then bounds the writes.
    let seenBytes = 0;
    const extend = (): void => {
      const bytes = this.#transfers.get(message)?.bytes ?? 0;
      if (bytes > seenBytes && log.firstIndex() <= index + 1) timer = clock.setTimer(EXTENSION_MS, extend);
      else tooSlow.abort();
      seenBytes = bytes;
    };
    let timer = clock.setTimer(sendMsMax, extend);
    this.#aborts.add(tooSlow);
    try {
      const encoded = encodeSnapshot(clock, source, shard, { sendMsMax: Number.POSITIVE_INFINITY });
      const chunks = this.#logged(message, guard.untilCorrupt(encoded));
      const isPlaced = snapshotSlots !== undefined;
      return await peers.sendSnapshot(message.to, shard, { message, chunks, signal: tooSlow.signal, isPlaced });
    } finally {
      timer.cancel();
      this.#aborts.delete(tooSlow);
      this.#endTransfer(message);
    }
  }

  /** Reads nothing before the receiver has agreed, because that may take several attempts. */
  async *#logged(message: Message, chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    const { index = 0 } = message.snapshot ?? {};
    this.#deps.log.info('sending all data to another node (snapshot)', {
      event: logEvents.sendingSnapshot,
      shard: this.#replica.shard,
      to: message.to,
      index,
    });
    const transfer = { to: message.to, bytes: 0, sinceMs: this.#deps.clock.nowMs() };
    this.#transfers.set(message, transfer);
    for await (const chunk of chunks) {
      transfer.bytes += chunk.length;
      yield chunk;
    }
  }

  #endTransfer(message: Message): void {
    const transfer = this.#transfers.get(message);
    if (transfer === undefined) return;
    this.#transfers.delete(message);
    const { to, bytes } = transfer;
    const { shard } = this.#replica;
    this.#deps.log.info('the transfer of a snapshot has ended', { event: logEvents.snapshotEnded, shard, to, bytes });
  }

  /** Attempts repeat every second, so only a new reason is logged. */
  #lost(to: number, error: unknown): void {
    const reason = reasonOf(error);
    if (!this.#isStopped && this.#failures.get(to) !== reason)
      this.#deps.log.info('could not send a snapshot, trying again', { shard: this.#replica.shard, to, reason });
    this.#failures.set(to, reason);
    this.#ended(to, 'lost');
  }

  /**
   * A receiver that refuses is alive, so the core treats the transfer as ended, and probes which entries are missing.
   */
  #ended(to: number, end: 'installed' | 'refused' | 'lost'): void {
    const isDelivered = end !== 'lost';
    if (isDelivered) this.#failures.delete(to);
    if (end === 'installed' || this.#isStopped) this.#report(to, isDelivered);
    else this.#refused.push({ to, isDelivered, ticks: REFUSED_TICKS });
  }

  #reportRefused(isDue: (one: { readonly ticks: number }) => boolean): void {
    const due = this.#refused.filter(isDue);
    if (due.length === 0) return;
    this.#refused = this.#refused.filter((one) => !isDue(one));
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
