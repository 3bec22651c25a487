/** Options of a Raft core, with defaults and checks. */
import type { LogSink } from './log-sink.js';
import { SILENT_SINK } from './log-sink.js';
import type { LogStorage } from './log-storage.js';
import { isCounter, type LogIndex, type NodeId } from './types.js';

/** How linearizable reads are confirmed: with a round of heartbeats, or with what etcd calls the leader's lease. */
export type ReadOnlyOption = 'safe' | 'leaseBased';

/** Options of a core. Sizes are in bytes; Infinity means no limit. */
export interface RaftConfig {
  /** This replica's id, ≥ 1. */
  readonly id: NodeId;
  /**
   * Ticks without a leader before an election starts. The actual timeout is random, in [electionTicks, 2 ×
   * electionTicks - 1].
   */
  readonly electionTicks: number;
  /** Ticks between the leader's heartbeats; less than electionTicks. */
  readonly heartbeatTicks: number;
  readonly storage: LogStorage;
  /** Returns random numbers in [0, 1), for election timeouts and nonces. */
  readonly random: () => number;
  /**
   * Entries up to this index were applied before the start and are not returned again. At most the storage's last
   * index. Can be higher than the stored commit index, which it then raises. Default: the storage's first index - 1.
   */
  readonly applied?: LogIndex;
  /** Whether storage work is sent as messages to storage threads, see RawNode. Default false. */
  readonly asyncStorageWrites?: boolean;
  /** Ask for votes before starting a new term (thesis 9.6). Default true. */
  readonly preVote?: boolean;
  /** A leader that doesn't hear from a quorum for an election timeout steps down. Default true. */
  readonly checkQuorum?: boolean;
  /**
   * Default 'safe'. 'leaseBased' relies on `checkQuorum` and can return stale data even with perfect clocks: a leader
   * that is cut off right after a quorum check continues for up to two election timeouts, while others may elect a new
   * leader after one. So it is not a lease in the sense of thesis 6.4.1. For real leases, use `votePromiseMs` and a
   * clock in the host.
   */
  readonly readOnly?: ReadOnlyOption;
  /**
   * With each answer to a heartbeat, this replica promises its leader not to vote for anyone else for this many
   * milliseconds, in any term (thesis 6.4.1). It keeps the promise for `electionTicks` ticks, also after a restart, so
   * these must never take less time. An election that the leader asks for is exempt. Default 0: no promise.
   */
  readonly votePromiseMs?: number;
  /** Most bytes of entries in one MsgApp; a single larger entry is still sent. Default 1 MiB. */
  readonly messageBytesMax?: number;
  /** Most bytes of committed entries that are being applied. Default 4 MiB. */
  readonly applyingBytesMax?: number;
  /** Most bytes of proposed data that is not applied yet. Above this, proposals are refused. Default 64 MiB. */
  readonly uncommittedBytesMax?: number;
  /** Most unacknowledged MsgApp to one follower. Default 64. */
  readonly inflightMessagesMax?: number;
  /** Most unacknowledged bytes of data to one follower. Default 8 MiB. */
  readonly inflightBytesMax?: number;
  /** Most linearizable reads that wait for confirmation. Above this, reads are refused. Default 65,536. */
  readonly pendingReadsMax?: number;
  /** Followers drop MsgProp instead of forwarding it to the leader. Default false. */
  readonly disableProposalForwarding?: boolean;
  /**
   * Configuration changes are not checked before they enter the log, because the host checks them when it applies them.
   * Default false.
   */
  readonly disableConfChangeValidation?: boolean;
  /** A leader that is removed or demoted becomes a follower at once. Default false. */
  readonly stepDownOnRemoval?: boolean;
  /**
   * Vote requests and refusals report their sender's commit index, and a node that has the same entry commits up to it.
   * Without this a group can stay without a leader when only some nodes know that a configuration is committed. The
   * node with the longest log refuses all candidates, but does not campaign: either it alone knows that it has lost its
   * vote, or it does not know that it has got one. Default false.
   */
  readonly commitByVote?: boolean;
  /**
   * A leader sends no message only to tell a new commit index, since its next entries carry that anyway. If none follow,
   * the host calls `sendCommitNotices`. Default false.
   */
  readonly deferCommitNotices?: boolean;
  /**
   * A candidate asks for votes before its last entries are synced, as in etcd's scenario files. With asynchronous
   * storage writes this can lose committed entries: see MsgVote in `send-rules.ts`. Default false.
   */
  readonly unsafeEarlyVoteRequests?: boolean;
  readonly log?: LogSink;
}

