/**
 * The key layout of a queue: which keys a job has, how its name is built, and which keys are deleted with it.
 *
 * All keys are `queues/QUEUE/KIND/NAME`, such as `queues/mail/jobs/NAME` for the value and `queues/mail/marks/NAME` for
 * the lock. The name begins with the job's position (due time, revision, random digits), so the keys under `jobs` sort
 * in the order of delivery.
 *
 * The name of a job in a group is `POSITION:ID%:GROUP`; see `groups.ts`.
 *
 * This is a stored format. Jobs that early versions stored have only the kinds `jobs`, `marks`, `tries` and `dead`, and
 * those versions left other kinds behind. So nothing may rely on the others being there, or having been cleaned up.
 */
import { escapeName, queueKey, unescapeName } from '@kvorum/protocol/internal/recipe-keys.js';
import type { KeyValue } from '../../../base/key-value.js';

export interface JobKeys {
  /** The last part of the keys. */
  readonly name: string;
  /** The id that `add` was given, or else the name. */
  readonly id: string;
  /** The group that `add` was given. */
  readonly group: string | undefined;
  /** Holds the value as JSON. */
  readonly job: string;
  /** Holds the value instead of `job`, while an earlier job of its group exists. */
  readonly parked: string | undefined;
  /**
   * Makes the job unavailable. The mark has a lease while a worker holds the job, and a ttl while the job is delayed.
   * In a backoff, the mark can hold `{ error, time, stack }` as JSON.
   */
  readonly mark: string;
  /** Each worker that takes the job writes this key, so its version is the number of takes. */
  readonly tries: string;
  /** Says which takes were no attempts; see {@link triesOf}. Only a job that was taken before can have this key. */
  readonly uncounted: string;
  /** Holds the job's {@link OwnOptions} as JSON, if the job has any. The key stays beside a dead letter. */
  readonly options: string;
  /**
   * Holds the dead letter: `{ value, error, time, stack, formerId }` as JSON. Letters that early versions stored have
   * no time or stack.
   */
  readonly dead: string;
  /** Exists beside a dead letter that has no room for the value. The value then stays in `job`, marked for ever. */
  readonly oversized: string;
  /** Tells later producers the time in this job's position; see `adder.ts`. Only some jobs have this key. */
  readonly order: string | undefined;
  /** The prefix of the `job` keys that share this `order` key. Undefined if the job was added alone. */
  readonly batch: string | undefined;
  /** Holds the name of a job that `add` was given an id or a group for. */
  readonly pointer: string | undefined;
  /** Holds what the running attempt has reported, as JSON. The key has the worker's lease. */
  readonly progress: string;
  /** Holds what the job returned as JSON, or nothing for undefined. The key is named by the id, and has a ttl. */
  readonly result: string;
  /**
   * Holds `{ code, message }` as JSON if the job has ended without its result. The key is named by the id, and has a
   * ttl.
   */
  readonly notice: string;
  /** Makes the job a member of a chain; see `chains.ts`. The key is named by the id. */
  readonly link: string;
}

/** How a job that no worker holds is stored. `oversized` is a dead letter whose value has stayed in `job`. */
type StoredState = 'waiting' | 'parked' | 'delayed' | 'dead' | 'oversized';
type KeyKind = Exclude<keyof JobKeys, 'name' | 'id' | 'group' | 'batch'>;

const anyState: readonly StoredState[] = ['waiting', 'parked', 'delayed', 'dead', 'oversized'];

/** The states in which a key is deleted with its job. `id` means all states, unless another job takes over the id. */
const deletedIn: Readonly<Record<KeyKind, readonly (StoredState | 'id')[]>> = {
  job: ['waiting', 'delayed', 'oversized'],
  dead: ['dead', 'oversized'],
  parked: ['parked'],
  mark: ['delayed', 'oversized'],
  tries: ['waiting', 'delayed'],
  oversized: ['oversized'],
  options: anyState,
  uncounted: ['waiting', 'delayed'],
  pointer: ['id'],
  result: ['id'],
  // Adding the id has already deleted the notice.
  notice: [],
  // Jobs can share an `order` key: see `order-keys.ts`.
  order: [],
  // The progress is deleted when the attempt ends.
  progress: [],
  // Without its link, a removed job would count as done.
  link: [],
};
const keyKinds = Object.keys(deletedIn) as KeyKind[];

