/** The second reading of an import, which writes the keys, or only looks which of them exist. */
import { type Client, ClientError, type SetResult, type Txn } from '@kvorum/client';
import { StepSize, stepsOf } from '@kvorum/client/internal/base/step-size.js';
import { throwFirstError } from '@kvorum/client/internal/kv/many.js';
import { chunksOf } from '@kvorum/client/internal/recipes/queue/helpers/batches.js';
import { copyPasses, copyPassOf, recipeFolders } from '@kvorum/protocol/internal/recipe-keys.js';
import type { Entries, Entry } from './entry.js';

/** What became of a key. `written`: a user who may not read it does not learn whether it was new. */
export type Outcome = 'created' | 'overwritten' | 'written' | 'existing' | 'expired';

export interface WriteFlags {
  readonly dryRun?: boolean;
  readonly skipExisting?: boolean;
}

/** An entry, and its key with one character for each byte. */
type Named = readonly [name: string, entry: Entry];

const PART_KEYS_MAX = 4096;
const PART_BYTES_MAX = 4 * 1024 * 1024;
/** A dry run receives the values that exist, whose size it cannot know. */
const LOOKS_MAX = 256;
const RECIPE_FOLDERS: readonly string[] = Object.values(recipeFolders);
/** Some keys of a transaction that is refused for these reasons may still be written alone. */
const REFUSALS: ReadonlySet<string> = new Set(['CROSS_SLOT', 'NO_SPACE', 'PERMISSION_DENIED', 'REQUEST_TOO_LARGE']);

/** One part of the source is written, in steps, while the next is read. Stops after the first step with a failure. */
export async function writeEntries(
  client: Client,
  read: () => Entries,
  flags: WriteFlags,
  onDone: (outcome: Outcome, key: Buffer) => void,
): Promise<void> {
  const size = new StepSize();
  const writer = new ChunkWriter(client, flags, onDone);
  const writePart = async (part: readonly Named[]): Promise<void> => {
    for (const step of stepsOf({ nowMs: () => performance.now() }, part, bytesOf, part.length, size)) {
      const chunks = chunksOf(step, (named) => ({ operations: 1, characters: bytesOf(named) }));
      throwFirstError(await Promise.allSettled(Array.from(chunks, (chunk) => writer.write(chunk))));
    }
  };
  let running: Promise<PromiseSettledResult<void>[]> = Promise.resolve([]);
  for await (const part of partsWithJobsLast(read, flags.dryRun === true ? LOOKS_MAX : PART_KEYS_MAX)) {
    throwFirstError(await running);
    running = Promise.allSettled([writePart(part)]);
  }
  throwFirstError(await running);
}

function bytesOf([, { key, value }]: Named): number {
  return key.length + value.length;
}

/** Writes many keys in one transaction, which takes less CPU than single writes. If that is refused, writes each alone. */
class ChunkWriter {
  readonly #client: Client;
  readonly #flags: WriteFlags;
  readonly #onDone: (outcome: Outcome, key: Buffer) => void;
  #hasSeveralSlots = false;

  constructor(client: Client, flags: WriteFlags, onDone: (outcome: Outcome, key: Buffer) => void) {
    this.#client = client;
    this.#flags = flags;
    this.#onDone = onDone;
  }

  async write(chunk: readonly Named[]): Promise<void> {
    const nowMs = Date.now();
    const writes: Write[] = [];
    let isAlone = this.#hasSeveralSlots || this.#flags.dryRun === true;
    for (const [name, { key, value, expiresAtMs }] of chunk) {
      const leftMs = expiresAtMs === undefined ? undefined : expiresAtMs - nowMs;
      // As a plain number, the client would take 57 years for a timestamp.
      const ttl = leftMs === undefined ? undefined : `${leftMs}ms`;
      const ifAbsent = this.#flags.skipExisting === true || copyPassOf(name, value) === 'groups';
      // Recipes compare the revisions of their keys. For example, a job with two equal ones counts as active.
      isAlone ||= RECIPE_FOLDERS.some((folder) => name.includes(folder));
      if (leftMs !== undefined && leftMs <= 0) this.#onDone('expired', key);
      else writes.push({ key, value, ttl, ifAbsent });
    }
    if (!isAlone && writes.length > 1 && (await this.#writeTogether(writes))) return;
    const alone = writes.map(async (write) => this.#onDone(await this.#writeAlone(write), write.key));
    throwFirstError(await Promise.allSettled(alone));
  }

  /** False if nothing was written. */
  async #writeTogether(writes: readonly Write[]): Promise<boolean> {
    const txn: Txn = this.#client.txn();
    for (const { key, value, ttl, ifAbsent } of writes) {
      if (ifAbsent) txn.if(key, 'version', '=', 0);
      txn.set(key, value, { ttl });
    }
    try {
      const { succeeded, results } = await txn.commit();
      if (succeeded)
        for (const [at, { key }] of writes.entries()) this.#onDone(outcomeOf(results[at] as SetResult), key);
      return succeeded;
    } catch (error) {
      if (!(error instanceof ClientError) || !REFUSALS.has(error.code) || error.mayHaveHappened) throw error;
      this.#hasSeveralSlots ||= error.code === 'CROSS_SLOT';
      return false;
    }
  }

  async #writeAlone({ key, value, ttl, ifAbsent }: Write): Promise<Outcome> {
    if (this.#flags.dryRun === true) {
      if ((await this.#client.get(key)) === undefined) return 'created';
      return ifAbsent ? 'existing' : 'overwritten';
    }
    try {
      return outcomeOf(await this.#client.set(key, value, { ttl, ifAbsent }));
    } catch (error) {
      if (error instanceof ClientError && error.code === 'CONDITION_FAILED') return 'existing';
      throw error;
    }
  }
}

interface Write extends Pick<Entry, 'key' | 'value'> {
  readonly ttl: string | undefined;
  readonly ifAbsent: boolean;
}

function outcomeOf({ version }: SetResult): Outcome {
  if (version === 0) return 'written';
  return version === 1 ? 'created' : 'overwritten';
}

/** A worker takes a job at once unless the key with its delay is there. So jobs and groups get readings of their own. */
async function* partsWithJobsLast(read: () => Entries, keysMax: number): AsyncGenerator<readonly Named[]> {
  const needed = new Set<string>(['others']);
  for (const pass of copyPasses) {
    const isInPass = (name: string, { value }: Entry): boolean => {
      const own = copyPassOf(name, value);
      needed.add(own);
      return own === pass;
    };
    if (needed.has(pass)) yield* partsOf(read(), keysMax, isInPass);
  }
}

/** A part has only the last value of a key, because a transaction writes each key once. */
async function* partsOf(
  source: Entries,
  keysMax: number,
  isWanted: (name: string, entry: Entry) => boolean,
): AsyncGenerator<readonly Named[]> {
  let part = new Map<string, Entry>();
  let bytes = 0;
  for await (const entries of source) {
    for (const entry of entries) {
      const name = entry.key.toString('latin1');
      if (!isWanted(name, entry)) continue;
      part.set(name, entry);
      bytes += bytesOf([name, entry]);
      if (part.size < keysMax && bytes < PART_BYTES_MAX) continue;
      yield [...part];
      part = new Map();
      bytes = 0;
    }
  }
  yield [...part];
}
