// Generated from etcd/header.proto by `npm run protos`: edit that file, not this one.
import type { Init } from '../wire/message.js';
import { ProtoReader } from '../wire/proto-reader.js';
import { type ProtoWriter, sharedWriter } from '../wire/proto-writer.js';

export interface ResponseHeader {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly revision: number;
  readonly raftTerm: number;
}

const emptyResponseHeader: ResponseHeader = {
  clusterId: 0n,
  memberId: 0n,
  revision: 0,
  raftTerm: 0,
};

export function encodeResponseHeader(message: Init<ResponseHeader>): Uint8Array {
  return sharedWriter.encode(message, writeResponseHeader);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeResponseHeader(writer: ProtoWriter, message: Init<ResponseHeader>): void {
  if (message.raftTerm) writer.uint64Number(32, message.raftTerm);
  if (message.revision) writer.int64Number(24, message.revision);
  if (message.memberId) writer.uint64(16, message.memberId);
  if (message.clusterId) writer.uint64(8, message.clusterId);
}

export function decodeResponseHeader(bytes: Uint8Array): ResponseHeader {
  return readResponseHeader(new ProtoReader(bytes));
}

export function readResponseHeader(reader: ProtoReader, base: ResponseHeader = emptyResponseHeader): ResponseHeader {
  let clusterId = base.clusterId;
  let memberId = base.memberId;
  let revision = base.revision;
  let raftTerm = base.raftTerm;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 8: clusterId = reader.uint64(); break;
      case 16: memberId = reader.uint64(); break;
      case 24: revision = reader.int64Clamped(); break;
      case 32: raftTerm = reader.uint64Number(); break;
      default: reader.skip(tag);
    }
  }
  return { clusterId, memberId, revision, raftTerm };
}
