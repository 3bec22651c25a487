/**
 * Converts errors of lmdb to {@link StoreError}. They have LMDB's or the system's error number; the reason of a failed
 * commit is in a promise.
 */
import { getSystemErrorName } from 'node:util';
import { DiskError } from '../../env/disk.js';
import { StoreError, type StoreErrorCode } from '../revision-store.js';

/** LMDB's own return codes that mean damage (lmdb.h). */
const DAMAGED: ReadonlySet<number> = new Set([-30797, -30796, -30795, -30794, -30793]);

/** System error numbers for a full disk: ENOSPC, EDQUOT, EFBIG; and LMDB's MDB_MAP_FULL. */
const FULL: ReadonlySet<number> = new Set([28, 122, 27, -30792]);

/** Why a store could not be opened. */
export function openFailure(path: string, error: unknown): StoreError | DiskError {
  if (error instanceof DiskError) return error;
  const code = codeOf(error);
  return new StoreError(code, describe('open', path, error), causeOf('open', path, error));
}

/** Why a read failed; other errors (from a visitor) are returned unchanged. */
export function readFailure(path: string, error: unknown): unknown {
  if (numberOf(error) === undefined) return error;
  return new StoreError(codeOf(error), describe('read from', path, error), error);
}

/** Why a commit failed. lmdb rejects with an error whose `commitError` is a promise that rejects with the reason. */
export async function commitFailure(path: string, error: unknown): Promise<StoreError> {
  const reason = await reasonOf(error);
  return new StoreError(codeOf(reason), describe('write to', path, reason), causeOf('write', path, reason));
}

async function reasonOf(error: unknown): Promise<unknown> {
  const reason: unknown = typeof error === 'object' && error !== null ? Reflect.get(error, 'commitError') : undefined;
  if (!(reason instanceof Promise)) return error;
  try {
    await reason;
    return error;
  } catch (cause) {
    return cause;
  }
}

/** With the name of the system's error code, if there is one. */
function causeOf(operation: string, path: string, error: unknown): unknown {
  const number = numberOf(error);
  return number === undefined || number <= 0
    ? error
    : new DiskError(operation, path, getSystemErrorName(-number), error);
}

function codeOf(error: unknown): StoreErrorCode {
  const number = numberOf(error);
  if (number === undefined) return 'STORE_IO';
  if (DAMAGED.has(number)) return 'STORE_DAMAGED';
  return FULL.has(number) ? 'STORE_FULL' : 'STORE_IO';
}

function numberOf(error: unknown): number | undefined {
  const number: unknown = typeof error === 'object' && error !== null ? Reflect.get(error, 'code') : undefined;
  return typeof number === 'number' ? number : undefined;
}

function describe(operation: string, path: string, error: unknown): string {
  const what =
    codeOf(error) === 'STORE_DAMAGED' ? `the store ${path} is damaged` : `cannot ${operation} the store ${path}`;
  return `${what}: ${error instanceof Error ? error.message : String(error)}`;
}
