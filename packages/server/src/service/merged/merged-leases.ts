/**
 * The leases of a sharded keyspace: one range of slots after the other, each in the order of the places in its table.
 * A range is a shard when the list reaches it. Leases keep their places in a split, so the list then goes on in all
 * children at once, ordered by place and then by child.
 *
 * A cursor has, from its lowest bits on: the range's `parts` (6 bits), the rest of its first slot (8), the place (21),
 * and `skipped`. The range is one of 2^(parts - 1) equal ones. `parts` is 0 at its start.
 */
import { slotCount } from '@kvorum/protocol';
import { halvesOf, SHARDS_MAX } from '../../registry/placement.js';
import type { LeaseInfo, LeaseListOptions, LeasePage } from '../kv-service.js';
import { invalidCursor, type Slots, widthOf } from './cursor.js';
import { fromAllShards, type Shards } from './shards.js';

const WIDTH_MIN = slotCount / SHARDS_MAX;
/** More than a table of leases has. */
const PLACES = 2 ** 21;
const PAGE_LEASES_MAX = 1_000;

export interface LeasesRequest extends LeaseListOptions {
  readonly withPlaces?: boolean | undefined;
}

export interface PlacedPage extends LeasePage {
  /** Of each lease. Only with `withPlaces`. */
  readonly places?: readonly number[];
}

type LeaseShards = Pick<Shards<LeasesRequest, AsyncIterable<PlacedPage>>, 'slots' | 'run'>;

/** Where a list is in its range. */
interface Point {
  readonly place: number;
  /** The children with so many of the range's first slots are past this place. */
  readonly skipped: number;
  /** Undefined where the page of a child ends. */
  readonly lease?: LeaseInfo;
}

export async function* mergedLeases(shards: LeaseShards, request: LeaseListOptions): AsyncGenerator<LeasePage> {
  let left = request.limit || Number.POSITIVE_INFINITY;
  for (let cursor: number | undefined = request.cursor ?? 0; cursor !== undefined && left > 0;) {
    const page: LeasePage = await pageAt(shards, cursor, Math.min(left, PAGE_LEASES_MAX));
    left -= page.leases.length;
    ({ cursor } = page);
    yield page;
  }
}

async function pageAt(shards: LeaseShards, cursor: number, limit: number): Promise<LeasePage> {
  const range = rangeOf(cursor, shards.slots);
  const above = Math.floor(cursor / slotCount);
  const from: Point = { place: above % PLACES, skipped: Math.floor(above / PLACES) };
  const pointsOf = async (slots: Slots): Promise<Point[]> => {
    const skipped = slots[0] - range[0];
    const first = from.place + (skipped < from.skipped ? 1 : 0);
    for await (const page of await shards.run(slots, { cursor: first, limit, withPlaces: true })) {
      const points = page.leases.map((lease, at): Point => ({ place: page.places?.[at] ?? first, skipped, lease }));
      return page.cursor === undefined ? points : [...points, { place: page.cursor, skipped }];
    }
    return [];
  };
  // The sort is stable, so children stay in their order.
  const points = (await fromAllShards([range], pointsOf)).flat().sort((a, b) => a.place - b.place);
  const leases: LeaseInfo[] = [];
  for (const point of points) {
    if (point.lease === undefined || leases.length === limit) return { leases, cursor: cursorOf(range, point) };
    leases.push(point.lease);
  }
  return { leases, cursor: range[1] < slotCount ? range[1] : undefined };
}

function cursorOf(range: Slots, { place, skipped }: Point): number {
  return (skipped * PLACES + place) * slotCount + range[0] + 32 - Math.clz32(slotCount / widthOf(range));
}

function rangeOf(cursor: number, known: readonly Slots[]): Slots {
  const parts = cursor % WIDTH_MIN;
  const first = (cursor % slotCount) - parts;
  if (parts > 0) {
    const width = slotCount / 2 ** (parts - 1);
    if (width < WIDTH_MIN || first % width !== 0) throw invalidCursor();
    return [first, first + width];
  }
  // This node may not know yet of the split that has made a shard begin here.
  const within = (ranges: readonly Slots[]): Slots => {
    const range = ranges.find(([, end]) => first < end);
    if (range === undefined) throw invalidCursor();
    return range[0] === first ? range : within(halvesOf(range));
  };
  return within(known);
}
