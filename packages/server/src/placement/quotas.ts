/** The quota of a keyspace: how users set it, and what each shard gets of it. Pure. */
import { QUOTA_BYTES_MAX, type Quota, WHEN_FULL } from '@kvorum/core/kv/meta.js';
import { KvorumError } from '@kvorum/protocol';
import { integer, type OptionKind, oneOf } from '../options/option-kinds.js';

export interface QuotaOptions {
  /** A limit on the size of the live keys and values, and on the memory of the keys, such as `2GiB` or a number of bytes. `none` removes it. */
  readonly maxBytes?: number | string | undefined;
  /**
   * At the limit: `refuse` writes (the default), or be a cache. `evict-oldest`, which is recommended, evicts the keys with
   * a time to live that were written longest ago; `evict` those that expire first.
   */
  readonly whenFull?: Quota['whenFull'] | undefined;
}

export { WHEN_FULL };

export const sizeKind = integer(1024, QUOTA_BYTES_MAX, 'bytes');

/** 0 stands for `none`. */
export const maxBytesKind: OptionKind<number> = {
  ...sizeKind,
  allowed: 'a size from 1KiB to 1024TiB, such as 2GiB; or "none"',
  read: (given) => (given === 'none' ? { value: 0 } : sizeKind.read(given)),
};

/** The quota after a change; what that does not name stays. @throws KvorumError */
export function changedQuota(before: Quota | undefined, change: QuotaOptions): Quota | undefined {
  const maxBytes = readSetting('maxBytes', change.maxBytes, maxBytesKind) ?? before?.maxBytes ?? 0;
  const whenFull = readWhenFull(change.whenFull);
  if (maxBytes > 0) return { maxBytes, whenFull: whenFull ?? before?.whenFull ?? 'refuse' };
  if (whenFull === undefined || whenFull === 'refuse') return undefined;
  const message = 'a keyspace can evict keys only if it has a quota; set maxBytes (--max-bytes), too';
  throw new KvorumError('INVALID_ARGUMENT', message, { field: 'maxBytes', mayHaveHappened: false });
}

/** @throws KvorumError */
export function readWhenFull(given: unknown): Quota['whenFull'] | undefined {
  return readSetting('whenFull', given, oneOf(WHEN_FULL));
}

/** The part of a shard with one in `shards` of the slots. No write has to ask another shard. */
export function shardQuota(quota: Quota | undefined, shards: number): Quota | undefined {
  return quota && { maxBytes: Math.max(1, Math.floor(quota.maxBytes / shards)), whenFull: quota.whenFull };
}

export function isSameQuota(a: Quota | undefined, b: Quota | undefined): boolean {
  return a?.maxBytes === b?.maxBytes && a?.whenFull === b?.whenFull;
}

/** @throws KvorumError */
export function readSetting<T>(field: string, given: unknown, kind: OptionKind<T>): T | undefined {
  if (given === undefined) return undefined;
  const found = kind.read(given);
  if (found !== undefined) return found.value;
  const { allowed } = kind;
  const details = { field, allowed, mayHaveHappened: false };
  throw new KvorumError('INVALID_ARGUMENT', `invalid ${field}; allowed: ${allowed}`, details);
}
