/**
 * The entries loaded so far, stored as chunks of JSON. With one object for each of a million keys, garbage collection
 * would freeze the page.
 */
import type { Entries, Entry } from './entries.js';

export interface EntryList extends Pick<Entries, 'next'> {
  readonly parts: readonly Part[];
  readonly length: number;
}

interface Part {
  readonly firstAt: string;
  readonly lastAt: string;
  readonly length: number;
  readonly json: string;
}

const PART_ENTRIES_MAX = 500;

/** Replaces the known entries from `start` up to `next` with the newly read ones. */
export function merged(known: EntryList, start: string, { entries, next }: Entries): EntryList {
  const isAfter = (at: string): boolean => next !== undefined && at >= next;
  const touched = known.parts.filter(({ firstAt, lastAt }) => lastAt >= start && !isAfter(firstAt)).flatMap(unpack);
  const parts = [
    ...known.parts.filter(({ lastAt }) => lastAt < start),
    ...pack([...touched.filter(({ at }) => at < start), ...entries, ...touched.filter(({ at }) => isAfter(at))]),
    ...known.parts.filter(({ firstAt }) => isAfter(firstAt)),
  ];
  return {
    parts,
    length: lengthOf(parts),
    next: known.parts.some(({ lastAt }) => isAfter(lastAt)) ? known.next : next,
  };
}

/** At most `count` entries, beginning with the one at index `from`. */
export function entriesFrom({ parts }: EntryList, from: number, count: number): readonly Entry[] {
  const found: Entry[] = [];
  let skip = from;
  for (const part of parts) {
    if (found.length === count) break;
    if (skip < part.length) found.push(...unpack(part).slice(skip, skip + count - found.length));
    skip = Math.max(0, skip - part.length);
  }
  return found;
}

/** The index of the last entry that is not after `at`; -1 if there is none. */
export function indexOf({ parts }: EntryList, at: string): number {
  const before = parts.filter(({ firstAt }) => firstAt <= at);
  const part = before.pop();
  return part === undefined ? -1 : lengthOf(before) + unpack(part).findLastIndex((entry) => entry.at <= at);
}

function lengthOf(parts: readonly Part[]): number {
  return parts.reduce((sum, { length }) => sum + length, 0);
}

function pack(entries: readonly Entry[]): readonly Part[] {
  return Array.from({ length: Math.ceil(entries.length / PART_ENTRIES_MAX) }, (_, index) => {
    const own = entries.slice(index * PART_ENTRIES_MAX, (index + 1) * PART_ENTRIES_MAX);
    return { firstAt: own[0]?.at ?? '', lastAt: own.at(-1)?.at ?? '', length: own.length, json: JSON.stringify(own) };
  });
}

function unpack({ json }: Part): readonly Entry[] {
  return JSON.parse(json);
}
