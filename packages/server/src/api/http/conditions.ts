/**
 * `If-Match` and `If-None-Match` (RFC 9110, 13): the ETag of a key is its modRevision in quotes. Other preconditions
 * are ignored, as the RFC says for resources without dates and ranges.
 */
import type { IncomingHttpHeaders } from 'node:http';
import { KvorumError } from '@kvorum/protocol';
import { operations } from '../../service/operations/operations.js';
import { conditionFailed } from '../../service/public-errors.js';
import type { WriteOptions } from '../../service/kv-service.js';
import type { Exchange } from './exchange.js';
import { invalidValue } from './invalid.js';
import { CONTENDED_WRITE_MS, revisionMax } from './limits.js';

interface EntityTag {
  readonly text: string;
  readonly isWeak: boolean;
}

/** The value of one header: any value, or certain ones. */
type Tags = '*' | readonly EntityTag[];

/** The preconditions of a request; a missing one is fulfilled. */
export interface Preconditions {
  readonly match: Tags | undefined;
  readonly noneMatch: Tags | undefined;
}

/** Undefined without preconditions. */
export function readPreconditions(headers: IncomingHttpHeaders): Preconditions | undefined {
  const match = headers['if-match'];
  const noneMatch = headers['if-none-match'];
  if (match === undefined && noneMatch === undefined) return undefined;
  return { match: parseTags(match), noneMatch: parseTags(noneMatch) };
}

/** For writes: an invalid header must not become an unconditional write. Fails with INVALID_ARGUMENT. */
export function writePreconditions(headers: IncomingHttpHeaders): Preconditions | undefined {
  const preconditions = readPreconditions(headers);
  if (preconditions === undefined) return undefined;
  const { 'if-match': match, 'if-none-match': noneMatch } = headers;
  if (match !== undefined && preconditions.match === undefined) throw malformed('If-Match', match);
  if (noneMatch !== undefined && preconditions.noneMatch === undefined) throw malformed('If-None-Match', noneMatch);
  return preconditions;
}

/**
 * The header whose condition fails for a key with this modRevision (0: the key does not exist). `If-Match` is checked
 * first (13.2.2).
 */
export function failedPrecondition(
  { match, noneMatch }: Preconditions,
  modRevision: number,
): 'match' | 'noneMatch' | undefined {
  // Only If-Match uses strong comparison: a weak tag never matches there (13.1.1, 13.1.2).
  if (match !== undefined && !isNamed(match, modRevision, false)) return 'match';
  return noneMatch !== undefined && isNamed(noneMatch, modRevision, true) ? 'noneMatch' : undefined;
}

/** A write's condition for the state machine. */
type Condition = Pick<WriteOptions, 'ifAbsent' | 'ifModRevision'>;

/**
 * Writes if the preconditions are fulfilled. The state machine can only compare with one modRevision. Other
 * preconditions are checked by a read, and the write happens only if the key has not changed since; otherwise both are
 * repeated.
 */
export async function writeIf<Result>(
  exchange: Exchange,
  key: Uint8Array,
  preconditions: Preconditions | undefined,
  timeoutMs: number | undefined,
  write: (condition: Condition, timeoutMs: number | undefined) => Promise<Result>,
): Promise<Result> {
  const direct = preconditions === undefined ? {} : directCondition(preconditions);
  if (preconditions === undefined || direct !== undefined) return write(direct ?? {}, timeoutMs);
  const { clock } = exchange;
  const endMs = clock.nowMs() + (timeoutMs ?? CONTENDED_WRITE_MS);
  for (let leftMs = endMs - clock.nowMs(); leftMs > 0; leftMs = endMs - clock.nowMs()) {
    const left = Math.ceil(leftMs);
    const modRevision = (await exchange.execute(operations.get, { key, options: {} }, left)).kv?.modRevision ?? 0;
    if (failedPrecondition(preconditions, modRevision) !== undefined) throw conditionFailed(modRevision);
    try {
      return await write(modRevision === 0 ? { ifAbsent: true } : { ifModRevision: modRevision }, left);
    } catch (error) {
      if (!(error instanceof KvorumError) || error.code !== 'CONDITION_FAILED') throw error;
    }
  }
  const message = 'other clients kept changing the key until the request timed out; nothing was written';
  throw new KvorumError('TIMEOUT', message, { mayHaveHappened: false });
}

/** The preconditions in the state machine's form; undefined if it has none. */
function directCondition({ match, noneMatch }: Preconditions): Condition | undefined {
  if (match === undefined) return noneMatch === '*' ? { ifAbsent: true } : undefined;
  if (noneMatch !== undefined || match === '*' || match.length !== 1) return undefined;
  const [tag] = match;
  return tag !== undefined && !tag.isWeak && isRevision(tag.text) ? { ifModRevision: Number(tag.text) } : undefined;
}

function isNamed(tags: Tags, modRevision: number, isWeakEnough: boolean): boolean {
  if (modRevision === 0) return false;
  return tags === '*' || tags.some(({ text, isWeak }) => text === String(modRevision) && (isWeakEnough || !isWeak));
}

/** An ETag, or a modRevision without quotes, up to the next comma. ETags may contain commas. */
const listElement = /[ \t]*(?:(?:(W\/)?"([\x21\x23-\x7e\x80-\xff]*)"|([0-9]+))[ \t]*)?(?:,|$)/y;

/** Undefined for a missing or malformed value. */
function parseTags(value: string | undefined): Tags | undefined {
  if (value === undefined) return undefined;
  if (value.trim() === '*') return '*';
  const tags: EntityTag[] = [];
  listElement.lastIndex = 0;
  while (listElement.lastIndex < value.length) {
    const element = listElement.exec(value);
    if (element === null) return undefined;
    const [, weak, quoted, bare] = element;
    if (bare !== undefined && !isRevision(bare)) return undefined;
    const text = quoted ?? bare;
    // A list may have empty elements (5.6.1).
    if (text !== undefined) tags.push({ text, isWeak: weak !== undefined });
  }
  return tags.length === 0 ? undefined : tags;
}

function isRevision(text: string): boolean {
  return /^[1-9][0-9]*$/.test(text) && Number(text) <= revisionMax;
}

function malformed(field: string, value: string): KvorumError {
  const allowed = `*, or the ETag of the key, which is its modRevision (1 to ${revisionMax}); several ETags are separated by commas`;
  return invalidValue(field, value, allowed);
}