/** Options with all defaults filled in. */
export type CompleteRaftConfig = Required<Omit<RaftConfig, 'applied'>> & { readonly applied: LogIndex | undefined };

/** An option is out of range. The message has the option, its value and the range. */
export class RaftConfigError extends Error {
  readonly code = 'RAFT_CONFIG';
}

const MIB = 1024 * 1024;

/** Fills in defaults and checks ranges. Throws {@link RaftConfigError}. */
export function completeConfig(config: RaftConfig): CompleteRaftConfig {
  const complete: CompleteRaftConfig = {
    id: config.id,
    electionTicks: config.electionTicks,
    heartbeatTicks: config.heartbeatTicks,
    storage: config.storage,
    random: config.random,
    applied: config.applied,
    asyncStorageWrites: config.asyncStorageWrites ?? false,
    preVote: config.preVote ?? true,
    checkQuorum: config.checkQuorum ?? true,
    readOnly: config.readOnly ?? 'safe',
    votePromiseMs: config.votePromiseMs ?? 0,
    messageBytesMax: config.messageBytesMax ?? MIB,
    applyingBytesMax: config.applyingBytesMax ?? 4 * MIB,
    uncommittedBytesMax: config.uncommittedBytesMax ?? 64 * MIB,
    inflightMessagesMax: config.inflightMessagesMax ?? 64,
    inflightBytesMax: config.inflightBytesMax ?? 8 * MIB,
    pendingReadsMax: config.pendingReadsMax ?? 65_536,
    disableProposalForwarding: config.disableProposalForwarding ?? false,
    disableConfChangeValidation: config.disableConfChangeValidation ?? false,
    stepDownOnRemoval: config.stepDownOnRemoval ?? false,
    commitByVote: config.commitByVote ?? false,
    deferCommitNotices: config.deferCommitNotices ?? false,
    unsafeEarlyVoteRequests: config.unsafeEarlyVoteRequests ?? false,
    log: config.log ?? SILENT_SINK,
  };
  checkInteger('id', complete.id, 1);
  checkInteger('heartbeatTicks', complete.heartbeatTicks, 1);
  checkInteger('electionTicks', complete.electionTicks, complete.heartbeatTicks + 1);
  checkInteger('inflightMessagesMax', complete.inflightMessagesMax, 1);
  checkInteger('pendingReadsMax', complete.pendingReadsMax, 1);
  checkInteger('votePromiseMs', complete.votePromiseMs, 0);
  checkInteger('applied', complete.applied ?? 0, 0);
  checkBytes('messageBytesMax', complete.messageBytesMax, 0);
  checkBytes('applyingBytesMax', complete.applyingBytesMax, 1);
  checkBytes('uncommittedBytesMax', complete.uncommittedBytesMax, 1);
  checkBytes('inflightBytesMax', complete.inflightBytesMax, 1);
  if (complete.readOnly === 'leaseBased' && !complete.checkQuorum) {
    throw new RaftConfigError("readOnly 'leaseBased' needs checkQuorum");
  }
  return complete;
}

function checkInteger(option: string, value: number, min: number): void {
  if (isCounter(value) && value >= min) return;
  throw new RaftConfigError(`${option} is ${value}, must be an integer in [${min}, 2^53)`);
}

/** Infinity means no limit. */
function checkBytes(option: string, value: number, min: number): void {
  if (value === Number.POSITIVE_INFINITY) return;
  checkInteger(option, value, min);
}
