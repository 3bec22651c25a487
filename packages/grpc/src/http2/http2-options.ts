/** Options and limits of a connection, with defaults for clients and servers. */

const KIB = 1024;
const MIB = 1024 * KIB;

/** Limits on the resources that a peer can use. They must be within {@link limitRanges}. */
export interface Http2Limits {
  /** The announced SETTINGS_MAX_CONCURRENT_STREAMS. Further streams are refused with REFUSED_STREAM. */
  readonly concurrentStreamsMax: number;
  /** The announced SETTINGS_MAX_FRAME_SIZE. A larger frame ends the connection with FRAME_SIZE_ERROR. */
  readonly frameBytesMax: number;
  /** The announced SETTINGS_MAX_HEADER_LIST_SIZE. A stream with more is reset with ENHANCE_YOUR_CALM. */
  readonly headerListBytesMax: number;
  /**
   * The maximum number of bytes in an encoded header block in all its frames. More ends the connection with
   * ENHANCE_YOUR_CALM.
   */
  readonly headerBlockBytesMax: number;
  /** The maximum number of frames in a header block. More end the connection with ENHANCE_YOUR_CALM. */
  readonly continuationFramesMax: number;
  /** The announced SETTINGS_HEADER_TABLE_SIZE. */
  readonly headerTableBytesMax: number;
  /** The maximum amount of memory for the compression of sent headers, even if the peer allows more. */
  readonly encoderTableBytesMax: number;
  /** The announced SETTINGS_INITIAL_WINDOW_SIZE. */
  readonly streamWindowBytes: number;
  /** The maximum size to which a stream's window can grow. */
  readonly streamWindowBytesMax: number;
  /** The connection's initial window. */
  readonly connectionWindowBytes: number;
  /** The maximum size to which the connection's window can grow. A peer can make this side buffer that much data. */
  readonly connectionWindowBytesMax: number;
  /** If a stream has more queued bytes than this, `sendData` returns false. */
  readonly streamSendBytesHigh: number;
  /** If all streams together have more queued bytes than this, `sendData` returns false. */
  readonly connectionSendBytesHigh: number;
  /**
   * A stream is reset if its data would exceed this limit for the queued bytes of all streams. One stream at a time
   * does not count: the first that has more than half of it.
   */
  readonly connectionSendBytesMax: number;
  /**
   * The maximum number of bytes in control frames and headers that wait because the peer does not read. More end the
   * connection with ENHANCE_YOUR_CALM.
   */
  readonly controlBytesMax: number;
  /**
   * How many resets a peer can cause at once: its RST_STREAM frames for streams that it has only just opened, and
   * those of this side for its errors. See `resetsPerSecond`.
   */
  readonly resetBurstMax: number;
  /** How many resets a peer can cause per second in the long run. More end the connection with ENHANCE_YOUR_CALM. */
  readonly resetsPerSecond: number;
  /** How many PING, SETTINGS, PRIORITY, unknown, empty and unnecessary WINDOW_UPDATE frames can come at once. */
  readonly controlBurstMax: number;
  /** How many of these can come per second in the long run. More end the connection with ENHANCE_YOUR_CALM. */
  readonly controlFramesPerSecond: number;
  /** Time limit from the connection's start to the peer's preface and first SETTINGS. */
  readonly prefaceTimeoutMs: number;
  /** Time limit for the peer to acknowledge the SETTINGS. Then the connection ends with SETTINGS_TIMEOUT. */
  readonly settingsTimeoutMs: number;
  /** Time limit from a HEADERS frame to the end of its block, and from the start of any frame to its end. */
  readonly frameTimeoutMs: number;
  /**
   * Time limit without progress: if the connection takes no queued bytes it is destroyed; if, on a server, a stream
   * with queued data gets no window it is reset with CANCEL.
   */
  readonly stallTimeoutMs: number;
  /** Time limit for streams to end after `drain`. Then the rest is closed. */
  readonly drainTimeoutMs: number;
  /** Time limit for the answer to a PING. A client counts it from the last byte that has arrived. */
  readonly pingTimeoutMs: number;
}

