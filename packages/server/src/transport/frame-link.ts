/**
 * One connection as frames, with keep-alives in both directions: a side that has sent nothing for a tick sends one, and
 * a side that has received nothing for some ticks closes the connection. That also detects half-open connections.
 *
 * Silence is counted in ticks of the transport's interval timer, not read from a clock: a blocked event loop misses
 * ticks, so a node never takes its own pause for the peer's silence.
 */
import type { Connection, NetworkError } from '../env/network.js';
import { FlowControl, type Line } from './flow-control.js';
import { encodeFrame, FrameDecoder, FrameType, HANDSHAKE_FRAME_BYTES_MAX } from './frame.js';
import type { TransportOptions } from './transport-options.js';
import { DamagedFrameError, ProtocolError, UnknownKindError } from './wire.js';

/**
 * The present user of the link: first it waits for the first frame, then the handshake, then a peer connection, a
 * snapshot stream or a call.
 */
export interface FrameLinkHandler {
  /** `body` is a view, valid during the call. May throw a ProtocolError, which closes the link. */
  onFrame(type: number, body: Uint8Array): void;
  onDrain(): void;
  /** Called exactly once. `reason` is a sentence for people. */
  onClosed(reason: string): void;
}

/** Timeouts of every link. */
export type LinkTimes = Pick<TransportOptions, 'keepAliveMs' | 'handshakeMsMax' | 'idleTimeoutMs'>;

/** Limits of a link, in ticks. */
export interface FrameLinkOptions {
  /** A link without {@link FrameLink.open} after this many ticks is closed. */
  readonly handshakeTicksMax: number;
  /** An open link without input for this many ticks is closed. */
  readonly idleTicksMax: number;
}

/** The limits in ticks of the interval timer. */
export function frameLinkLimits({ keepAliveMs, handshakeMsMax, idleTimeoutMs }: LinkTimes): FrameLinkOptions {
  return {
    handshakeTicksMax: Math.ceil(handshakeMsMax / keepAliveMs),
    idleTicksMax: Math.ceil(idleTimeoutMs / keepAliveMs),
  };
}

/** Traffic of a link, or of all links of a peer. */
export interface ByteCounters {
  sentBytes: number;
  receivedBytes: number;
  sentFrames: number;
  receivedFrames: number;
}

export function noBytes(): ByteCounters {
  return { sentBytes: 0, receivedBytes: 0, sentFrames: 0, receivedFrames: 0 };
}

/** Why this side closes the link, and what to do. */
function reasonOf(error: ProtocolError, isIntroduced: boolean): string {
  const { message } = error;
  if (error instanceof DamagedFrameError) return `a message arrived damaged (${message}); the nodes will reconnect`;
  if (!isIntroduced)
    return `the other side is not a kvorum node; check whether a client or a probe uses the peer port by mistake (${message})`;
  if (error instanceof UnknownKindError)
    return `the other node sent a message that this version of kvorum does not know (${message}): upgrade this node`;
  return `bug in kvorum, please report it: the other node sent an invalid message (${message})`;
}

/** Used until the link has a real handler; input before that is a bug. */
const NOBODY: FrameLinkHandler = {
  onFrame() {
    throw new ProtocolError('unexpected data');
  },
  onDrain() {},
  onClosed() {},
};

/** The reason if the other end uses TLS and this one does not. */
export const TLS_AT_ONE_END = 'the other node uses TLS, and this node does not: set peerTlsCert on all nodes or none';

/** A TLS handshake or alert; read as a frame length, it is far above any limit. */
function speaksTls(chunk: Uint8Array): boolean {
  return (chunk[0] === 0x16 || chunk[0] === 0x15) && chunk[1] === 3;
}

/** The other side sends something at least every second tick. */
const SILENT_TICKS = 4;

const KEEP_ALIVE = encodeFrame(FrameType.keepAlive, new Uint8Array(0));

/** Owns its connection. After `end` or `destroy`, no frame is delivered any more. */
export class FrameLink {
  /** Undefined during the handshake, for calls, and toward a node of 0.7.0. */
  flow?: FlowControl;
  readonly #connection: Connection;
  readonly #options: FrameLinkOptions;
  readonly #decoder = new FrameDecoder(HANDSHAKE_FRAME_BYTES_MAX);
  readonly #onGone: (link: FrameLink) => void;
  #handler = NOBODY;
  #counters = noBytes();
  #isOpen = false;
  #hasReceivedFrame = false;
  #isClosed = false;
  #isPaused = false;
  /** Closed from this side, for this reason. */
  #closing: string | undefined;
  #ticks = 0;
  #hasSent = false;

  /** Set a handler in the same turn. `onGone` is called after the handler's `onClosed`. */
  constructor(connection: Connection, options: FrameLinkOptions, onGone: (link: FrameLink) => void) {
    this.#connection = connection;
    this.#options = options;
    this.#onGone = onGone;
    connection.setHandler({
      onData: (chunk) => this.#onData(chunk),
      onDrain: () => {
        if (!this.flow?.heldBytes) this.#handler.onDrain();
      },
      onClose: (error) => this.#onClose(error),
    });
  }

  get remote(): string {
    return `${this.#connection.remote.host}:${this.#connection.remote.port}`;
  }

