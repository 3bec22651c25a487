// Generated from kvorum/v1/claim.proto by `npm run protos`: edit that file, not this one.
import type { Init } from '../../wire/message.js';
import { EMPTY_BYTES, ProtoReader } from '../../wire/proto-reader.js';
import { type GetResponse, readGetResponse, writeGetResponse } from './read.js';
import { type ProtoWriter, sharedWriter } from '../../wire/proto-writer.js';

/**
 * Writes the marks of the first unclaimed keys, and returns those keys. Only the last operation in a branch of the
 * outermost transaction. It skips names whose keys that branch has changed. Needs feature level 5.
 */
export interface TxnClaim {
  /** Of each mark; up to 1,024 bytes. */
  readonly value: Uint8Array;
  readonly prefix: Uint8Array;
  readonly marks: Uint8Array;
  /** 1 to 63 keys. It takes fewer if they exceed 1 MiB or the quota. */
  readonly limit: number;
  /** If set, also writes the empty key TRIES + NAME, whose version counts the claims of a name. */
  readonly tries: Uint8Array;
  /** If set, also writes the claimed names to this key, joined by slashes. */
  readonly namesKey: Uint8Array;
  /** Of the marks and of `names_key`; 0 for none. */
  readonly lease: bigint;
}

const emptyTxnClaim: TxnClaim = {
  value: EMPTY_BYTES,
  prefix: EMPTY_BYTES,
  marks: EMPTY_BYTES,
  limit: 0,
  tries: EMPTY_BYTES,
  namesKey: EMPTY_BYTES,
  lease: 0n,
};

export function encodeTxnClaim(message: Init<TxnClaim>): Uint8Array {
  return sharedWriter.encode(message, writeTxnClaim);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeTxnClaim(writer: ProtoWriter, message: Init<TxnClaim>): void {
  if (message.lease) writer.uint64(112, message.lease);
  if (message.namesKey?.length) writer.bytes(98, message.namesKey);
  if (message.tries?.length) writer.bytes(90, message.tries);
  if (message.limit) writer.uint64Number(80, message.limit);
  if (message.marks?.length) writer.bytes(66, message.marks);
  if (message.prefix?.length) writer.bytes(58, message.prefix);
  if (message.value?.length) writer.bytes(18, message.value);
}

export function decodeTxnClaim(bytes: Uint8Array): TxnClaim {
  return readTxnClaim(new ProtoReader(bytes));
}

export function readTxnClaim(reader: ProtoReader, base: TxnClaim = emptyTxnClaim): TxnClaim {
  let value = base.value;
  let prefix = base.prefix;
  let marks = base.marks;
  let limit = base.limit;
  let tries = base.tries;
  let namesKey = base.namesKey;
  let lease = base.lease;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 18: value = reader.bytes(); break;
      case 58: prefix = reader.bytes(); break;
      case 66: marks = reader.bytes(); break;
      case 80: limit = reader.uint64Number(); break;
      case 90: tries = reader.bytes(); break;
      case 98: namesKey = reader.bytes(); break;
      case 112: lease = reader.uint64(); break;
      default: reader.skip(tag);
    }
  }
  return { value, prefix, marks, limit, tries, namesKey, lease };
}

export interface TxnClaimed {
  /** In key order. Without any, the claim has written nothing. */
  readonly keys: readonly ClaimedKey[];
  /** No other key lies between the first and the last. */
  readonly areNeighbours: boolean;
}

const emptyTxnClaimed: TxnClaimed = {
  keys: [],
  areNeighbours: false,
};

export function encodeTxnClaimed(message: Init<TxnClaimed>): Uint8Array {
  return sharedWriter.encode(message, writeTxnClaimed);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeTxnClaimed(writer: ProtoWriter, message: Init<TxnClaimed>): void {
  if (message.areNeighbours) writer.bool(56, message.areNeighbours);
  if (message.keys) writer.messages(10, message.keys, writeClaimedKey);
}

export function decodeTxnClaimed(bytes: Uint8Array): TxnClaimed {
  return readTxnClaimed(new ProtoReader(bytes));
}

export function readTxnClaimed(reader: ProtoReader, base: TxnClaimed = emptyTxnClaimed): TxnClaimed {
  const keys: ClaimedKey[] = base === emptyTxnClaimed ? [] : (base.keys as ClaimedKey[]);
  let areNeighbours = base.areNeighbours;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: keys.push(reader.item().message(readClaimedKey)); break;
      case 56: areNeighbours = reader.bool(); break;
      default: reader.skip(tag);
    }
  }
  return { keys, areNeighbours };
}

