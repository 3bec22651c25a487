/** The state of a replica. The protocol's functions, which read and change these fields, are in the other files. */
import { AssertionError, assert } from '../base/assert.js';
import type { CompleteRaftConfig } from './config.js';
import { RaftLog } from './log/raft-log.js';
import type { LogSink } from './log-sink.js';
import { isStorageMessage, type Message } from './message.js';
import { ReadIndexQueue } from './read-index-queue.js';
import { SEND_RULES } from './send-rules.js';
import { Tracker } from './tracker/tracker.js';
import type { HardState, LogIndex, NodeId, ReadState, Role, Term } from './types.js';
import { NO_NODE } from './types.js';

const NONCE_BOUND = 2 ** 52;

/** Only functions in this folder change it, during a call of its RawNode. */
export class RaftState {
  readonly id: NodeId;
  readonly config: CompleteRaftConfig;
  readonly log: LogSink;
  readonly raftLog: RaftLog;
  readonly tracker: Tracker;

  term: Term = 0;
  vote: NodeId = NO_NODE;
  role: Role = 'follower';
  leaderId: NodeId = NO_NODE;
  /** Whether this node is a learner in the current configuration. */
  isLearner = false;

  /** Ticks since the last message from the leader; on a leader, since the last quorum check. */
  electionElapsed = 0;
  heartbeatElapsed = 0;
  /**
   * Ticks since the last message from any leader, in any term. It starts at 0, since a restarted replica doesn't know
   * when it last heard from one.
   */
  ticksSinceLeader = 0;
  /** In [electionTicks, 2 × electionTicks - 1]; random, changes with each change of role. */
  randomizedElectionTicks = 0;

  /** The node to which leadership is being transferred. Meanwhile proposals are refused (thesis 3.10). */
  leadTransferee: NodeId = NO_NODE;
  /** No configuration change is proposed until this index is applied: only one at a time (thesis 4.1). */
  pendingConfIndex: LogIndex = 0;
  /** Index of this leader's first entry. Once that is committed, the leader knows what is committed (paper 8). */
  leaderStartIndex: LogIndex = 0;
  /** Bytes of data proposed in this term and not applied yet. An estimate: a new leader starts with 0. */
  uncommittedBytes = 0;

  /** On a leader, the reads that wait for confirmation. */
  readIndexQueue = new ReadIndexQueue();
  /** Distinguishes this core's requests from those before a restart, whose answers may arrive late. */
  readonly nonce: number;
  readStates: ReadState[] = [];

  /** Messages to send at once. */
  messages: Message[] = [];
  /** Messages to send once all earlier changes are synced. Some are for this node itself. */
  messagesAfterAppend: Message[] = [];

  constructor(config: CompleteRaftConfig) {
    this.id = config.id;
    this.config = config;
    this.log = config.log;
    this.raftLog = new RaftLog(config.storage, config.log, config.applyingBytesMax);
    this.tracker = new Tracker(config.inflightMessagesMax, config.inflightBytesMax);
    this.nonce = 1 + Math.floor(config.random() * NONCE_BOUND);
  }

  get hardState(): HardState {
    return { term: this.term, vote: this.vote, commit: this.raftLog.committed };
  }

  /**
   * Restores term, vote and commit index. The commit index may be before the start of the log, since compaction doesn't
   * wait for it to be stored, but never after its end.
   */
  loadHardState(state: HardState): void {
    const { lastIndex } = this.raftLog;
    if (state.commit > lastIndex) {
      throw new AssertionError(`stored commit ${state.commit} is beyond the end of the log, ${lastIndex}`);
    }
    this.raftLog.commitTo(state.commit);
    this.term = state.term;
    this.vote = state.vote;
  }

  /** Whether this node can become leader: it is a voter and isn't installing a snapshot. */
  get isPromotable(): boolean {
    const progress = this.tracker.get(this.id);
    return progress !== undefined && !progress.isLearner && this.raftLog.unstable.snapshot === null;
  }

  /** Whether this node is the leader and has committed an entry of its own term. */
  get hasCommittedInTerm(): boolean {
    return this.role === 'leader' && this.raftLog.committed >= this.leaderStartIndex;
  }

  /**
   * Whether this replica's promise to a leader is still valid (`votePromiseMs`): until then it votes for nobody else,
   * not even for itself.
   */
  get hasPromisedVote(): boolean {
    return this.config.votePromiseMs > 0 && this.ticksSinceLeader < this.config.electionTicks;
  }

  drawElectionTimeout(): void {
    const ticks = this.config.electionTicks;
    this.randomizedElectionTicks = ticks + Math.floor(this.config.random() * ticks);
  }

  /** Queues a message, with the term and for the moment that {@link SEND_RULES} give it. */
  send(message: Message): void {
    assert(!isStorageMessage(message.type), 'storage work is sent to another node');
    const { leaves, term } = SEND_RULES[message.type];
    if (message.from === NO_NODE) message.from = this.id;
    if (term === 'current') message.term = this.term;
    assert(term !== 'given' || message.term !== 0, 'a message without its term');
    if (leaves === 'afterSync' || (leaves === 'withSyncedLog' && this.#mustSyncLog)) {
      this.messagesAfterAppend.push(message);
      return;
    }
    assert(message.to !== this.id, 'a message to oneself does not depend on the log');
    this.messages.push(message);
  }

  get #mustSyncLog(): boolean {
    // An unsynced snapshot needs no check: with one, the node does not campaign.
    return this.raftLog.unstable.length > 0 && !this.config.unsafeEarlyVoteRequests;
  }
}
