/**
 * An HTTP/2 connection (RFC 9113), for clients and servers: its start, end and timers, and one write per loop turn.
 * `inbound.ts` handles received frames, `stream-table.ts` the streams.
 *
 * Longer than 400 lines because start, drain, failure and loss of a connection share all of its state.
 */
import { assert } from '../base/assert.js';
import type { ByteConnection } from '../base/byte-connection.js';
import type { HeaderList } from '../base/header-list.js';
import type { Runtime } from '../base/runtime.js';
import { WheelTimer } from '../base/timer-wheel.js';
import { HpackDecoder, HPACK_STRING_BYTES_MAX } from '../hpack/hpack-decoder.js';
import { HpackEncoder } from '../hpack/hpack-encoder.js';
import { Closing } from './closed-streams.js';
import { ErrorCode, errorCodeName, Http2Error, StreamClosed } from './error-code.js';
import { PREFACE, STREAM_ID_MAX, WINDOW_BYTES_DEFAULT } from './frame.js';
import { FrameReader } from './frame-reader.js';
import type { Http2Handler } from './http2-handler.js';
import { completeLimits, type Http2Limits, type Http2Options } from './http2-options.js';
import type { Http2Stream, StreamHandler } from './http2-stream.js';
import { Inbound } from './inbound.js';
import { Output } from './output.js';
import { Pings } from './pings.js';
import { RateGuard } from './rate-guard.js';
import { encodeSettings, PeerSettings } from './settings.js';
import type { Stream } from './stream.js';
import { StreamTable } from './stream-table.js';

/** The maximum amount of data in one write and one loop turn, so that other connections get their turn. */
const WRITE_BYTES = 256 * 1024;
const TURN_BYTES_MAX = 1024 * 1024;
/** The peer earns this many control-frame tokens per DATA frame sent to it, since it may reply with WINDOW_UPDATE. */
const TOKENS_PER_DATA_FRAME = 4;
/** After the last write, keep reading for this long, so that the peer gets the GOAWAY instead of a reset connection. */
const LINGER_MS = 1000;
/**
 * Stream ids are never used twice (section 5.1.1), and some clients stop for good after the last one. So a server sends
 * GOAWAY when 65,536 are left, which is more than a client opens until the frame arrives.
 */
const STREAM_ID_HIGH = STREAM_ID_MAX - 2 * 65_536;

export interface Http2Deps {
  readonly connection: ByteConnection;
  readonly runtime: Runtime;
  readonly handler: Http2Handler;
}

/** Sets itself as the handler of `deps.connection`. */
export class Http2Connection {
  readonly #connection: ByteConnection;
  readonly #runtime: Runtime;
  readonly #handler: Http2Handler;
  readonly #isServer: boolean;
  readonly #limits: Http2Limits;
  readonly #peer = new PeerSettings();
  readonly #encoder: HpackEncoder;
  readonly #decoder: HpackDecoder;
  readonly #output: Output;
  readonly #streams: StreamTable;
  readonly #inbound: Inbound;
  readonly #reader: FrameReader;
  readonly #pings: Pings;
  readonly #controlGuard: RateGuard;
  readonly #flush = (): void => this.#onEndOfTurn();
  /** Missing bytes of the client's preface. */
  #prefaceLeft: number;
  #isScheduled = false;
  #nextStreamId = 1;
  /** Client: whether the peer's limit of streams is reached. */
  #isFull = false;
  #lastStreamIdTaken = STREAM_ID_MAX;
  #settingsSentMs: number;
  #isSettingsAcked = false;
  #roundTripMs = 0;
  #lastReceivedMs: number;
  /** Whether either side has sent GOAWAY, so that no new streams are opened. */
  #isDraining = false;
  #isFirstGoAwaySent = false;
  /** Server: between its two GOAWAYs, when streams can still arrive. */
  #isLastGoAwayDue = false;
  /** Whether reading has ended and all streams are closed. Queued output is still sent. */
  #isEnded = false;
  #error: Error | undefined;
  #isOver = false;
  readonly #whenOver: (() => void)[] = [];

  readonly #startTimer: WheelTimer;
  readonly #frameTimer: WheelTimer;
  readonly #stallTimer: WheelTimer;
  readonly #endTimer: WheelTimer;
  /** Bytes in the socket's queue at the last check of the stall timer, and how often that number was the same. */
  #stalledBytes = 0;
  #stalledLooks = 0;

