/** The keys of a permission of etcd, in a request or a snapshot. */
import { EMPTY_BYTES } from '@kvorum/core/base/bytes.js';
import type { KeyRange } from '@kvorum/core/kv/read-types.js';
import { keyAfter } from '@kvorum/protocol';
import type { Permission } from '@kvorum/protocol/etcd/permission.js';

/** A copy. etcd's "all keys" becomes the grant of the whole keyspace. */
export function rangeOfPermission({ key, rangeEnd }: Pick<Permission, 'key' | 'rangeEnd'>): KeyRange {
  const start = Uint8Array.from(key);
  if (isZero(rangeEnd)) return { start: isZero(key) ? EMPTY_BYTES : start, end: undefined };
  return { start, end: rangeEnd.length === 0 ? keyAfter(start) : Uint8Array.from(rangeEnd) };
}

function isZero(bytes: Uint8Array): boolean {
  return bytes.length === 1 && bytes[0] === 0;
}
