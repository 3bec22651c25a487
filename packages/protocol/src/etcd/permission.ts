// Generated from etcd/permission.proto by `npm run protos`: edit that file, not this one.
import type { Init } from '../wire/message.js';
import { EMPTY_BYTES, ProtoReader } from '../wire/proto-reader.js';
import { type ProtoWriter, sharedWriter } from '../wire/proto-writer.js';

export interface UserAddOptions {
  readonly noPassword: boolean;
}

const emptyUserAddOptions: UserAddOptions = {
  noPassword: false,
};

export function encodeUserAddOptions(message: Init<UserAddOptions>): Uint8Array {
  return sharedWriter.encode(message, writeUserAddOptions);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeUserAddOptions(writer: ProtoWriter, message: Init<UserAddOptions>): void {
  if (message.noPassword) writer.bool(8, message.noPassword);
}

export function decodeUserAddOptions(bytes: Uint8Array): UserAddOptions {
  return readUserAddOptions(new ProtoReader(bytes));
}

export function readUserAddOptions(reader: ProtoReader, base: UserAddOptions = emptyUserAddOptions): UserAddOptions {
  let noPassword = base.noPassword;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 8: noPassword = reader.bool(); break;
      default: reader.skip(tag);
    }
  }
  return { noPassword };
}

export const Type = {
  READ: 0,
  WRITE: 1,
  READWRITE: 2,
} as const;

export interface Permission {
  readonly permType: number;
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

const emptyPermission: Permission = {
  permType: 0,
  key: EMPTY_BYTES,
  rangeEnd: EMPTY_BYTES,
};

export function encodePermission(message: Init<Permission>): Uint8Array {
  return sharedWriter.encode(message, writePermission);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writePermission(writer: ProtoWriter, message: Init<Permission>): void {
  if (message.rangeEnd?.length) writer.bytes(26, message.rangeEnd);
  if (message.key?.length) writer.bytes(18, message.key);
  if (message.permType) writer.int32(8, message.permType);
}

export function decodePermission(bytes: Uint8Array): Permission {
  return readPermission(new ProtoReader(bytes));
}

export function readPermission(reader: ProtoReader, base: Permission = emptyPermission): Permission {
  let permType = base.permType;
  let key = base.key;
  let rangeEnd = base.rangeEnd;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 8: permType = reader.int32(); break;
      case 18: key = reader.bytes(); break;
      case 26: rangeEnd = reader.bytes(); break;
      default: reader.skip(tag);
    }
  }
  return { permType, key, rangeEnd };
}
