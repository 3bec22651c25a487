/** The second reading of an import, which writes the keys, or only looks which of them exist. */
import type { Client, SetResult } from '@kvorum/client';
import { StepSize, stepsOf } from '@kvorum/client/internal/base/step-size.js';
import { throwFirstError } from '@kvorum/client/internal/kv/many.js';
import { type Write, writeMany } from '@kvorum/client/internal/kv/write-many.js';
import { KvView } from '@kvorum/client/internal/kv-view.js';
import { copyPasses, copyPassOf } from '@kvorum/protocol/internal/recipe-keys.js';
import type { Entries, Entry } from './entry.js';

/** What became of a key. `written`: a user who may not read it does not learn whether it was new. */
export type Outcome = 'created' | 'overwritten' | 'written' | 'existing' | 'expired';

export interface WriteFlags {
  readonly dryRun?: boolean;
  readonly skipExisting?: boolean;
}

type OnDone = (outcome: Outcome, key: Uint8Array) => void;

/** An entry, and its key with one character for each byte. */
type Named = readonly [name: string, entry: Entry];

const PART_KEYS_MAX = 4096;
const PART_BYTES_MAX = 4 * 1024 * 1024;
/** A dry run receives the values that exist, whose size it cannot know. */
const LOOKS_MAX = 256;

/** One part of the source is written, in steps, while the next is read. Stops after the first step with a failure. */
export async function writeEntries(
  client: Client,
  read: () => Entries,
  flags: WriteFlags,
  onDone: OnDone,
): Promise<void> {
  const size = new StepSize();
  const writePart = async (part: readonly Named[]): Promise<void> => {
    for (const step of stepsOf({ nowMs: () => performance.now() }, part, bytesOf, part.length, size))
      await writeStep(client, step, flags, onDone);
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

async function writeStep(kv: Client, step: readonly Named[], flags: WriteFlags, onDone: OnDone): Promise<void> {
  const verbs = KvView.verbDeps(kv);
  const isSharded = await verbs.isSharded({});
  const nowMs = Date.now();
  const writes: Write[] = [];
  for (const [name, { key, value, expiresAtMs }] of step) {
    const leftMs = expiresAtMs === undefined ? undefined : expiresAtMs - nowMs;
    // As a plain number, the client would take 57 years for a timestamp.
    const ttl = leftMs === undefined ? undefined : `${leftMs}ms`;
    const ifAbsent = flags.skipExisting === true || copyPassOf(name, value) === 'groups';
    if (leftMs !== undefined && leftMs <= 0) onDone('expired', key);
    else writes.push({ key, value, lifetime: { ttl }, ifAbsent });
  }
  if (flags.dryRun !== true)
    return writeMany(writes, { verbs, isSharded, options: {}, onDone: (key, set) => onDone(outcomeOf(set), key) });
  const looks = writes.map(async ({ key, ifAbsent }) => {
    if ((await kv.get(key)) === undefined) onDone('created', key);
    else onDone(ifAbsent ? 'existing' : 'overwritten', key);
  });
  throwFirstError(await Promise.allSettled(looks));
}

function outcomeOf(result: SetResult | undefined): Outcome {
  if (result === undefined) return 'existing';
  if (result.version === 0) return 'written';
  return result.version === 1 ? 'created' : 'overwritten';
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