/** A job's own options, which replace the options of the worker's queue. */
export interface OwnOptions {
  readonly attempts?: number | undefined;
  /** In milliseconds. */
  readonly backoff?: number | undefined;
}

/** What has become of the takes of a job. */
export interface Tries {
  /** The attempts, including one that is running. */
  readonly counted: number;
  /** The last version of `tries` whose worker reported an end, or 0. */
  readonly ended: number;
  /** The attempts whose worker reported a failure. */
  readonly failed: number;
  readonly wasSpared: boolean;
}

/** Where a job is in its queue. The fields are compared in this order. */
export interface Position {
  /** When the job is due, in milliseconds since 1970, less {@link PRIORITY_MS} for each level of its priority. */
  readonly timeMs: number;
  /** A revision from before the job was added. */
  readonly revision: number;
  /** A random number below 1, which tells concurrent producers apart. */
  readonly chance: number;
  /** Counts the jobs that are added together, from 1. The index is 0 for a job that is added alone. */
  readonly index: number;
}

/** The names that early versions stored begin with the same digits, so old and new jobs are in one order. */
const TIME_DIGITS = 9;
const TIME_MS_MAX = 36 ** TIME_DIGITS - 1;
const REVISION_DIGITS = 9;
const CHANCE_DIGITS = 8;
const CHANCES = 36 ** CHANCE_DIGITS;
const ALONE = '00000';
/** This is added to the index of a job that has become the head of its group. No call adds this many jobs. */
const MOVED_INDEX = 35 * 36 ** 4;
/** The length of all fields of a position together. */
export const POSITION_DIGITS = 31;
/** Chances that differ by this much have different digits. */
export const CHANCE_STEP = 2 / CHANCES;
export const PRIORITY_MAX = 9;
/** Five years. A priority is only an earlier time in the name, so a claim needs to know nothing of it. */
export const PRIORITY_MS = 5 * 365 * 86_400_000;
/**
 * No escaped id begins like these prefixes. Links and chains share the folder `ids`, because a stored role may have one
 * grant for each folder.
 */
const LINK = '%L';
const CHAIN = '%C';
/** The options of a job in a group are stored by its id, because its name changes when it becomes the head. */
const GROUP_OPTIONS = '%O';
/** Notices share the folder `uncounted`, because a full node still accepts its keys. */
const NOTICE = '%N';
/** The separator between a group and the rest of a name. No escaped name contains it. */
const SEPARATOR = '%:';
const ownName = /^([0-9a-z]{9})([0-9a-z]{17})([0-9a-z]{5})(?::(.+?)(?:%:(.+))?)?$/s;
const parkedName = /^~(.+?)%:(.+)$/s;
/** Jobs that follow each other often have the same time. */
let last = { time: '', orderName: '' };

/** @param stored the last part of one of the job's keys */
export function keysOf(prefix: string, stored: string): JobKeys {
  const name = stored.startsWith('~') ? stored.replace(parkedName, `$2${SEPARATOR}$1`) : stored;
  const [, time, rest, index = ALONE, escapedId, escapedGroup] = ownName.exec(name) ?? [];
  const group = escapedGroup && unescapeName(escapedGroup);
  const isMoved = group !== undefined && Number.parseInt(index, 36) >= MOVED_INDEX;
  if (time !== undefined && time !== last.time) last = { time, orderName: orderName(Number.parseInt(time, 36)) };
  return {
    name,
    id: escapedId === undefined ? name : unescapeName(escapedId),
    group,
    job: queueKey(prefix, 'jobs', name),
    parked: group && parkedPrefix(prefix, group) + name.slice(0, name.indexOf(SEPARATOR)),
    mark: queueKey(prefix, 'marks', name),
    tries: queueKey(prefix, 'tries', name),
    uncounted: queueKey(prefix, 'uncounted', name),
    options: group ? queueKey(prefix, 'ids', GROUP_OPTIONS + escapedId) : queueKey(prefix, 'options', name),
    dead: queueKey(prefix, 'dead', name),
    oversized: queueKey(prefix, 'oversized', name),
    // The time counts down, so that the latest one is the first key.
    order: isMoved
      ? undefined
      : time && queueKey(prefix, 'order', `${last.orderName}${rest}${group ? `${index}:` : ''}`),
    batch: index === ALONE || group ? undefined : queueKey(prefix, 'jobs', `${time}${rest}`),
    pointer: escapedId && queueKey(prefix, 'ids', escapedId),
    progress: queueKey(prefix, 'progress', name),
    result: queueKey(prefix, 'results', escapedId ?? name),
    notice: queueKey(prefix, 'uncounted', NOTICE + (escapedId ?? name)),
    link: queueKey(prefix, 'ids', LINK + (escapedId ?? name)),
  };
}

