/** The slot of a request to a sharded keyspace. Names alone decide it, so what works with one shard works with 256. */
import { hasTag, type KvorumError, slotOf, slotOfLease, slotOfRange } from '@kvorum/protocol';
import type { Operation, TouchedRange } from './operation.js';
import { shownKey } from './public-errors.js';
import { refusedWith } from './refused.js';

/** A key or a lease of a request. */
interface Named {
  readonly slot: number;
  readonly name: Uint8Array | bigint;
}

/**
 * Undefined if the request names no key or lease, reads a range of several slots, or has a cursor. Throws CROSS_SLOT
 * if it needs one slot, and has several.
 */
export function slotOfRequest<Request>(operation: Operation<Request, unknown>, request: Request): number | undefined {
  if (hasCursor(request)) return undefined;
  let first: Named | undefined;
  for (const range of operation.ranges(request)) {
    const slot = slotOfRange(range.start, range.end);
    if (slot !== undefined) first = inOneSlot(first, { slot, name: range.start });
    else if (operation.access === 'write' || operation.needsOneSlot) throw rangeOfSeveralSlots(range);
    else return undefined;
  }
  const key = operation.slotKey?.(request);
  if (key !== undefined) first = inOneSlot(first, { slot: slotOf(key), name: key });
  for (const lease of operation.leases?.(request) ?? [])
    if (lease !== 0n) first = inOneSlot(first, { slot: slotOfLease(lease), name: lease });
  return first?.slot;
}

function hasCursor(request: unknown): boolean {
  return typeof (request as { readonly cursor?: unknown }).cursor === 'string';
}

/** For a request without a slot, whose operation cannot be merged. */
export function keyMissing(): KvorumError {
  const message =
    'the keyspace is sharded, so this request needs a key that chooses its slot: set "key" to one of the keys that it is for';
  return refusedWith('key', message, 'any key; it need not exist');
}

function inOneSlot(first: Named | undefined, next: Named): Named {
  if (first === undefined) return next;
  if (first.slot === next.slot) return first;
  const problem = `${shown(first)} and ${shown(next)} are in different slots, so nothing was done`;
  if (typeof first.name === 'bigint' || typeof next.name === 'bigint') {
    const example = typeof first.name === 'bigint' ? '' : `, as in ${shownKey(first.name, '{tag}')}`;
    const advice = `A lease holds only keys of one slot: give its keys the same tag${example}, and grant it with one of them as "key"`;
    return crossSlot('lease', `${problem}. ${advice}`);
  }
  const tagged = withOneTag(first.name, next.name);
  return crossSlot('key', `${problem}. Give keys that change together the same tag, as in ${tagged}`);
}

/** If only one key has a tag, the other gets it: the first may be a lock's, which the caller cannot rename. */
function withOneTag(a: Uint8Array, b: Uint8Array): string {
  if (hasTag(a) === hasTag(b)) return `${shownKey(a, '{tag}')} and ${shownKey(b, '{tag}')}`;
  const [tagged, other] = hasTag(a) ? [a, b] : [b, a];
  const tag = /\{[^}]{1,100}\}/.exec(new TextDecoder().decode(tagged))?.[0] ?? '{tag}';
  return `${shownKey(tagged)} and ${shownKey(other, tag)}`;
}

function crossSlot(field: string, message: string): never {
  throw refusedWith(field, message, 'keys of one slot', 'CROSS_SLOT');
}

function shown({ slot, name }: Named): string {
  return `${typeof name === 'bigint' ? `lease ${name}` : `key ${shownKey(name)}`} (slot ${slot})`;
}

function rangeOfSeveralSlots({ start, end }: TouchedRange): KvorumError {
  const range = `from ${shownKey(start)} ${end === undefined ? 'on' : `to ${shownKey(end)}`}`;
  const message = `the keys ${range} are in several slots, so nothing was done. A range in a transaction needs a complete tag in its prefix, as in ${shownKey(start, '{tag}')}; or list the keys, and change them one by one`;
  return refusedWith('key', message, 'keys of one slot', 'CROSS_SLOT');
}
