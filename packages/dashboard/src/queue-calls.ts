/** Lets the client's queue code run in the browser: its reads and writes become HTTP requests of the signed-in user. */
import { type Bytes, toText } from '@kvorum/client/internal/base/bytes.js';
import { type KeyValue, listedRow } from '@kvorum/client/internal/base/key-value.js';
import { Deadline } from '@kvorum/client/internal/recipes/queue/helpers/deadline.js';
import type { QueueCall } from '@kvorum/client/internal/recipes/queue/formats/queue-prefix.js';
import type { QueueStore } from '@kvorum/client/internal/recipes/queue/reading/queue-store.js';
import { queueKey } from '@kvorum/protocol/internal/recipe-keys.js';
import { baseOf, binaryOf, bytesOf, endOf, percent, rangeQuery, type Row } from './key.js';
import { KEYS_PER_REQUEST } from './recipes.js';
import { request, requestJson, requestRows, rowsOf, sendTxn } from './request.js';

export interface Queue {
  readonly keyspace: string;
  /** What the client was given in `prefix()`. */
  readonly below: string;
  /** As in its keys. */
  readonly name: string;
  /** The prefix of its keys. */
  readonly prefix: string;
  /** The filter of its page. Counts, lists and actions for many jobs then cover only this group. */
  readonly group?: string | undefined;
}

/** Rows that can be large, by key. Of a job they have only the start. */
export type LargeRows = Map<string, Row>;

type Store = QueueStore['kv'];
type Range = Parameters<Store['list']>[0];

const clock = { nowMs: () => performance.now(), wallMs: () => Date.now() };

/**
 * @param known the large rows of an earlier call, which are not read again while they stay the same
 * @param used gets those of this call
 */
export function callOf(queue: Queue, known?: LargeRows, used?: LargeRows): QueueCall<QueueStore> {
  const { keyspace, prefix } = queue;
  const countOf = async (path: string): Promise<number> =>
    (await requestJson<{ count: number }>(`${path}&count`)).count;
  const kv: Store = {
    list: (range) => listOf(keyspace, range),
    count: (range) => countOf(pathOf(keyspace, range)),
    get: async (key, options) => (await kv.getMany([key], options))[0],
    getMany: manyReader(queue, known, used),
    txn: () => txnOf(keyspace),
  };
  const countShallow: QueueStore['countShallow'] = (range) => countOf(`${pathOf(keyspace, range)}&shallow`);
  return { deps: { kv, countShallow, clock }, prefix, deadline: new Deadline({ clock }) };
}

function listOf(keyspace: string, range: Range): ReturnType<Store['list']> {
  const { limit, keysOnly, lifetimes } = range;
  const options = `${limit ? `&limit=${limit}` : ''}${keysOnly ? '&keys' : ''}${lifetimes ? '&lifetimes' : ''}`;
  const response = request(pathOf(keyspace, range) + options);
  const revision = async (): Promise<number> => Number((await response).headers.get('X-Kvorum-Revision'));
  const toArray = async (): Promise<KeyValue[]> => {
    const [rows, at] = [await rowsOf(await response), await revision()];
    return rows.map((row) => keyValueOf(row, at));
  };
  return { revision, toArray };
}

