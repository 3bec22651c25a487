/** The messages that replicas exchange beside those of Raft. Each may be dropped, so its sender must not rely on it. */
import { COMPARISON_BYTES, type ComparisonMessage, writeComparison } from './comparison-codec.js';
import { type FreshnessMessage, freshnessBytes, writeFreshness } from './freshness-codec.js';
import { LOG_END_BYTES, type LogEndMessage, writeLogEnd } from './log-end-codec.js';
import { type TimeMessage, timeBytes, writeTime } from './time-codec.js';

/** By the names of `RecordKind`. */
export interface SideMessages {
  /** State hashes, or a verdict on them. */
  readonly comparison: ComparisonMessage;
  /** The age of a replica's state. */
  readonly freshness: FreshnessMessage;
  /** The shard's time. */
  readonly time: TimeMessage;
  /** The end of a replica's log. */
  readonly logEnd: LogEndMessage;
}

export type SideKind = keyof SideMessages;

interface Encoder<Message> {
  readonly bytes: (message: Message) => number;
  readonly write: (frame: Uint8Array, at: number, shard: number, message: Message) => void;
}

export const sideEncoders: { readonly [Kind in SideKind]: Encoder<SideMessages[Kind]> } = {
  comparison: { bytes: () => COMPARISON_BYTES, write: writeComparison },
  freshness: { bytes: freshnessBytes, write: writeFreshness },
  time: { bytes: timeBytes, write: writeTime },
  logEnd: { bytes: () => LOG_END_BYTES, write: writeLogEnd },
};
