/** What the leader knows about a replica's log: which entries match, which to send next, and whether to send at all. */
import type { LogIndex } from '../types.js';
import type { Inflights } from './inflights.js';

/**
 * probe: at most one MsgApp per heartbeat, to find the last matching entry. replicate: entries are sent without waiting
 * for answers, as far as the window allows. snapshot: nothing is sent until the follower has installed a snapshot.
 */
export type ProgressState = 'probe' | 'replicate' | 'snapshot';

/**
 * After this much data, further probes are empty. Each answer to a heartbeat repeats the probe, and on a slow line many
 * arrive before the probe does. With its entries in each copy, the line would carry little else for minutes.
 */
export const PROBE_BYTES_MAX = 16 * 1024;

/** Invariant: match < next. */
export class Progress {
  match: LogIndex;
  next: LogIndex;
  state: ProgressState = 'probe';
  /** The highest commit index that was sent. The message may have been lost. */
  sentCommit: LogIndex = 0;
  /** Set when a commit notice was deferred. Any MsgApp clears it. */
  isCommitDeferred = false;
  /** A request on the replica waits until this index is committed, so commit notices up to it are not deferred. */
  awaitedIndex: LogIndex = 0;
  /** Index of the snapshot that was sent, 0 for none. */
  pendingSnapshot: LogIndex = 0;
  /** Whether the replica has sent anything since the last quorum check. */
  isRecentlyActive = false;
  /** Set when the window is full or a probe was sent. An acknowledgement or heartbeat response clears it. */
  isFlowPaused = false;
  /** Set when the storage returned `notYet`; `storageReady` clears it. */
  isAwaitingStorage = false;
  /** The data of all probes since entries were last replicated. */
  probedBytes = 0;
  isLearner: boolean;
  readonly inflights: Inflights;

  constructor(match: LogIndex, next: LogIndex, inflights: Inflights, isLearner: boolean) {
    this.match = match;
    this.next = next;
    this.inflights = inflights;
    this.isLearner = isLearner;
  }

  /** A copy that shares the window. */
  clone(): Progress {
    const copy = new Progress(this.match, this.next, this.inflights, this.isLearner);
    copy.state = this.state;
    copy.sentCommit = this.sentCommit;
    copy.isCommitDeferred = this.isCommitDeferred;
    copy.awaitedIndex = this.awaitedIndex;
    copy.pendingSnapshot = this.pendingSnapshot;
    copy.isRecentlyActive = this.isRecentlyActive;
    copy.isFlowPaused = this.isFlowPaused;
    copy.isAwaitingStorage = this.isAwaitingStorage;
    copy.probedBytes = this.probedBytes;
    return copy;
  }

  /** Whether no MsgApp may be sent now. */
  get isPaused(): boolean {
    return this.state === 'snapshot' || this.isFlowPaused || this.isAwaitingStorage;
  }

  /** Whether a MsgApp must be empty. Its answer then shows whether the earlier ones were lost. */
  get isWindowFull(): boolean {
    return this.state === 'probe' ? this.probedBytes >= PROBE_BYTES_MAX : this.inflights.isFull;
  }

  /** Whether the replica can use the commit index `commit`: it can only commit entries that it has been sent. */
  canBumpCommit(commit: LogIndex): boolean {
    return commit > this.sentCommit && this.sentCommit < this.next - 1;
  }

  becomeProbe(): void {
    // After a snapshot the replica has at least its entries, even if the acknowledgement was lost.
    const next = this.state === 'snapshot' ? Math.max(this.match, this.pendingSnapshot) + 1 : this.match + 1;
    this.#become('probe');
    this.next = next;
    this.sentCommit = Math.min(this.sentCommit, next - 1);
  }

  /** Nothing is known to match any more: probes at `next`. */
  forget(next: LogIndex): void {
    this.#become('probe');
    this.match = 0;
    this.next = next;
    this.sentCommit = 0;
  }

  becomeReplicate(): void {
    this.#become('replicate');
    this.probedBytes = 0;
    this.next = this.match + 1;
  }

  becomeSnapshot(index: LogIndex): void {
    this.#become('snapshot');
    this.pendingSnapshot = index;
    this.next = index + 1;
    this.sentCommit = index;
  }

  /** Records that a MsgApp with `count` entries and `bytes` of data was sent. */
  noteSent(count: number, bytes: number): void {
    if (this.state === 'probe') {
      this.probedBytes += bytes;
      if (count > 0 || this.isWindowFull) this.isFlowPaused = true;
      return;
    }
    if (count > 0) {
      this.next += count;
      this.inflights.add(this.next - 1, bytes);
    }
    // If the window is full, this message is a probe, which shows whether the window was lost.
    this.isFlowPaused = this.inflights.isFull;
  }

  /** The replica has everything up to `index`. False if that was already known. */
  maybeUpdate(index: LogIndex): boolean {
    if (index <= this.match) return false;
    this.match = index;
    this.next = Math.max(this.next, index + 1);
    this.isFlowPaused = false;
    return true;
  }

  /** The replica rejected the MsgApp at `rejected`, and may match up to `hint`. False for an old rejection. */
  maybeDecreaseTo(rejected: LogIndex, hint: LogIndex): boolean {
    // Also while probing: otherwise a replica that has lost acknowledged entries would get the same message again at
    // network speed. This way it gets it with each heartbeat.
    if (rejected <= this.match) return false;
    if (this.state === 'replicate') {
      this.next = this.match + 1;
      this.sentCommit = Math.min(this.sentCommit, this.next - 1);
      return true;
    }
    // Only one probe is sent at a time, so only the answer to the last one counts.
    if (this.next - 1 !== rejected) return false;
    this.next = Math.max(Math.min(rejected, hint + 1), this.match + 1);
    this.sentCommit = Math.min(this.sentCommit, this.next - 1);
    this.isFlowPaused = false;
    return true;
  }

  #become(state: ProgressState): void {
    this.isFlowPaused = false;
    this.pendingSnapshot = 0;
    this.state = state;
    this.inflights.reset();
  }
}