  get queuedBytes(): number {
    return this.#connection.queuedBytes + (this.flow?.heldBytes ?? 0);
  }

  get isClosing(): boolean {
    return this.#closing !== undefined || this.#isClosed;
  }

  /** An open link has had no input for longer than between two keep-alives. */
  get isSilent(): boolean {
    return this.#ticks >= SILENT_TICKS;
  }

  /** Opened: the handshake is done, or a call has started. */
  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** `handler` gets the next frames, up to `frameBytesMax`; the time limit for `open` continues. */
  setHandler(handler: FrameLinkHandler, frameBytesMax = HANDSHAKE_FRAME_BYTES_MAX): void {
    this.#handler = handler;
    this.#decoder.frameBytesMax = frameBytesMax;
  }

  /** The handshake is done: `handler` gets the next frames, up to `frameBytesMax`, counted in `counters`. */
  open(handler: FrameLinkHandler, frameBytesMax: number, counters: ByteCounters): void {
    counters.sentBytes += this.#counters.sentBytes;
    counters.receivedBytes += this.#counters.receivedBytes;
    counters.sentFrames += this.#counters.sentFrames;
    counters.receivedFrames += this.#counters.receivedFrames;
    this.#counters = counters;
    this.setHandler(handler, frameBytesMax);
    this.#isOpen = true;
    this.#ticks = 0;
  }

  /** Sends one complete frame; do not change the bytes until they are sent. False: wait for `onDrain`. */
  write(frame: Uint8Array): boolean {
    return this.flow?.write(frame) ?? this.#send(frame);
  }

  /** Like `write`, but on a full line the frame waits for the window, and `write` overtakes it. */
  writeInTurn(frame: Uint8Array, lane = 0): boolean {
    return this.flow?.writeInTurn(frame, lane) ?? this.#send(frame);
  }

  controlFlow(line: Line): void {
    this.flow = new FlowControl(line, (frame) => this.#send(frame));
  }

  #send(frame: Uint8Array): boolean {
    if (this.isClosing) return false;
    this.#hasSent = true;
    this.#counters.sentBytes += frame.length;
    this.#counters.sentFrames += 1;
    return this.#connection.write(frame);
  }

  /** Pauses or resumes input. Silence does not count during a pause. */
  setPaused(isPaused: boolean): void {
    if (isPaused === this.#isPaused || this.isClosing) return;
    this.#isPaused = isPaused;
    this.#ticks = 0;
    if (isPaused) this.#connection.pause();
    else this.#connection.resume();
  }

  /** Call it at a steady interval. */
  tick(): void {
    if (!this.#isPaused) this.#ticks += 1;
    if (this.isClosing) {
      // The other side has not closed its end.
      if (this.#ticks >= this.#options.idleTicksMax) this.#connection.destroy();
      return;
    }
    if (!this.#isOpen) {
      if (this.#ticks >= this.#options.handshakeTicksMax) this.destroy('handshake timeout');
      return;
    }
    if (this.#ticks >= this.#options.idleTicksMax) {
      this.destroy('no data from the peer for too long');
      return;
    }
    this.flow?.tick();
    if (!this.#hasSent && this.#connection.queuedBytes === 0) this.write(KEEP_ALIVE);
    this.#hasSent = false;
  }

  /**
   * Sends what was written, then closes. Input is read and dropped until then, because unread input would cause a
   * reset, which can destroy sent data.
   */
  end(reason: string): void {
    if (this.isClosing) return;
    this.setPaused(false);
    this.flow?.release(Number.POSITIVE_INFINITY);
    this.#closing = reason;
    this.#ticks = 0;
    this.#connection.end();
  }

  /** Closes at once. */
  destroy(reason: string): void {
    if (this.#isClosed) return;
    this.#closing ??= reason;
    this.#connection.destroy();
  }

  #onData(chunk: Uint8Array): void {
    if (this.isClosing) return;
    if (this.#isOpen) this.#ticks = 0;
    this.#counters.receivedBytes += chunk.length;
    try {
      this.#decoder.push(chunk, (type, body) => {
        this.#counters.receivedFrames += 1;
        this.#hasReceivedFrame = true;
        if (this.flow === undefined) return this.#deliver(type, body);
        const lanes = this.flow.laneCount;
        this.flow.receive(type, body, this.#decoder.frameBytesMax, this.#deliver);
        if (this.flow.laneCount < lanes) this.#handler.onDrain();
        return !this.isClosing;
      });
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      const isTls = !this.#hasReceivedFrame && speaksTls(chunk);
      // A call opens its link at once, so that alone does not mean that the other side is a node.
      this.destroy(isTls ? TLS_AT_ONE_END : reasonOf(error, this.#isOpen && this.#hasReceivedFrame));
    }
  }

  readonly #deliver = (type: number, body: Uint8Array): boolean => {
    // Keep-alives before the end of the handshake are an error, too.
    if (type !== FrameType.keepAlive || !this.#isOpen) this.#handler.onFrame(type, body);
    return !this.isClosing;
  };

  #onClose(error: NetworkError | undefined): void {
    if (this.#isClosed) return;
    const fallback = error === undefined ? 'the other end closed the connection' : error.message;
    const reason = this.#closing ?? fallback;
    this.#isClosed = true;
    this.#handler.onClosed(reason);
    this.#onGone(this);
  }
}
