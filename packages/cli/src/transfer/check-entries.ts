/** The first reading of an import, which finds everything that would stop it half way. */
import { type Client, ClientError } from '@kvorum/client';
import { TTL_MS_MAX } from '@kvorum/client/internal/kv/call-options.js';
import { hasTag, keyBytesMax, requestBytesCeiling, requestBytesMax } from '@kvorum/protocol';
import { isClaimOrJobKey } from '@kvorum/protocol/internal/recipe-keys.js';
import type { Progress } from '../progress.js';
import { RightsCheck } from './check-rights.js';
import { badInput, type Entries, type Entry, type Report, shown } from './entry.js';

export interface CheckOptions {
  readonly refusesRepeats: boolean;
  readonly skipExisting: boolean;
  /** Of the user's grants. */
  readonly borders: readonly Uint8Array[];
  readonly report: Report;
  readonly progress: Progress;
}

/** For a second reading, which has nothing new to tell. */
export const silence: Report = { skip: () => undefined, note: () => undefined };

const FILTER_BITS = 2 ** 27;
const FILTER_HASHES = 4;
const SUSPECTS_BYTES_MAX = 4 * 1024 * 1024;

/** Resolves with the number of entries. */
export async function checkEntries(
  client: Client,
  read: (report: Report) => Entries,
  options: CheckOptions,
): Promise<number> {
  const repeats = options.refusesRepeats ? new Repeats(() => read(silence)) : undefined;
  let count = 0;
  const rights = new RightsCheck(options.borders);
  let largest: Entry | undefined;
  let untagged: Entry | undefined;
  for await (const entries of read(options.report)) {
    for (const entry of entries) {
      const { key } = entry;
      checkLimits(entry);
      if (bytesOf(entry) > (largest === undefined ? requestBytesMax : bytesOf(largest))) largest = entry;
      repeats?.add(key);
      rights.add(key);
      if (untagged === undefined && isClaimOrJobKey(key.toString('latin1')) && !hasTag(key)) untagged = entry;
    }
    if (repeats?.isFull === true) await repeats.refuse();
    count += entries.length;
    options.progress.update(count);
  }
  await repeats?.refuse();
  await rights.refuse(client, options.skipExisting);
  if (largest !== undefined) await checkAccepted(client, largest);
  if (untagged !== undefined && (await isSharded(client, untagged.key))) {
    const message = `the key ${shown(untagged.key)} is from a queue, a lock or an election, which needs a {tag} in a sharded keyspace`;
    throw badInput(
      untagged.line,
      message,
      "Import such keys with --prefix '{app}/', and use them through kv.prefix('{app}/').",
    );
  }
  return count;
}

export function checkLimits({ key, value, expiresAtMs = 0, line }: Entry): void {
  if (key.length === 0) throw badInput(line, 'the key is empty');
  if (key.length > keyBytesMax)
    throw badInput(line, `the key ${shown(key)} has ${key.length} bytes; allowed: up to ${keyBytesMax}`);
  const bytes = key.length + value.length;
  if (bytes > requestBytesCeiling)
    throw badInput(
      line,
      `the key ${shown(key)} and its value have ${bytes} bytes; allowed: up to ${requestBytesCeiling}`,
    );
  if (expiresAtMs > TTL_MS_MAX && expiresAtMs - Date.now() > TTL_MS_MAX)
    throw badInput(line, `the key ${shown(key)} expires in more than 100 years`, 'Shorten or remove its expiry.');
}

function bytesOf({ key, value }: Entry): number {
  return key.length + value.length;
}

/** Only the cluster knows whether its limit is raised. It is asked with a branch that never runs. */
async function checkAccepted(client: Client, entry: Entry): Promise<void> {
  try {
    await client.txn().else().set(entry.key, entry.value).commit();
  } catch (error) {
    if (!(error instanceof ClientError) || error.code !== 'REQUEST_TOO_LARGE') throw error;
    const message = `the key ${shown(entry.key)} and its value have ${bytesOf(entry)} bytes, more than this cluster allows`;
    throw badInput(entry.line, message, 'Start its nodes with a larger --max-request-bytes.');
  }
}

/** Asks by a list, which needs no right beyond these keys. */
async function isSharded(client: Client, untagged: Buffer): Promise<boolean> {
  const list = client.list({ prefix: untagged, limit: 1, keysOnly: true });
  await list.toArray();
  try {
    await list.revision();
    return false;
  } catch (error) {
    if (error instanceof ClientError && error.code === 'CROSS_SLOT') return true;
    throw error;
  }
}

/** Finds a key that comes twice, in constant memory: a Bloom filter names suspects, and another reading decides. */
class Repeats {
  readonly #read: () => Entries;
  readonly #filter = new Uint8Array(FILTER_BITS / 8);
  readonly #suspects = new Set<string>();
  #bytes = 0;

  constructor(read: () => Entries) {
    this.#read = read;
  }

  get isFull(): boolean {
    return this.#bytes > SUSPECTS_BYTES_MAX;
  }

  add(key: Buffer): void {
    let [hash, step] = [0x811c9dc5, 0];
    for (const byte of key) {
      hash = Math.imul(hash ^ byte, 0x01000193);
      step = Math.imul(step + byte, 0x9e3779b1) ^ (step >>> 15);
    }
    let isNew = false;
    for (let round = 0; round < FILTER_HASHES; round += 1) {
      const bit = (hash + round * step) & (FILTER_BITS - 1);
      const bits = this.#filter[bit >> 3] ?? 0;
      isNew ||= (bits & (1 << (bit & 7))) === 0;
      this.#filter[bit >> 3] = bits | (1 << (bit & 7));
    }
    if (isNew) return;
    this.#suspects.add(key.toString('latin1'));
    this.#bytes += key.length;
  }

  /** Throws if a suspect comes twice. */
  async refuse(): Promise<void> {
    if (this.#suspects.size === 0) return;
    const lines = new Map<string, number | undefined>();
    for await (const entries of this.#read()) {
      for (const { key, line } of entries) {
        const name = key.toString('latin1');
        if (lines.has(name))
          throw badInput(
            line,
            `the key ${shown(key)} is also in line ${lines.get(name)}`,
            'To let the last value count: --keep-last',
          );
        if (this.#suspects.has(name)) lines.set(name, line);
      }
    }
    this.#suspects.clear();
    this.#bytes = 0;
  }
}
