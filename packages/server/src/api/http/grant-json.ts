/** A grant as JSON: `access`, `keyspace`, and `key`, `prefix`, or `from` with or without `to`. */
import { Buffer, isUtf8 } from 'node:buffer';
import { compareBytes } from '@kvorum/core/base/bytes.js';
import type { KeyRange } from '@kvorum/core/kv/read-types.js';
import { keyAfter, prefixEnd } from '@kvorum/protocol';
import { type Ability, abilities, type Grant, permissions } from '../../rights/rights.js';
import { refused } from '../../service/refused.js';
import type { Fields } from './json-fields.js';

export function grantJson({ permission: access, keyspace, start, end }: Grant): object {
  if (end !== undefined && compareBytes(end, keyAfter(start)) === 0)
    return { access, keyspace, ...field('key', start) };
  const after = prefixEnd(start);
  const isPrefix = end === undefined || after === undefined ? end === after : compareBytes(end, after) === 0;
  if (isPrefix) return { access, keyspace, ...field('prefix', start) };
  return { access, keyspace, ...field('from', start), ...(end && field('to', end)) };
}

/** A grant, or `ability` alone. */
export function readRight(body: Fields): Omit<Grant, 'keyspaceId'> | { readonly ability: Ability } {
  const ability = oneOf(body, 'ability', abilities);
  if (ability !== undefined) return { ability };
  const permission = oneOf(body, 'access', permissions);
  if (permission === undefined)
    throw refused('access', 'the body has neither access nor ability', permissions.join(', '));
  const keyspace = body.text('keyspace') ?? 'default';
  if (keyspace === '') throw body.refuse('keyspace', keyspace, 'the name of a keyspace; for default, omit it');
  return { permission, keyspace, ...readKeys(body) };
}

function readKeys(body: Fields): KeyRange {
  const [key, prefix, from, to] = ['key', 'prefix', 'from', 'to'].map((name) => body.bytes(name));
  const [start, other] = [key, prefix, from].filter((given) => given !== undefined);
  if (start === undefined || other !== undefined || (to !== undefined && from === undefined) || key?.length === 0)
    throw refused(
      'key',
      'the grant does not name its keys in one way',
      'key, prefix ("" for all keys), from, or from and to',
    );
  if (key !== undefined) return { start, end: keyAfter(key) };
  return { start, end: prefix === undefined ? to : prefixEnd(prefix) };
}

function oneOf<Word extends string>(body: Fields, name: string, words: readonly Word[]): Word | undefined {
  const given = body.take(name);
  const word = words.find((each) => each === given);
  if (word === undefined && given !== undefined) throw body.refuse(name, given, words.join(', '));
  return word;
}

function field(name: string, bytes: Uint8Array): object {
  const buffer = Buffer.from(bytes);
  return isUtf8(buffer) ? { [name]: buffer.toString() } : { [`${name}Base64`]: buffer.toString('base64') };
}
