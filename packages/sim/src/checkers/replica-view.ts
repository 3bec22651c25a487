/** What checkers see of one replica at one moment. */
import { hashText } from '@kvorum/core/kv/state-hash.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import type { LogStorage } from '@kvorum/core/raft/log-storage.js';
import { decodeConfState } from '@kvorum/server/internal/shard/configuration/conf-state-codec.js';
import type { Replica } from '@kvorum/server/internal/shard/replica.js';

export interface ReplicaView {
  readonly node: number;
  /** Changes whenever the node opens the replica again. */
  readonly process: number;
  readonly shard: number;
  readonly role: string;
  readonly term: number;
  readonly commit: number;
  /** Synced entries. */
  readonly log: Pick<LogStorage, 'firstIndex' | 'term' | 'entries'>;
  /** The last synced entry that is still part of the replica's log. */
  readonly stableIndex: number;
  /** Last entry, synced or not. */
  readonly lastIndex: number;
  /** Undefined while a snapshot is being installed. */
  readonly state: AppliedState | undefined;
  /** The membership by which the core counts votes; undefined while it is ahead of the state. */
  readonly coreConfState: string | undefined;
}

export interface AppliedState {
  readonly appliedIndex: number;
  readonly chainHash: string;
  readonly confState: string;
}

/** @param wholeLog all entries of the replica's log; default: those in memory */
export function viewReplica(
  node: number,
  process: number,
  replica: Replica,
  wholeLog: LogStorage | undefined,
): ReplicaView {
  const { machine } = replica;
  const log = wholeLog ?? replica.log;
  const status = replica.raw.basicStatus();
  const isInStep = status.firstIndex === log.firstIndex();
  const canLook = machine !== undefined && !machine.isApplying;
  return {
    node,
    process,
    shard: replica.shard,
    role: status.role,
    term: status.term,
    commit: status.commit,
    log,
    // Once a snapshot is accepted, the whole log is obsolete, even before the snapshot is installed.
    stableIndex: isInStep ? Math.min(status.stableIndex, log.lastIndex()) : 0,
    lastIndex: status.lastIndex,
    state: canLook ? stateOf(machine) : undefined,
    coreConfState: isInStep ? JSON.stringify(replica.raw.confState()) : undefined,
  };
}

function stateOf(machine: StateMachine): AppliedState {
  const { appliedIndex, meta } = machine;
  return {
    appliedIndex,
    chainHash: hashText(meta.chainHash),
    confState: JSON.stringify(decodeConfState(meta.confState)),
  };
}
