/** The second reading of an import, which writes the keys, or only looks which of them exist. */
import { type Client, ClientError } from '@kvorum/client';
import { isJobKey } from '@kvorum/protocol/internal/recipe-keys.js';
import type { Entries, Entry } from './entry.js';

/** What became of a key. `written`: a user who may not read it does not learn whether it was new. */
export type Outcome = 'created' | 'overwritten' | 'written' | 'existing' | 'expired';

export interface WriteFlags {
  readonly dryRun?: boolean;
  readonly skipExisting?: boolean;
}

const STEP_KEYS_MAX = 4096;
const STEP_BYTES_MAX = 4 * 1024 * 1024;
/** A dry run receives the values that exist, whose size it cannot know. */
const LOOKS_MAX = 256;

/** One step is written while the next is read. Stops after the first step with a failure. */
export async function writeEntries(
  client: Client,
  read: () => Entries,
  flags: WriteFlags,
  onDone: (outcome: Outcome, key: Buffer) => void,
): Promise<void> {
  let running: Promise<PromiseSettledResult<void>[]> = Promise.resolve([]);
  const finish = async (): Promise<void> => {
    for (const result of await running) if (result.status === 'rejected') throw result.reason;
  };
  for await (const step of stepsWithJobsLast(read, flags.dryRun === true ? LOOKS_MAX : STEP_KEYS_MAX)) {
    await finish();
    running = Promise.allSettled(step.map(async (entry) => onDone(await write(client, entry, flags), entry.key)));
  }
  await finish();
}

async function write(client: Client, { key, value, expiresAtMs }: Entry, flags: WriteFlags): Promise<Outcome> {
  const ttl = expiresAtMs === undefined ? undefined : expiresAtMs - Date.now();
  if (ttl !== undefined && ttl <= 0) return 'expired';
  const ifAbsent = flags.skipExisting === true;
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

/** A worker takes a job at once unless the key with its delay is there. So jobs get a reading of their own. */
async function* stepsWithJobsLast(read: () => Entries, keysMax: number): AsyncGenerator<readonly Entry[]> {
  let hasJobs = false;
  const isJob = (name: string): boolean => {
    const found = isJobKey(name);
    hasJobs ||= found;
    return found;
  };
  yield* stepsOf(read(), keysMax, (name) => !isJob(name));
  if (hasJobs) yield* stepsOf(read(), keysMax, isJob);
}

/** A step has only the last value of a key, because retries can reorder its writes. */
async function* stepsOf(
  source: Entries,
  keysMax: number,
  isWanted: (name: string) => boolean,
): AsyncGenerator<readonly Entry[]> {
  const step = new Map<string, Entry>();
  let bytes = 0;
  for await (const entries of source) {
    for (const entry of entries) {
      const name = entry.key.toString('latin1');
      if (!isWanted(name)) continue;
      step.set(name, entry);
      bytes += entry.key.length + entry.value.length;
      if (step.size < keysMax && bytes < STEP_BYTES_MAX) continue;
      yield [...step.values()];
      step.clear();
      bytes = 0;
    }
  }
  yield [...step.values()];
}