/**
 * The keys to delete with a job that is in one of these states. By default, the first two are `job` and `dead`, and
 * `parked` follows them.
 */
export function keysToDelete(keys: JobKeys, states: readonly (StoredState | 'id')[] = anyState): string[] {
  const wanted = states.filter((state) => state !== 'id' || keys.pointer !== undefined);
  const kinds = keyKinds.filter((kind) => deletedIn[kind].some((state) => wanted.includes(state)));
  return kinds.flatMap((kind) => keys[kind] ?? []);
}

/** The name of a new job. */
export function nameAt({ timeMs, revision, chance, index }: Position, id: string | undefined, group?: string): string {
  const random = randomDigits(chance, CHANCE_DIGITS);
  const position = `${digits(timeMs, TIME_DIGITS)}${digits(revision, REVISION_DIGITS)}${random}${digits(index, ALONE.length)}`;
  return nameWith(position, id, group);
}

/** @param position the first {@link POSITION_DIGITS} characters of a name */
export function nameWith(position: string, id: string | undefined, group?: string): string {
  if (group !== undefined) return `${position}:${escapeName(id ?? position)}${SEPARATOR}${escapeName(group)}`;
  return id === undefined ? position : `${position}:${escapeName(id)}`;
}

/**
 * The name of a parked job that moves to `place` as the head of its group. The name's random digits say how long before
 * that time the job was added. The digits count down, so that the older of two heads comes first.
 */
export function headNameAt(place: Omit<Position, 'chance'>, { name, id, group }: JobKeys): string {
  const waitedMs = Math.max(0, place.timeMs - (timeIn(name) ?? place.timeMs));
  const chance = (CHANCES - 0.5 - waitedMs) / CHANCES;
  return nameAt({ ...place, chance, index: MOVED_INDEX + place.index }, id, group);
}

/** Whether the job was parked, and has become the head of its group. Only such a job of a group has no `order` key. */
export function isMovedHead({ group, order }: JobKeys): boolean {
  return group !== undefined && order === undefined;
}

export function isAddedAlone(name: string): boolean {
  return name.startsWith(ALONE, POSITION_DIGITS - ALONE.length);
}

/** The time in the name that a job had when it was added. */
export function addedTimeIn(name: string): number | undefined {
  const [, time = '', rest = '', index = ALONE] = ownName.exec(name) ?? [];
  if (Number.parseInt(index, 36) < MOVED_INDEX) return timeIn(name);
  return Number.parseInt(time, 36) - (CHANCES - 1 - Number.parseInt(rest.slice(REVISION_DIGITS), 36));
}

/**
 * A name of 17 characters, for a job that has no room for another. It comes after all names from
 * {@link nameAt} with the same time.
 */
export function shortNameAt({ timeMs, chance }: Pick<Position, 'timeMs' | 'chance'>): string {
  return `${digits(timeMs, TIME_DIGITS)}z${randomDigits(chance, CHANCE_DIGITS - 1)}`;
}

/**
 * The name in a key that begins with `start`. Undefined for other keys, such as those of a queue with a longer name.
 */
export function nameIn(key: string, start: string): string | undefined {
  return key.startsWith(start) && !key.includes('/', start.length) ? key.slice(start.length) : undefined;
}

/** {@link JobKeys.pointer} of the job with this id. */
export function pointerOf(prefix: string, id: string): string {
  return queueKey(prefix, 'ids', escapeName(id));
}

/** {@link JobKeys.result} of the job with this id. */
export function resultOf(prefix: string, id: string): string {
  return queueKey(prefix, 'results', escapeName(id));
}

/** {@link JobKeys.notice} of the job with this id. */
export function noticeOf(prefix: string, id: string): string {
  return queueKey(prefix, 'uncounted', NOTICE + escapeName(id));
}

/** {@link JobKeys.link} of the job with this id. */
export function linkOf(prefix: string, id: string): string {
  return queueKey(prefix, 'ids', LINK + escapeName(id));
}

/** Holds the chain that began with this id. */
export function chainKey(prefix: string, id: string): string {
  return queueKey(prefix, 'ids', CHAIN + escapeName(id));
}

