/**
 * Messages between replicas, and between a replica and its storage threads. All types share one interface in which
 * every field is always set, so that engines see one object shape, which is faster.
 */
import { type Entry, NO_ENTRIES } from './entry.js';
import type { Snapshot } from './snapshot.js';
import { isStorageThread, type LogIndex, NO_NODE, type NodeId, type Term } from './types.js';

/** Messages between nodes. */
export type PeerMessageType =
  | 'MsgProp'
  | 'MsgApp'
  | 'MsgAppResp'
  | 'MsgVote'
  | 'MsgVoteResp'
  | 'MsgPreVote'
  | 'MsgPreVoteResp'
  | 'MsgSnap'
  | 'MsgHeartbeat'
  | 'MsgHeartbeatResp'
  | 'MsgTransferLeader'
  | 'MsgTimeoutNow'
  | 'MsgReadIndex'
  | 'MsgReadIndexResp'
  /** From a node without a replica of the shard, with the term and index of the MsgApp or MsgHeartbeat that it got. */
  | 'MsgNoReplica';

/**
 * Messages between a replica and its own host. They are never sent to other nodes, and refused if they come from one.
 */
export type StorageMessageType =
  'MsgStorageAppend' | 'MsgStorageAppendResp' | 'MsgStorageApply' | 'MsgStorageApplyResp';

export type MessageType = PeerMessageType | StorageMessageType;

/** All message types between nodes. Codecs use the position as a number, so add new types at the end. */
export const PEER_MESSAGE_TYPES: readonly PeerMessageType[] = [
  'MsgProp',
  'MsgApp',
  'MsgAppResp',
  'MsgVote',
  'MsgVoteResp',
  'MsgPreVote',
  'MsgPreVoteResp',
  'MsgSnap',
  'MsgHeartbeat',
  'MsgHeartbeatResp',
  'MsgTransferLeader',
  'MsgTimeoutNow',
  'MsgReadIndex',
  'MsgReadIndexResp',
  'MsgNoReplica',
];

/**
 * A message. Fields that a type doesn't use are 0, false, null or an empty list. Don't change a message once it is in a
 * Ready.
 */
export interface Message {
  type: MessageType;
  from: NodeId;
  to: NodeId;
  /** The sender's term; 0 in MsgProp and MsgReadIndex. */
  term: Term;
  /**
   * MsgApp, votes, hints of rejected appends and MsgStorageAppendResp: the term of the entry at `index`. Refused votes:
   * that of the entry at `commit`.
   */
  logTerm: Term;
  /**
   * MsgApp: index of the entry before `entries`. Votes: the candidate's last index. MsgAppResp: the index that matches
   * or was rejected.
   */
  index: LogIndex;
  commit: LogIndex;
  /** MsgStorageAppend only: part of the hard state to store. */
  vote: NodeId;
  entries: readonly Entry[];
  snapshot: Snapshot | null;
  /** MsgAppResp and vote responses: whether the answer is no. */
  reject: boolean;
  /** MsgAppResp: the highest index at which the logs may match. */
  rejectHint: LogIndex;
  /**
   * Votes: an election that the leader asked for, which nodes support even while they hear from a leader (thesis 3.10).
   */
  isTransfer: boolean;
  /**
   * MsgReadIndex(Resp): the id that the requester gave the read. MsgHeartbeatResp: for how many ms the sender promises
   * to vote for nobody else, 0 for no promise. Vote requests: the term of the entry at `commit`, or 0 if not sent.
   */
  context: number;
  /**
   * MsgHeartbeat(Resp): number of the current read round in this term, 0 for none. Together with `term` it is unique,
   * so late answers to older rounds are recognized. MsgReadIndex(Resp): nonce of the requesting core, so that answers
   * to requests from before a restart are ignored.
   */
  readToken: number;
  /**
   * MsgStorageAppend and MsgStorageApply: messages to deliver, in order, after the work is done and, for an append,
   * synced.
   */
  responses: readonly Message[];
}

const NO_MESSAGES: readonly Message[] = [];

/** A message with only type and addresses set. */
export function newMessage(type: MessageType, to: NodeId, from: NodeId = NO_NODE): Message {
  return {
    type,
    from,
    to,
    term: 0,
    logTerm: 0,
    index: 0,
    commit: 0,
    vote: 0,
    entries: NO_ENTRIES,
    snapshot: null,
    reject: false,
    rejectHint: 0,
    isTransfer: false,
    context: 0,
    readToken: 0,
    responses: NO_MESSAGES,
  };
}

/** Whether the type is used between a replica and its host. */
export function isStorageMessage(type: MessageType): type is StorageMessageType {
  return (
    type === 'MsgStorageAppend' ||
    type === 'MsgStorageAppendResp' ||
    type === 'MsgStorageApply' ||
    type === 'MsgStorageApplyResp'
  );
}

/** Whether the type is an answer, which only members send. */
export function isResponse(type: MessageType): boolean {
  switch (type) {
    case 'MsgAppResp':
    case 'MsgVoteResp':
    case 'MsgPreVoteResp':
    case 'MsgHeartbeatResp':
    case 'MsgReadIndexResp':
    case 'MsgNoReplica':
    case 'MsgStorageAppendResp':
    case 'MsgStorageApplyResp':
      return true;
    default:
      return false;
  }
}

/** Whether a message is from a node to itself. It never uses the network, so it can't be lost. */
export function isLocalDelivery(message: Message): boolean {
  return message.from === message.to || isStorageThread(message.from) || isStorageThread(message.to);
}