/** One request for each key would be hundreds for a page of jobs. So keys that are wanted together share lists. */
function manyReader({ keyspace, prefix }: Queue, known?: LargeRows, used?: LargeRows): Store['getMany'] {
  const jobs = queueKey(prefix, 'jobs');
  const parked = queueKey(prefix, 'parked');
  const large = [jobs, parked, queueKey(prefix, 'dead'), queueKey(prefix, 'repeat'), queueKey(prefix, 'results')];
  const groups = new Map<string, { readonly keys: string[]; readonly rows: Promise<ReadonlyMap<string, Row>> }>();
  const get = async (key: string, revision: number | undefined): Promise<KeyValue | undefined> => {
    const folder = key.slice(0, key.lastIndexOf('/') + 1);
    const [id, isLarge] = [`${revision} ${folder}`, large.includes(folder)];
    const readGroup = (): Promise<ReadonlyMap<string, Row>> => {
      groups.delete(id);
      return readKeys(keyspace, group.keys, revision, isLarge);
    };
    const group = groups.get(id) ?? { keys: [], rows: Promise.resolve().then(readGroup) };
    groups.set(id, group);
    group.keys.push(binaryOf({ key }));
    let row = (await group.rows).get(binaryOf({ key }));
    if (row !== undefined && isLarge) {
      const path =
        pathOf(keyspace, { start: key, end: `${key}\0`, revision }) +
        (folder === jobs || folder === parked ? '&preview' : '');
      [row] = known?.get(key)?.modRevision === row.modRevision ? [known.get(key)] : await requestRows(path);
      if (row !== undefined) used?.set(key, row);
    }
    return row && keyValueOf(row, revision ?? 0);
  };
  return (keys, options) => Promise.all(keys.map((key) => get(textOf(key), options?.revision)));
}

/**
 * Lists from the first key that is still wanted. The lists get shorter while they bring mostly other keys.
 * @param keys binary strings, by which the result has its rows
 */
export async function readKeys(
  keyspace: string,
  keys: readonly string[],
  revision: number | undefined,
  keysOnly: boolean,
): Promise<ReadonlyMap<string, Row>> {
  const found = new Map<string, Row>();
  let left = keys.toSorted();
  for (let limit = Math.min(left.length, KEYS_PER_REQUEST); left.length > 0;) {
    const range = { start: bytesOf(left[0] ?? ''), end: bytesOf(`${left.at(-1)}\0`), revision };
    const rows = await requestRows(`${pathOf(keyspace, range)}&limit=${limit}${keysOnly ? '&keys' : ''}`);
    for (const row of rows) found.set(binaryOf(row), row);
    const last = rows[limit - 1];
    const reached = last && binaryOf(last);
    const next = reached === undefined ? -1 : left.findIndex((key) => key > reached);
    const rest = next < 0 ? [] : left.slice(next);
    limit = Math.min(2 * (left.length - rest.length), KEYS_PER_REQUEST);
    left = rest;
  }
  return found;
}

function txnOf(keyspace: string): ReturnType<Store['txn']> {
  const comparisons: object[] = [];
  const operations: object[] = [];
  return {
    if: (key, target, operator, operand) => comparisons.push({ key, operator, [target]: operand }),
    set: (key, value) => operations.push({ set: key, value }),
    delete: (key) => operations.push({ delete: key }),
    commit: async () => ({ succeeded: await sendTxn(keyspace, comparisons, operations) }),
  };
}

/** The queue's code gives no `start` or `end` outside its `prefix`. */
function pathOf(keyspace: string, { prefix = '', start, end, revision }: Range): string {
  const binary = (bytes: Bytes): string =>
    typeof bytes === 'string'
      ? binaryOf({ key: bytes })
      : Array.from(bytes, (byte) => String.fromCharCode(byte)).join('');
  const bounds = rangeQuery(binary(start ?? prefix), end === undefined ? endOf(binary(prefix)) : binary(end));
  const range = (start ?? end) === undefined ? `prefix=${percent(binary(prefix))}` : bounds;
  return `${baseOf(keyspace)}/kv/?${range}${revision === undefined ? '' : `&revision=${revision}`}`;
}

function keyValueOf(row: Row, revision: number): KeyValue {
  const { value, preview, size = 0, valueBase64, modRevision, createRevision = 0, version = 0, expiresAt } = row;
  const key = bytesOf(binaryOf(row));
  const text = value ?? (binaryOf({ key: preview ?? '' }).length < size ? `${preview ?? ''}…` : preview);
  const bytes = valueBase64 === undefined ? new TextEncoder().encode(text) : bytesOf(atob(valueBase64));
  const expiresAtMs = expiresAt === undefined ? 0 : Date.parse(expiresAt);
  return listedRow(key, { value: bytes, modRevision, createRevision, version, expiresAtMs }, revision);
}

function textOf(key: Bytes): string {
  return typeof key === 'string' ? key : toText(key);
}
