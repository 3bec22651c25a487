/**
 * A backup file. With only `default` in it, it is one snapshot stream (snapshot-format.ts).
 * Otherwise it is a manifest, and then the parts of each keyspace of the manifest, in its order. They cover
 * the keyspace's slots in ascending order, each slot exactly once:
 *
 * ```
 * record {keyspaces: [{name, replicas, isSharded, …}]}   the manifest
 * record {keyspace, shard, slots}, snapshot stream  the data of a shard
 * the same with isWider: true, in format 3          that of its ancestor; only the keys of these slots count
 * record {keyspace, slots, problem}                 these slots were not available; without `slots`: all
 * record {keyspace, isDropped: true}                it was dropped during the backup; its earlier parts do not count
 * ```
 * A record looks like the start of a stream of format 2 for shard 0, which is never backed up: the magic, and a header
 * section with JSON. So no reader of a single stream takes a part of the file for the whole.
 * A manifest with a quota, settings of splits or shards of unequal width has format 3, so that versions without these
 * refuse the file. So has the record of a shard whose parent has split after the manifest was written.
 * Both kinds of file may have the ending that etcd's tools need (etcd-ending.ts).
 */
import { readU32, writeU32 } from '@kvorum/core/base/bytes.js';
import { QUOTA_BYTES_MAX, type Quota, WHEN_FULL } from '@kvorum/core/kv/meta.js';
import { isKeyspaceName, slotCount } from '@kvorum/protocol';
import { isCount, isObject, type JsonObject } from '../checksummed-file.js';
import { ETCD_ENDING_BYTES_MAX, EtcdEnding } from './etcd-ending.js';
import { ALL_SLOTS, haveSameWidth, type Slots, slotsOf, slotsText } from '../slot-ranges.js';
import {
  BACKUP_FORMAT,
  QUOTAS_FORMAT,
  SECTION,
  SECTION_HEADER_BYTES,
  SectionReader,
  sealSection,
  SNAPSHOT_CHUNK_BYTES_MAX,
  SNAPSHOT_MAGIC,
  SnapshotError,
} from './snapshot-format.js';

/** As many as a keyspace can have shards. */
const PARTS_MAX = 256;
const PAYLOAD_AT = SNAPSHOT_MAGIC.length + SECTION_HEADER_BYTES;
const JSON_AT = PAYLOAD_AT + 8;

/** What is needed to create a keyspace again. */
export interface KeyspaceSettings {
  /** The name of the keyspace. */
  readonly name: string;
  /** 0 for `default`, which is on every node. */
  readonly replicas: number;
  /** Set if it was created with `shards`. */
  readonly isSharded?: true | undefined;
  /** Its size limit, if it has one. */
  readonly quota?: Quota | undefined;
  /** Its shards split until there are at least so many. */
  readonly targetShards?: number | undefined;
  /** A shard with more live bytes splits. */
  readonly splitAtBytes?: number | undefined;
}

/** What a file without a manifest has. */
export const DEFAULT_PART = { name: 'default', replicas: 0, shard: 1 } as const;

/** A keyspace that a backup should have, but does not. */
export interface MissingKeyspace extends KeyspaceSettings {
  /** Why it could not be saved. */
  readonly problem: string;
}

/** Slots of a keyspace whose data a backup lacks. */
export interface MissingPart extends MissingKeyspace {
  readonly slots: Slots;
}

/** The data of a shard in a backup. */
export interface BackupPart extends KeyspaceSettings {
  readonly slots: Slots;
  readonly shard: number;
  /** Its stream has other slots, too, because it is from before a split. */
  readonly isWider?: boolean;
  /** Where the part begins in the file, and where its stream does. */
  readonly start: number;
  readonly streamStart: number;
  /** The snapshot stream. Read it to its end before asking for the next part. */
  readonly chunks: AsyncIterable<Uint8Array>;
  /** Where it ends, once `chunks` is read. */
  readonly end: () => number;
}

/** Without further fields. */
export function settingsOf(keyspace: KeyspaceSettings): KeyspaceSettings {
  const { name, replicas, isSharded, quota, targetShards, splitAtBytes } = keyspace;
  const splits = { ...(targetShards && { targetShards }), ...(splitAtBytes && { splitAtBytes }) };
  return { name, replicas, ...(isSharded && { isSharded }), ...(quota && { quota }), ...splits };
}

/** For parsed JSON. */
export function isQuota(value: unknown): value is Quota {
  const { maxBytes, whenFull } = isObject(value) ? value : {};
  return isCount(maxBytes, 1) && maxBytes <= QUOTA_BYTES_MAX && WHEN_FULL.some((one) => one === whenFull);
}

/** @param parts keyspaces, or all their shards in the order of the file */
export function manifestRecord(parts: readonly (KeyspaceSettings & { readonly slots?: Slots })[]): Uint8Array {
  const keyspaces = parts.filter(({ slots = ALL_SLOTS }) => slots[0] === 0);
  const isUneven = parts.some(
    ({ slots = ALL_SLOTS }, at) => slots[0] > 0 && !haveSameWidth(slots, parts[at - 1]?.slots ?? slots),
  );
  const isNew = keyspaces.some((one) => (one.quota ?? one.targetShards ?? one.splitAtBytes) !== undefined);
  const format = isNew || isUneven ? QUOTAS_FORMAT : BACKUP_FORMAT;
  return encodeRecord({ keyspaces: keyspaces.map(manifestEntry) }, format);
}

