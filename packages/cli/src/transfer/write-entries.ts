/** The second reading of an import, which writes the keys, or only looks which of them exist. */
import { type Client, ClientError } from '@kvorum/client';
import { StepSize, stepsOf } from '@kvorum/client/internal/base/step-size.js';
import { copyPasses, copyPassOf } from '@kvorum/protocol/internal/recipe-keys.js';
import type { Entries, Entry } from './entry.js';

/** What became of a key. `written`: a user who may not read it does not learn whether it was new. */
export type Outcome = 'created' | 'overwritten' | 'written' | 'existing' | 'expired';

export interface WriteFlags {
  readonly dryRun?: boolean;
  readonly skipExisting?: boolean;
}

const PART_KEYS_MAX = 4096;
const PART_BYTES_MAX = 4 * 1024 * 1024;
/** A dry run receives the values that exist, whose size it cannot know. */
const LOOKS_MAX = 256;

/** One part of the source is written, in steps, while the next is read. Stops after the first step with a failure. */
export async function writeEntries(
  client: Client,
  read: () => Entries,
  flags: WriteFlags,
  onDone: (outcome: Outcome, key: Buffer) => void,
): Promise<void> {
  const size = new StepSize();
  let running: Promise<PromiseRejectedResult | undefined> = Promise.resolve(undefined);
  const finish = async (): Promise<void> => {
    const failure = await running;
    if (failure !== undefined) throw failure.reason;
  };
  const writePart = async (part: readonly Entry[]): Promise<PromiseRejectedResult | undefined> => {
    for (const step of stepsOf({ nowMs: () => performance.now() }, part, bytesOf, part.length, size)) {
      const writes = step.map(async (entry) => onDone(await write(client, entry, flags), entry.key));
      const failure = (await Promise.allSettled(writes)).find((result) => result.status === 'rejected');
      if (failure !== undefined) return failure;
    }
    return undefined;
  };
  for await (const part of partsWithJobsLast(read, flags.dryRun === true ? LOOKS_MAX : PART_KEYS_MAX)) {
    await finish();
    running = writePart(part);
  }
  await finish();
}

function bytesOf({ key, value }: Entry): number {
  return key.length + value.length;
}

async function write(client: Client, { key, value, expiresAtMs }: Entry, flags: WriteFlags): Promise<Outcome> {
  const leftMs = expiresAtMs === undefined ? undefined : expiresAtMs - Date.now();
  if (leftMs !== undefined && leftMs <= 0) return 'expired';
  // As a plain number, the client would take 57 years for a timestamp.
  const ttl = leftMs === undefined ? undefined : `${leftMs}ms`;
  const ifAbsent = flags.skipExisting === true || copyPassOf(key.toString('latin1'), value) === 'groups';
  if (flags.dryRun === true) {
    if ((await client.get(key)) === undefined) return 'created';
    return ifAbsent ? 'existing' : 'overwritten';
  }
  try {
    const { version } = await client.set(key, value, { ttl, ifAbsent });
    if (version === 0) return 'written';
    return version === 1 ? 'created' : 'overwritten';
  } catch (error) {
    if (error instanceof ClientError && error.code === 'CONDITION_FAILED') return 'existing';
    throw error;
  }
}

/** A worker takes a job at once unless the key with its delay is there. So jobs and groups get readings of their own. */
async function* partsWithJobsLast(read: () => Entries, keysMax: number): AsyncGenerator<readonly Entry[]> {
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

/** A part has only the last value of a key, because retries can reorder its writes. */
async function* partsOf(
  source: Entries,
  keysMax: number,
  isWanted: (name: string, entry: Entry) => boolean,
): AsyncGenerator<readonly Entry[]> {
  const part = new Map<string, Entry>();
  let bytes = 0;
  for await (const entries of source) {
    for (const entry of entries) {
      const name = entry.key.toString('latin1');
      if (!isWanted(name, entry)) continue;
      part.set(name, entry);
      bytes += bytesOf(entry);
      if (part.size < keysMax && bytes < PART_BYTES_MAX) continue;
      yield [...part.values()];
      part.clear();
      bytes = 0;
    }
  }
  yield [...part.values()];
}