export interface ClaimedKey {
  readonly row: GetResponse | undefined;
  /** The new version of TRIES + NAME; 0 without `tries`. */
  readonly tries: number;
}

const emptyClaimedKey: ClaimedKey = {
  row: undefined,
  tries: 0,
};

export function encodeClaimedKey(message: Init<ClaimedKey>): Uint8Array {
  return sharedWriter.encode(message, writeClaimedKey);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeClaimedKey(writer: ProtoWriter, message: Init<ClaimedKey>): void {
  if (message.tries) writer.uint64Number(88, message.tries);
  if (message.row) writer.message(10, message.row, writeGetResponse);
}

export function decodeClaimedKey(bytes: Uint8Array): ClaimedKey {
  return readClaimedKey(new ProtoReader(bytes));
}

export function readClaimedKey(reader: ProtoReader, base: ClaimedKey = emptyClaimedKey): ClaimedKey {
  let row: GetResponse | undefined = base.row;
  let tries = base.tries;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: row = reader.message(readGetResponse, row); break;
      case 88: tries = reader.uint64Number(); break;
      default: reader.skip(tag);
    }
  }
  return { row, tries };
}

export interface WaitUnclaimedRequest {
  /** Empty means `default`. */
  readonly keyspace: string;
  readonly prefix: Uint8Array;
  readonly marks: Uint8Array;
}

const emptyWaitUnclaimedRequest: WaitUnclaimedRequest = {
  keyspace: '',
  prefix: EMPTY_BYTES,
  marks: EMPTY_BYTES,
};

export function encodeWaitUnclaimedRequest(message: Init<WaitUnclaimedRequest>): Uint8Array {
  return sharedWriter.encode(message, writeWaitUnclaimedRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeWaitUnclaimedRequest(writer: ProtoWriter, message: Init<WaitUnclaimedRequest>): void {
  if (message.marks?.length) writer.bytes(66, message.marks);
  if (message.prefix?.length) writer.bytes(58, message.prefix);
  if (message.keyspace) writer.string(26, message.keyspace);
}

export function decodeWaitUnclaimedRequest(bytes: Uint8Array): WaitUnclaimedRequest {
  return readWaitUnclaimedRequest(new ProtoReader(bytes));
}

export function readWaitUnclaimedRequest(reader: ProtoReader, base: WaitUnclaimedRequest = emptyWaitUnclaimedRequest): WaitUnclaimedRequest {
  let keyspace = base.keyspace;
  let prefix = base.prefix;
  let marks = base.marks;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 26: keyspace = reader.string(); break;
      case 58: prefix = reader.bytes(); break;
      case 66: marks = reader.bytes(); break;
      default: reader.skip(tag);
    }
  }
  return { keyspace, prefix, marks };
}

export interface WaitUnclaimedResponse {
  /** False after 30 seconds or a change of leader: ask again. */
  readonly found: boolean;
}

const emptyWaitUnclaimedResponse: WaitUnclaimedResponse = {
  found: false,
};

export function encodeWaitUnclaimedResponse(message: Init<WaitUnclaimedResponse>): Uint8Array {
  return sharedWriter.encode(message, writeWaitUnclaimedResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeWaitUnclaimedResponse(writer: ProtoWriter, message: Init<WaitUnclaimedResponse>): void {
  if (message.found) writer.bool(8, message.found);
}

export function decodeWaitUnclaimedResponse(bytes: Uint8Array): WaitUnclaimedResponse {
  return readWaitUnclaimedResponse(new ProtoReader(bytes));
}

export function readWaitUnclaimedResponse(reader: ProtoReader, base: WaitUnclaimedResponse = emptyWaitUnclaimedResponse): WaitUnclaimedResponse {
  let found = base.found;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 8: found = reader.bool(); break;
      default: reader.skip(tag);
    }
  }
  return { found };
}