/** Holds the name of the group's first job. */
export function groupKey(prefix: string, group: string): string {
  return queueKey(prefix, 'groups', escapeName(group));
}

/**
 * The prefix of a group's {@link JobKeys.parked} keys. Their names sort after the names in `jobs`, so one cursor serves
 * both folders.
 */
export function parkedPrefix(prefix: string, group: string): string {
  return queueKey(prefix, 'parked', `~${escapeName(group)}${SEPARATOR}`);
}

/**
 * The queue is paused while this key exists. With one part less, the pause key of a queue `Q/jobs` would be a job of
 * `Q`.
 */
export function pauseKey(prefix: string): string {
  return queueKey(prefix, 'pause', 'all');
}

/** Holds a repeating job. */
export function repeatKey(prefix: string, name: string): string {
  return queueKey(prefix, 'repeat', escapeName(name));
}

export function ownOptionsOf(options: KeyValue | undefined): OwnOptions {
  return { attempts: numberIn(options, 'attempts') || undefined, backoff: numberIn(options, 'backoff') };
}

/**
 * `uncounted` holds `{ count, ended, failed, spared }` as JSON. In the stored data of early versions, it can have only
 * the first two, or be left over from before `tries` was deleted.
 */
export function triesOf(tries: KeyValue | undefined, uncounted: KeyValue | undefined): Tries {
  const row = tries && uncounted && uncounted.modRevision >= tries.createRevision ? uncounted : undefined;
  const [count = 0, ended = 0, failed, spared] = ['count', 'ended', 'failed', 'spared'].map((field) =>
    numberIn(row, field),
  );
  return {
    counted: Math.max(0, (tries?.version ?? 0) - count),
    ended,
    failed: failed ?? Math.max(0, ended - count),
    wasSpared: spared === 1,
  };
}

/** Undefined unless the field is an integer from 0: a key that was edited by hand must not stop the queue. */
function numberIn(row: KeyValue | undefined, field: string): number | undefined {
  try {
    const number = row?.json<Record<string, unknown>>()[field];
    return typeof number === 'number' && Number.isSafeInteger(number) && number >= 0 ? number : undefined;
  } catch {
    return undefined;
  }
}

/** The time in the name of an {@link JobKeys.order} key, or 0 if it has none. */
export function timeOfOrder(name: string): number {
  const [, countdown] = ownName.exec(name + ALONE) ?? [];
  return countdown === undefined ? 0 : TIME_MS_MAX - Number.parseInt(countdown, 36);
}

/** The time with which a name begins. A name that was written by hand may have none. */
export function timeIn(name: string): number | undefined {
  return /^[0-9][0-9a-z]{8}/.test(name) ? Number.parseInt(name.slice(0, TIME_DIGITS), 36) : undefined;
}

/** How the names of jobs with this time begin. */
export function timeName(timeMs: number): string {
  return digits(timeMs, TIME_DIGITS);
}

/** How the names of {@link JobKeys.order} keys with this time begin. */
export function orderName(timeMs: number): string {
  return timeName(TIME_MS_MAX - timeMs);
}

/** How the names of {@link JobKeys.order} keys with this time and revision begin. */
export function orderNameAt({ timeMs, revision }: Pick<Position, 'timeMs' | 'revision'>): string {
  return orderName(timeMs) + digits(revision, REVISION_DIGITS);
}

/** The last time in a position that counts as this priority. */
export function priorityEndMs(priority: number, nowMs: number): number {
  return Math.max(0, nowMs - (priority - 0.5) * PRIORITY_MS);
}

/**
 * What the time in a name means. A name that was written by hand may have none.
 * @param aboutMs when the job is due, to within two years
 */
export function placeOf(name: string, aboutMs: number): { readonly priority: number; readonly dueAtMs?: number } {
  if (!/^[0-9][0-9a-z]{16}/.test(name)) return { priority: 0 };
  const timeMs = addedTimeIn(name) ?? 0;
  const priority = Math.max(0, Math.min(PRIORITY_MAX, Math.round((aboutMs - timeMs) / PRIORITY_MS)));
  return { priority, dueAtMs: timeMs + priority * PRIORITY_MS };
}

function randomDigits(chance: number, length: number): string {
  return digits(Math.floor(chance * 36 ** length), length);
}

export function digits(number: number | bigint, length: number): string {
  return number.toString(36).padStart(length, '0');
}
