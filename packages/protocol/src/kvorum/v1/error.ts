// Generated from kvorum/v1/error.proto by `npm run protos`: edit that file, not this one.
import type { Init } from '../../wire/message.js';
import { ProtoReader } from '../../wire/proto-reader.js';
import { type ProtoWriter, sharedWriter } from '../../wire/proto-writer.js';

export interface ErrorDetail {
  /** Stable, and more specific than the status code, such as CONDITION_FAILED or KEYSPACE_NOT_FOUND. */
  readonly code: string;
  /** Whether the same request may succeed later. */
  readonly retryable: boolean;
  /** For writes: whether it may have been carried out, or still may be. False: it certainly was not, and never will be. */
  readonly mayHaveHappened: boolean;
  /** The name of the invalid field. */
  readonly field: string;
  /** What is allowed in this field. */
  readonly allowed: string;
  /**
   * CONDITION_FAILED: the key's mod_revision, 0 if it does not exist. FUTURE_REVISION: the newest revision.
   * KEY_NOT_FOUND: the revision that was read.
   */
  readonly revision: number;
  /** COMPACTED: the oldest revision that can still be read. */
  readonly compactRevision: number;
  /** The client address of the leader, if known. */
  readonly leader: string;
}

const emptyErrorDetail: ErrorDetail = {
  code: '',
  retryable: false,
  mayHaveHappened: false,
  field: '',
  allowed: '',
  revision: 0,
  compactRevision: 0,
  leader: '',
};

export function encodeErrorDetail(message: Init<ErrorDetail>): Uint8Array {
  return sharedWriter.encode(message, writeErrorDetail);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeErrorDetail(writer: ProtoWriter, message: Init<ErrorDetail>): void {
  if (message.leader) writer.string(66, message.leader);
  if (message.compactRevision) writer.uint64Number(56, message.compactRevision);
  if (message.revision) writer.uint64Number(48, message.revision);
  if (message.allowed) writer.string(42, message.allowed);
  if (message.field) writer.string(34, message.field);
  if (message.mayHaveHappened) writer.bool(24, message.mayHaveHappened);
  if (message.retryable) writer.bool(16, message.retryable);
  if (message.code) writer.string(10, message.code);
}

export function decodeErrorDetail(bytes: Uint8Array): ErrorDetail {
  return readErrorDetail(new ProtoReader(bytes));
}

export function readErrorDetail(reader: ProtoReader, base: ErrorDetail = emptyErrorDetail): ErrorDetail {
  let code = base.code;
  let retryable = base.retryable;
  let mayHaveHappened = base.mayHaveHappened;
  let field = base.field;
  let allowed = base.allowed;
  let revision = base.revision;
  let compactRevision = base.compactRevision;
  let leader = base.leader;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: code = reader.string(); break;
      case 16: retryable = reader.bool(); break;
      case 24: mayHaveHappened = reader.bool(); break;
      case 34: field = reader.string(); break;
      case 42: allowed = reader.string(); break;
      case 48: revision = reader.uint64Number(); break;
      case 56: compactRevision = reader.uint64Number(); break;
      case 66: leader = reader.string(); break;
      default: reader.skip(tag);
    }
  }
  return { code, retryable, mayHaveHappened, field, allowed, revision, compactRevision, leader };
}