  constructor(deps: Http2Deps, options: Http2Options) {
    const { connection, runtime } = deps;
    const limits = completeLimits(options.limits);
    this.#connection = connection;
    this.#runtime = runtime;
    this.#handler = deps.handler;
    this.#isServer = options.role === 'server';
    this.#limits = limits;
    if (options.firstStreamId !== undefined) this.#nextStreamId = options.firstStreamId;
    this.#prefaceLeft = this.#isServer ? PREFACE.length : 0;
    this.#encoder = new HpackEncoder({
      tableBytesMax: Math.min(this.#peer.headerTableBytes, limits.encoderTableBytesMax),
    });
    this.#decoder = new HpackDecoder({
      tableBytesMax: limits.headerTableBytesMax,
      headerListBytesMax: limits.headerListBytesMax,
      stringBytesMax: Math.max(HPACK_STRING_BYTES_MAX, limits.headerListBytesMax),
    });
    this.#output = new Output(connection, runtime.buffers);
    this.#controlGuard = new RateGuard(runtime.clock, limits.controlBurstMax, limits.controlFramesPerSecond);
    this.#streams = new StreamTable(this.#tableOwner(), this.#output, limits, this.#peer);
    this.#pings = new Pings(
      runtime,
      this.#output,
      limits.pingTimeoutMs,
      this.#isServer ? {} : { silentMs: () => this.silentMs },
    );
    this.#inbound = this.#makeInbound(options.role);
    this.#reader = new FrameReader(this.#inbound);
    const owner = { onExpired: (timer: WheelTimer) => this.#onExpired(timer) };
    this.#startTimer = new WheelTimer(owner);
    this.#frameTimer = new WheelTimer(owner);
    this.#stallTimer = new WheelTimer(owner);
    this.#endTimer = new WheelTimer(owner);
    this.#settingsSentMs = runtime.clock.now();
    this.#lastReceivedMs = this.#settingsSentMs;
    this.#start(options.role);
  }

  /** Number of open streams, in both directions. */
  get openStreams(): number {
    return this.#streams.size;
  }

  /** Time since the last byte arrived. */
  get silentMs(): number {
    return this.#runtime.clock.now() - this.#lastReceivedMs;
  }

  /** As measured at the start; 0 before. */
  get roundTripMs(): number {
    return this.#roundTripMs;
  }

  /** Client: whether all stream ids are used. The connection then closes after its last stream. */
  get isUsedUp(): boolean {
    return this.#nextStreamId > STREAM_ID_MAX;
  }

  /**
   * Client: false while the peer's limit of streams is reached, after a GOAWAY from either side, and when all stream
   * ids are used.
   */
  canOpenStream(): boolean {
    return (
      !this.#isServer && !this.#isDraining && !this.#isEnded && this.#streams.size < this.#peer.concurrentStreamsMax
    );
  }

  /**
   * Client: opens a stream. Throws {@link StreamClosed} (`isUnprocessed`) if {@link Http2Connection.canOpenStream} is
   * false.
   */
  openStream(headers: HeaderList, end: boolean, handler: StreamHandler): Http2Stream {
    if (!this.canOpenStream()) {
      throw new StreamClosed(ErrorCode.refusedStream, 'the connection takes no more streams', { isUnprocessed: true });
    }
    const stream = this.#streams.open(this.#nextStreamId, handler);
    this.#nextStreamId += 2;
    if (this.isUsedUp) this.closeWhenIdle();
    this.#isFull = this.#streams.size >= this.#peer.concurrentStreamsMax;
    stream.isHead = headers[0] === ':method' && headers[1] === 'HEAD';
    stream.sendHeaders(headers, end);
    return stream;
  }

  /**
   * Sends a PING. Resolves with the round trip in milliseconds; rejects with {@link Http2Error} if the connection ends
   * or the time is over.
   */
  ping(): Promise<number> {
    if (this.#isEnded) return Promise.reject(new Http2Error(ErrorCode.noError, 'the connection has ended'));
    this.#schedule();
    return this.#pings.send();
  }

  /**
   * Closes gracefully. A server first sends a GOAWAY without a last stream, and one round trip later a second one with
   * it. In both roles the connection closes once its streams have ended, or after `drainTimeoutMs`. Can be called more
   * than once.
   */
  drain(): void {
    if (this.#isEnded || this.#endTimer.isRunning) return;
    this.#runtime.timers.start(this.#endTimer, this.#limits.drainTimeoutMs);
    this.#drainWithoutDeadline();
  }

  #drainWithoutDeadline(): void {
    if (this.#isFirstGoAwaySent) return;
    this.#isDraining = true;
    this.#isFirstGoAwaySent = true;
    this.#schedule();
    if (!this.#isServer) {
      this.#output.goAway(0, ErrorCode.noError, NOTHING);
      return;
    }
    this.#output.goAway(STREAM_ID_MAX, ErrorCode.noError, NOTHING);
    this.#isLastGoAwayDue = true;
    this.#pings.sendThen(() => this.#sendLastGoAway());
  }

  /** Writes what is ready without waiting for the end of the turn, which does the rest and tells the handlers. */
  flushEarly(): void {
    if (!this.#isScheduled || this.#isOver || this.#output.isBlocked) return;
    this.#streams.queue.pump(WRITE_BYTES);
    this.#output.flush();
  }

  /** Client: opens no more streams, and closes once the present ones have ended, however long they take. */
  closeWhenIdle(): void {
    this.#isDraining = true;
    this.#schedule();
  }

  /** Calls {@link Http2Connection.drain} and waits until the connection is closed. */
  close(): Promise<void> {
    this.drain();
    if (this.#isOver) return Promise.resolve();
    return new Promise((resolve) => this.#whenOver.push(resolve));
  }

  /** Sends GOAWAY with `code`, then closes the connection and all streams at once. */
  abort(code: ErrorCode, message: string): void {
    this.#fail(new Http2Error(code, message));
  }

  #tableOwner(): ConstructorParameters<typeof StreamTable>[0] {
    const getRoundTripMs = (): number => this.#roundTripMs;
    return {
      encoder: this.#encoder,
      get roundTripMs() {
        return getRoundTripMs();
      },
      nowMs: () => this.#runtime.clock.now(),
      schedule: () => this.#schedule(),
      onDataSent: () => this.#controlGuard.earn(TOKENS_PER_DATA_FRAME),
    };
  }

  #makeInbound(role: Http2Options['role']): Inbound {
    const limits = this.#limits;
    const getNext = (): number => this.#nextStreamId;
    const getLastTaken = (): number => this.#lastStreamIdTaken;
    const getReceivedMs = (): number => this.#lastReceivedMs;
    return new Inbound({
      role,
      limits,
      peer: this.#peer,
      decoder: this.#decoder,
      output: this.#output,
      streams: this.#streams,
      handler: this.#handler,
      controlGuard: this.#controlGuard,
      resetGuard: new RateGuard(this.#runtime.clock, limits.resetBurstMax, limits.resetsPerSecond),
      owner: {
        onPeerSettings: () => this.#onPeerSettings(),
        onSettingsAck: () => this.#onSettingsAck(),
        onPingAck: (bytes, at) => this.#pings.onAck(bytes, at),
        onPeerGoAway: (lastStreamId, code, debug) => this.#onPeerGoAway(lastStreamId, code, debug),
        get nextStreamId() {
          return getNext();
        },
        get receivedMs() {
          return getReceivedMs();
        },
        get lastStreamIdTaken() {
          return getLastTaken();
        },
      },
    });
  }

  // Start.

  #start(role: Http2Options['role']): void {
    this.#connection.handler = {
      onData: (bytes) => this.#onData(bytes),
      onDrain: () => {
        this.#output.onDrain();
        this.#schedule();
      },
      onEnd: () => this.#onPeerEnd(),
      onClose: (error) => this.#onClosed(error),
    };
    if (!this.#isServer) this.#output.raw(PREFACE);
    this.#output.settings(encodeSettings(role, this.#limits), false);
    const growth = this.#limits.connectionWindowBytes - WINDOW_BYTES_DEFAULT;
    if (growth > 0) this.#output.windowUpdate(0, growth);
    this.#runtime.timers.start(this.#startTimer, this.#limits.prefaceTimeoutMs);
    this.#schedule();
  }

  #onData(chunk: Uint8Array): void {
    if (this.#isEnded) return;
    this.#lastReceivedMs = this.#runtime.clock.now();
    const { begunFrames } = this.#inbound;
    try {
      let at = 0;
      for (; this.#prefaceLeft > 0 && at < chunk.length; at += 1, this.#prefaceLeft -= 1) {
        if (chunk[at] !== PREFACE[PREFACE.length - this.#prefaceLeft]) {
          throw new Http2Error(ErrorCode.protocolError, 'invalid HTTP/2 preface');
        }
      }
      this.#reader.push(chunk, at);
    } catch (error) {
      if (!(error instanceof Http2Error)) throw error;
      this.#fail(error);
    }
    if (this.#isEnded) return;
    if (this.#inbound.lastStreamId >= STREAM_ID_HIGH) this.#drainWithoutDeadline();
    this.#watchFrame(begunFrames);
    if (this.#output.pendingBytes > 0 || this.#streams.hasNews || this.#streams.queue.canSend) this.#schedule();
  }

  /** Limits the time from the first byte of a frame or header block to its last. */
  #watchFrame(begunBefore: number): void {
    const isInside = this.#reader.isInsideFrame || this.#inbound.isBlockOpen;
    // On a busy connection, every read can end inside another frame.
    const isSameFrame = this.#frameTimer.isRunning && this.#inbound.begunFrames === begunBefore;
    if (!isInside) this.#runtime.timers.cancel(this.#frameTimer);
    else if (!isSameFrame) this.#runtime.timers.start(this.#frameTimer, this.#limits.frameTimeoutMs);
  }

  #onPeerSettings(): void {
    this.#encoder.setTableBytesMax(Math.min(this.#peer.headerTableBytes, this.#limits.encoderTableBytesMax));
    if (!this.#isSettingsAcked) this.#runtime.timers.start(this.#startTimer, this.#limits.settingsTimeoutMs);
    this.#isFull = this.#streams.size >= this.#peer.concurrentStreamsMax;
    if (this.canOpenStream()) this.#handler.onStreamsAvailable?.();
  }

  #onSettingsAck(): void {
    if (this.#isSettingsAcked) return;
    this.#isSettingsAcked = true;
    this.#roundTripMs = this.#runtime.clock.now() - this.#settingsSentMs;
    this.#decoder.setTableBytesMax(this.#limits.headerTableBytesMax);
    this.#runtime.timers.cancel(this.#startTimer);
  }

  // Sending.

  #schedule(): void {
    if (this.#isScheduled || this.#isOver) return;
    this.#isScheduled = true;
    this.#runtime.clock.endOfTurn(this.#flush);
  }

  #onEndOfTurn(): void {
    const { queue } = this.#streams;
    let budget = TURN_BYTES_MAX;
    let isMore: boolean;
    do {
      if (!this.#output.isBlocked) queue.pump(Math.min(budget, WRITE_BYTES));
      this.#streams.notifyHandlers();
      budget -= this.#output.pendingBytes;
      this.#output.flush();
      isMore = this.#streams.hasNews || (!this.#output.isBlocked && (queue.canSend || this.#output.pendingBytes > 0));
    } while (isMore && budget > 0);
    this.#isScheduled = false;
    if (this.#isOver) return;
    if (isMore) this.#runtime.clock.setTimer(0, () => this.#schedule());
    this.#afterFlush();
    if (!this.#isFull || this.#streams.size >= this.#peer.concurrentStreamsMax) return;
    this.#isFull = false;
    if (this.canOpenStream()) this.#handler.onStreamsAvailable?.();
  }

  #afterFlush(): void {
    const isBlocked = this.#output.isBlocked;
    if (isBlocked && this.#output.pendingBytes > this.#limits.controlBytesMax && !this.#isEnded) {
      // A GOAWAY would only wait in the queue.
      const message = 'the peer does not read the responses';
      this.#fail(new Http2Error(ErrorCode.enhanceYourCalm, message, { limit: 'controlBytesMax' }));
      this.#connection.destroy();
      return;
    }
    if ((isBlocked || this.#streams.queue.queuedBytes > 0) && !this.#stallTimer.isRunning) {
      this.#runtime.timers.start(this.#stallTimer, this.#limits.stallTimeoutMs / 2);
    }
    if (this.#isDraining && this.#streams.size === 0 && !this.#isEnded && !this.#isLastGoAwayDue) this.#end();
    if (this.#isEnded && !isBlocked && this.#output.pendingBytes === 0) this.#connection.end();
  }

  // End.

  #sendLastGoAway(): void {
    if (this.#isEnded) return;
    this.#isLastGoAwayDue = false;
    this.#lastStreamIdTaken = this.#inbound.lastStreamId;
    this.#output.goAway(this.#lastStreamIdTaken, ErrorCode.noError, NOTHING);
    this.#schedule();
  }

  #onPeerGoAway(lastStreamId: number, code: ErrorCode, debug: string): void {
    this.#isDraining = true;
    if (!this.#isServer) {
      for (const stream of this.#streams.all()) {
        if (stream.id <= lastStreamId) continue;
        const error = new StreamClosed(code, 'the other side is closing the connection', {
          isByPeer: true,
          isUnprocessed: true,
        });
        this.#streams.close(stream, error, Closing.resetByUs);
      }
    }
    if (code !== ErrorCode.noError) {
      this.#error ??= new Http2Error(code, `GOAWAY: ${errorCodeName(code)} ${debug}`.trim(), { isByPeer: true });
    }
    this.#handler.onGoAway(lastStreamId, code, debug);
    this.#schedule();
  }

  /** Ends the connection after an error, and tells the peer. */
  #fail(error: Http2Error): void {
    if (this.#isEnded) return;
    this.#error ??= error;
    const debug = Uint8Array.from(error.message, (char) => char.charCodeAt(0) & 0x7f);
    this.#output.goAway(this.#inbound.lastStreamId, error.code, debug);
    this.#end();
  }

  /** Closes all streams and sends what is queued. The connection closes when the peer closes it, or a moment later. */
  #end(): void {
    this.#isEnded = true;
    this.#reader.stop();
    this.#closeStreams();
    for (const timer of [this.#startTimer, this.#frameTimer]) this.#runtime.timers.cancel(timer);
    this.#runtime.timers.start(this.#endTimer, LINGER_MS);
    this.#schedule();
  }

  #closeStreams(): void {
    const cause = this.#error;
    const code = cause instanceof Http2Error ? cause.code : ErrorCode.cancel;
    const message = cause?.message ?? 'the connection was closed';
    // Thousands of streams share two errors, because a stack is slow to make.
    const errors: StreamClosed[] = [];
    this.#streams.closeAll((stream: Stream) => {
      const isUnprocessed = stream.id > this.#lastStreamIdTaken;
      return (errors[Number(isUnprocessed)] ??= new StreamClosed(code, message, { isUnprocessed, cause }));
    });
  }

  /** The peer sends no more, so open streams can't continue. */
  #onPeerEnd(): void {
    if (this.#isEnded) {
      this.#connection.end();
      return;
    }
    if (this.#streams.size > 0)
      this.#error ??= new Http2Error(ErrorCode.cancel, 'the other side closed the connection', { isByPeer: true });
    this.#end();
  }

  #onClosed(error: Error | undefined): void {
    assert(!this.#isOver, 'a connection closes once');
    if (error !== undefined || this.#streams.size > 0) {
      this.#error ??= new Http2Error(ErrorCode.cancel, 'the connection was lost', { isByPeer: true, cause: error });
    }
    this.#isEnded = true;
    this.#reader.stop();
    this.#closeStreams();
    for (const timer of [this.#startTimer, this.#frameTimer, this.#stallTimer, this.#endTimer])
      this.#runtime.timers.cancel(timer);
    this.#streams.notifyHandlers();
    this.#output.clear();
    this.#isOver = true;
    this.#pings.close(this.#error ?? new Http2Error(ErrorCode.noError, 'the connection was closed'));
    this.#handler.onClose(this.#error);
    for (const resolve of this.#whenOver) resolve();
  }

  #onExpired(timer: WheelTimer): void {
    if (timer === this.#startTimer) {
      const code = this.#peer.isReceived ? ErrorCode.settingsTimeout : ErrorCode.protocolError;
      const limit = this.#peer.isReceived ? 'settingsTimeoutMs' : 'prefaceTimeoutMs';
      this.#fail(new Http2Error(code, 'the HTTP/2 connection was not established in time', { limit }));
    } else if (timer === this.#frameTimer) {
      const message = 'a frame or header block was not completed in time';
      this.#fail(new Http2Error(ErrorCode.enhanceYourCalm, message, { limit: 'frameTimeoutMs' }));
    } else if (timer === this.#stallTimer) this.#onStallLook();
    else if (this.#isEnded) this.#connection.destroy();
    else this.#fail(new Http2Error(ErrorCode.noError, 'some streams did not end in time', { limit: 'drainTimeoutMs' }));
  }

  #onStallLook(): void {
    const { isBlocked } = this.#output;
    const queuedBytes = this.#connection.queuedBytes;
    this.#stalledLooks = isBlocked && queuedBytes === this.#stalledBytes ? this.#stalledLooks + 1 : 0;
    this.#stalledBytes = queuedBytes;
    if (this.#stalledLooks >= 2) {
      const message = 'the peer has not read anything for too long';
      this.#error ??= new Http2Error(ErrorCode.cancel, message, { limit: 'stallTimeoutMs' });
      this.#connection.destroy();
      return;
    }
    // A client's calls have their own deadlines, and a server may take its time.
    if (!isBlocked && this.#isServer) this.#streams.resetStalled();
    if (isBlocked || this.#streams.queue.queuedBytes > 0) {
      this.#runtime.timers.start(this.#stallTimer, this.#limits.stallTimeoutMs / 2);
    }
  }
}

const NOTHING = new Uint8Array(0);