/** Defaults of {@link Http2Limits}. */
export const defaultLimits: Http2Limits = {
  concurrentStreamsMax: 256,
  frameBytesMax: 16_384,
  headerListBytesMax: 16_384,
  headerBlockBytesMax: 32_768,
  continuationFramesMax: 16,
  headerTableBytesMax: 4096,
  encoderTableBytesMax: 4096,
  streamWindowBytes: 262_144,
  streamWindowBytesMax: 4 * MIB,
  connectionWindowBytes: 1 * MIB,
  connectionWindowBytesMax: 16 * MIB,
  streamSendBytesHigh: 64096,
  connectionSendBytesHigh: 1 * MIB,
  connectionSendBytesMax: 128 * MIB,
  controlBytesMax: 1 * MIB,
  resetBurstMax: 1000,
  resetsPerSecond: 100,
  controlBurstMax: 1000,
  controlFramesPerSecond: 100,
  prefaceTimeoutMs: 10_000,
  settingsTimeoutMs: 10_000,
  frameTimeoutMs: 10_000,
  stallTimeoutMs: 60_000,
  drainTimeoutMs: 30_000,
  pingTimeoutMs: 20_000,
};

/** How a connection behaves. */
export interface Http2Options {
  readonly role: 'client' | 'server';
  readonly limits?: Partial<Http2Limits>;
  /** Client: an odd number, by default 1. Tests begin near the last id. */
  readonly firstStreamId?: number | undefined;
}

/** Smallest and largest value of each limit. */
export const limitRanges: Readonly<Record<keyof Http2Limits, readonly [number, number]>> = {
  concurrentStreamsMax: [1, 1_000_000],
  frameBytesMax: [16 * KIB, 16 * MIB - 1],
  headerListBytesMax: [1 * KIB, 16 * MIB],
  headerBlockBytesMax: [1 * KIB, 16 * MIB],
  continuationFramesMax: [0, 10_000],
  headerTableBytesMax: [0, 1 * MIB],
  encoderTableBytesMax: [0, 1 * MIB],
  streamWindowBytes: [65_535, 2 ** 31 - 1],
  streamWindowBytesMax: [65_535, 2 ** 31 - 1],
  connectionWindowBytes: [65_535, 2 ** 31 - 1],
  connectionWindowBytesMax: [65_535, 2 ** 31 - 1],
  streamSendBytesHigh: [1, 2 ** 31 - 1],
  connectionSendBytesHigh: [1, 2 ** 31 - 1],
  connectionSendBytesMax: [1, 2 ** 40],
  controlBytesMax: [16 * KIB, 2 ** 31 - 1],
  resetBurstMax: [1, 1_000_000],
  resetsPerSecond: [1, 1_000_000],
  controlBurstMax: [10, 1_000_000],
  controlFramesPerSecond: [1, 1_000_000],
  prefaceTimeoutMs: [10, 600_000],
  settingsTimeoutMs: [10, 600_000],
  frameTimeoutMs: [10, 600_000],
  stallTimeoutMs: [10, 3_600_000],
  drainTimeoutMs: [0, 3_600_000],
  pingTimeoutMs: [10, 600_000],
};

/** All limits, with defaults filled in. Throws a RangeError with option, value and range. */
export function completeLimits(limits: Partial<Http2Limits> = {}): Http2Limits {
  const complete: Http2Limits = { ...defaultLimits, ...limits };
  const values: Readonly<Record<string, number>> = { ...complete };
  for (const [name, [min, max]] of Object.entries(limitRanges)) {
    const value = values[name] ?? Number.NaN;
    if (!(value >= min && value <= max)) throw new RangeError(`${name} must be from ${min} to ${max}, not ${value}`);
  }
  return complete;
}