/**
 * `evict-oldest` is written as `evict` with a further field: stored backups have it so, and the command of 0.7.0
 * verifies each backup that it makes.
 */
function manifestEntry(keyspace: KeyspaceSettings): object {
  const settings = settingsOf(keyspace);
  if (settings.quota?.whenFull !== 'evict-oldest') return settings;
  return { ...settings, quota: { ...settings.quota, whenFull: 'evict' }, evictsOldest: true };
}

/** Precedes the snapshot stream of a shard. */
export function shardRecord(keyspace: string, shard: number, slots = ALL_SLOTS, isWider = false): Uint8Array {
  if (isWider) return encodeRecord({ keyspace, shard, slots, isWider }, QUOTAS_FORMAT);
  return encodeRecord({ keyspace, shard, slots });
}

/** The same for a shard that the manifest did not count on. */
export function childRecord(keyspace: string, shard: number, slots: Slots): Uint8Array {
  return encodeRecord({ keyspace, shard, slots }, QUOTAS_FORMAT);
}

export function missingRecord({ name, problem }: MissingKeyspace, slots = ALL_SLOTS): Uint8Array {
  return encodeRecord({ keyspace: name, slots, problem });
}

export function droppedRecord(keyspace: string): Uint8Array {
  return encodeRecord({ keyspace, isDropped: true });
}

/**
 * Splits a backup into its parts. The caller checks their streams. The parts of a keyspace end before the last slot
 * only if it was dropped. `onNames` gets the names of all keyspaces before the first part. @throws SnapshotError
 */
export async function* readParts(
  chunks: AsyncIterable<Uint8Array>,
  onNames?: (names: readonly string[]) => void,
): AsyncGenerator<BackupPart | MissingPart> {
  const source = chunks[Symbol.asyncIterator]();
  const input = new ByteReader(source);
  const end = (): number => input.position;
  try {
    if (!isRecord(await input.peek(JSON_AT))) {
      onNames?.([DEFAULT_PART.name]);
      yield { ...DEFAULT_PART, slots: ALL_SLOTS, start: 0, streamStart: 0, end, chunks: readOnlyStream(input) };
      return;
    }
    const keyspaces = keyspaceSettingsOf((await readRecord(input))['keyspaces']);
    if (keyspaces === undefined) throw damaged('invalid list of keyspaces');
    onNames?.(keyspaces.map(({ name }) => name));
    for (const keyspace of keyspaces) yield* readKeyspace(input, keyspace);
    if (!(await input.isAtEnd())) throw damaged('there is data after the end');
  } finally {
    await source.return?.();
  }
}

async function* readKeyspace(input: ByteReader, keyspace: KeyspaceSettings): AsyncGenerator<BackupPart | MissingPart> {
  for (let next = 0, parts = 1; next < slotCount; parts += 1) {
    const start = input.position;
    const { keyspace: name, shard, slots: given, problem, isDropped, isWider } = await readRecord(input);
    if (name !== keyspace.name)
      throw damaged(
        `the keyspace "${keyspace.name}" ${next === 0 ? 'is not in its place' : `ends before slot ${next}`}`,
      );
    if (isDropped === true) return;
    const slots = slotsOf(given ?? ALL_SLOTS);
    if (slots === undefined || parts > PARTS_MAX || (keyspace.isSharded !== true && slots[1] !== slotCount))
      throw damaged(`invalid slots in the keyspace "${name}"`);
    if (slots[0] !== next) {
      const [what, range] =
        slots[0] > next
          ? ['lacks', [next, slots[0]] as const]
          : ['repeats', [slots[0], Math.min(next, slots[1])] as const];
      throw damaged(`the keyspace "${name}" ${what} ${slotsText([range])}`);
    }
    next = slots[1];
    if (typeof problem === 'string') yield { ...keyspace, slots, problem };
    else if (!isCount(shard, 1)) throw damaged(`invalid header of the keyspace "${name}"`);
    else {
      const place = { start, streamStart: input.position, end: () => input.position };
      yield { ...keyspace, shard, slots, isWider: isWider === true, ...place, chunks: readStream(input) };
    }
  }
}

