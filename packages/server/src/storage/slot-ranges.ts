/** Ranges of slots, as backups and the directories of shards record them, and as messages name them. */
import { slotCount } from '@kvorum/protocol';

/** From the first slot to the one after the last. */
export type Slots = readonly [number, number];

/** The slots of a keyspace's only shard. */
export const ALL_SLOTS: Slots = [0, slotCount];

export function areSameSlots(a: Slots, b: Slots): boolean {
  return a[0] === b[0] && a[1] === b[1];
}

export function haveSameWidth(a: Slots, b: Slots): boolean {
  return a[1] - a[0] === b[1] - b[0];
}

export function containsSlots(outer: Slots, inner: Slots): boolean {
  return outer[0] <= inner[0] && inner[1] <= outer[1];
}

/** Halves the slots, as splits do, until none of the `known` ranges is only a part of one. In ascending order. */
export function narrowestRanges(known: readonly Slots[], range = ALL_SLOTS): readonly Slots[] {
  const inside = known.filter((one) => containsSlots(range, one) && !areSameSlots(range, one));
  if (inside.length === 0) return [range];
  const middle = (range[0] + range[1]) / 2;
  return [...narrowestRanges(inside, [range[0], middle]), ...narrowestRanges(inside, [middle, range[1]])];
}

/** The range in parsed JSON; undefined if it is invalid. */
export function slotsOf(value: unknown): Slots | undefined {
  if (!Array.isArray(value) || value.length !== 2 || !value.every(Number.isInteger)) return undefined;
  const [first = 0, end = 0]: readonly number[] = value;
  return first >= 0 && first < end && end <= slotCount ? [first, end] : undefined;
}

/** Such as `slots 0-1023, 4096-8191`. The ranges are in ascending order; those that touch are joined. */
export function slotsText(ranges: readonly Slots[]): string {
  const firsts = ranges.filter(([first], at) => ranges[at - 1]?.[1] !== first);
  const lasts = ranges.filter(([, end], at) => ranges[at + 1]?.[0] !== end);
  return `slots ${firsts.map(([first], at) => `${first}-${(lasts[at]?.[1] ?? 0) - 1}`).join(', ')}`;
}
