// Generated from etcd/mvcc.proto by `npm run protos`: edit that file, not this one.
import type { Init } from '../wire/message.js';
import { EMPTY_BYTES, ProtoReader } from '../wire/proto-reader.js';
import { type ProtoWriter, sharedWriter } from '../wire/proto-writer.js';

export interface KeyValue {
  readonly key: Uint8Array;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly value: Uint8Array;
  readonly lease: bigint;
}

const emptyKeyValue: KeyValue = {
  key: EMPTY_BYTES,
  createRevision: 0,
  modRevision: 0,
  version: 0,
  value: EMPTY_BYTES,
  lease: 0n,
};

export function encodeKeyValue(message: Init<KeyValue>): Uint8Array {
  return sharedWriter.encode(message, writeKeyValue);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeKeyValue(writer: ProtoWriter, message: Init<KeyValue>): void {
  if (message.lease) writer.int64(48, message.lease);
  if (message.value?.length) writer.bytes(42, message.value);
  if (message.version) writer.int64Number(32, message.version);
  if (message.modRevision) writer.int64Number(24, message.modRevision);
  if (message.createRevision) writer.int64Number(16, message.createRevision);
  if (message.key?.length) writer.bytes(10, message.key);
}

export function decodeKeyValue(bytes: Uint8Array): KeyValue {
  return readKeyValue(new ProtoReader(bytes));
}

export function readKeyValue(reader: ProtoReader, base: KeyValue = emptyKeyValue): KeyValue {
  let key = base.key;
  let createRevision = base.createRevision;
  let modRevision = base.modRevision;
  let version = base.version;
  let value = base.value;
  let lease = base.lease;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: key = reader.bytes(); break;
      case 16: createRevision = reader.int64Clamped(); break;
      case 24: modRevision = reader.int64Clamped(); break;
      case 32: version = reader.int64Clamped(); break;
      case 42: value = reader.bytes(); break;
      case 48: lease = reader.int64(); break;
      default: reader.skip(tag);
    }
  }
  return { key, createRevision, modRevision, version, value, lease };
}

export const EventType = {
  PUT: 0,
  DELETE: 1,
} as const;

export interface Event {
  readonly type: number;
  /** Of a DELETE, only key and mod_revision. */
  readonly kv: KeyValue | undefined;
  readonly prevKv: KeyValue | undefined;
}

const emptyEvent: Event = {
  type: 0,
  kv: undefined,
  prevKv: undefined,
};

export function encodeEvent(message: Init<Event>): Uint8Array {
  return sharedWriter.encode(message, writeEvent);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeEvent(writer: ProtoWriter, message: Init<Event>): void {
  if (message.prevKv) writer.message(26, message.prevKv, writeKeyValue);
  if (message.kv) writer.message(18, message.kv, writeKeyValue);
  if (message.type) writer.int32(8, message.type);
}

export function decodeEvent(bytes: Uint8Array): Event {
  return readEvent(new ProtoReader(bytes));
}

export function readEvent(reader: ProtoReader, base: Event = emptyEvent): Event {
  let type = base.type;
  let kv: KeyValue | undefined = base.kv;
  let prevKv: KeyValue | undefined = base.prevKv;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 8: type = reader.int32(); break;
      case 18: kv = reader.message(readKeyValue, kv); break;
      case 26: prevKv = reader.message(readKeyValue, prevKv); break;
      default: reader.skip(tag);
    }
  }
  return { type, kv, prevKv };
}