/** The list in parsed JSON; undefined if it is invalid. */
export function keyspaceSettingsOf(value: unknown): readonly KeyspaceSettings[] | undefined {
  if (!Array.isArray(value)) return undefined;
  const found = new Map<string, KeyspaceSettings>();
  for (const item of value) {
    const { name, replicas, isSharded, quota, evictsOldest, targetShards, splitAtBytes } = isObject(item) ? item : {};
    if (!isKeyspaceName(name) || found.has(name)) return undefined;
    if (!isCount(replicas, name === DEFAULT_PART.name ? 0 : 1)) return undefined;
    if (quota !== undefined && !isQuota(quota)) return undefined;
    if (targetShards !== undefined && !(isCount(targetShards, 1) && PARTS_MAX % targetShards === 0)) return undefined;
    if (splitAtBytes !== undefined && !isCount(splitAtBytes, 1)) return undefined;
    const named: Quota | undefined = quota && evictsOldest === true ? { ...quota, whenFull: 'evict-oldest' } : quota;
    const limits = { quota: named, targetShards, splitAtBytes };
    found.set(name, settingsOf({ name, replicas, ...limits, isSharded: isSharded === true || undefined }));
  }
  return [...found.values()];
}

function encodeRecord(content: object, format = BACKUP_FORMAT): Uint8Array {
  const record = Buffer.concat([
    SNAPSHOT_MAGIC,
    new Uint8Array(SECTION_HEADER_BYTES + 8),
    Buffer.from(JSON.stringify(content)),
  ]);
  writeU32(record, PAYLOAD_AT, format);
  sealSection(record.subarray(SNAPSHOT_MAGIC.length), SECTION.header, 0, 0);
  return record;
}

function isRecord(head: Uint8Array): boolean {
  return (
    head.length === JSON_AT &&
    [BACKUP_FORMAT, QUOTAS_FORMAT].includes(readU32(head, PAYLOAD_AT)) &&
    readU32(head, PAYLOAD_AT + 4) === 0
  );
}

async function readRecord(input: ByteReader): Promise<JsonObject> {
  const head = await input.peek(JSON_AT);
  if (head.length < JSON_AT) throw incomplete();
  if (!isRecord(head)) throw damaged('the header of a keyspace is missing');
  const sections = new SectionReader();
  const payloads: Uint8Array[] = [];
  for await (const piece of input.take(PAYLOAD_AT + readU32(head, SNAPSHOT_MAGIC.length + 8)))
    sections.push(piece, ({ payload }) => payloads.push(payload));
  const [payload] = payloads;
  if (payload === undefined) throw incomplete();
  try {
    const content: unknown = JSON.parse(new TextDecoder().decode(payload.subarray(8)));
    return isObject(content) ? content : {};
  } catch (error) {
    throw new SnapshotError('SNAPSHOT_DAMAGED', 'invalid header', error);
  }
}

/** Passes on sections up to a trailer. Whatever is wrong with them, their decoder finds. */
async function* readStream(input: ByteReader): AsyncGenerator<Uint8Array> {
  yield* input.take(SNAPSHOT_MAGIC.length);
  for (;;) {
    const head = await input.peek(SECTION_HEADER_BYTES);
    if (head.length < SECTION_HEADER_BYTES) return;
    const isLast = readU32(head, 0) === SECTION.trailer;
    yield* input.take(SECTION_HEADER_BYTES + Math.min(readU32(head, 8), SNAPSHOT_CHUNK_BYTES_MAX));
    if (isLast) return;
  }
}

/** The stream of a file without a manifest. Its decoder refuses whatever follows it. */
async function* readOnlyStream(input: ByteReader): AsyncGenerator<Uint8Array> {
  yield* readStream(input);
  if (!(await input.isAtEnd())) yield* input.take(Number.POSITIVE_INFINITY);
}

/** Reads by length from chunks of any size. A chunk is not used after the next one was asked for. */
class ByteReader {
  position = 0;
  readonly #ending = new EtcdEnding();
  readonly #source: AsyncIterator<Uint8Array>;
  #rest: Uint8Array = new Uint8Array(0);

  constructor(source: AsyncIterator<Uint8Array>) {
    this.#source = source;
  }

  /** The next bytes, which stay unread; fewer only at the end. */
  async peek(count: number): Promise<Uint8Array> {
    while (this.#rest.length < count) {
      this.#rest = Uint8Array.from(this.#rest);
      const next = await this.#source.next();
      if (next.done === true) break;
      this.#rest = this.#rest.length === 0 ? next.value : Buffer.concat([this.#rest, next.value]);
    }
    return this.#rest.subarray(0, count);
  }

  /** Whether nothing follows, or only what etcd's tools need. */
  async isAtEnd(): Promise<boolean> {
    const rest = await this.peek(ETCD_ENDING_BYTES_MAX + 1);
    return rest.length === 0 || this.#ending.bytes().equals(rest);
  }

  /** The next bytes in pieces; fewer only at the end. */
  async *take(count: number): AsyncGenerator<Uint8Array> {
    for (let left = count; left > 0 && (await this.peek(1)).length > 0;) {
      const piece = this.#rest.subarray(0, Math.min(left, this.#rest.length));
      this.#rest = this.#rest.subarray(piece.length);
      this.position += piece.length;
      this.#ending.add(piece);
      left -= piece.length;
      yield piece;
    }
  }
}

function damaged(reason: string): SnapshotError {
  return new SnapshotError('SNAPSHOT_DAMAGED', reason);
}

function incomplete(): SnapshotError {
  return new SnapshotError('SNAPSHOT_INCOMPLETE', 'the end is missing');
}
