/** Reads the store of a stopped node (`store-generations.ts` has the layout). */
import { type ClockReading, readClockReading } from '../directory/clock-reading.js';
import { type Corruption, readCorruption } from './corruption-mark.js';
import { readCurrent } from './current-file.js';
import { tryReading } from './opening-mark.js';
import type { RevisionStore } from '../revision-store.js';
import { requireStore, type StoreGenerationsDeps } from './store-generations.js';

/** A shard's store of a stopped node. */
export interface StoppedStore {
  /** For reading only; closed by {@link close}. */
  readonly store: RevisionStore;
  readonly corruption: Corruption | undefined;
  readonly clockReading: ClockReading | undefined;
  /** Also removes the files that opening the store has created, because another user could not open them. */
  close(): Promise<void>;
}

/** Opens the current store of a shard of a stopped node, without changing anything. Undefined if the shard has none. */
export async function openLeftStore(
  deps: Pick<StoreGenerationsDeps, 'disk' | 'kind' | 'log' | 'runSubprocess'>,
  root: string,
  shard: number,
): Promise<StoppedStore | undefined> {
  const { disk, kind } = deps;
  const path = `${root}/shard-${shard}`;
  const current = await readCurrent(disk, path, shard);
  if (current === undefined) return undefined;
  const corruption = await readCorruption(disk, `${path}/CORRUPT`, shard);
  const clockReading = await readClockReading(deps, path);
  const storePath = `${path}/store-${current.generation}`;
  await requireStore(disk, kind, storePath);
  const names = new Set(await disk.list(storePath));
  const removeNew = async (): Promise<void> => {
    for (const name of await disk.list(storePath)) if (!names.has(name)) await disk.remove(`${storePath}/${name}`);
  };
  try {
    await tryReading(deps, storePath);
    const store = await kind.open(storePath);
    return { store, corruption, clockReading, close: () => store.close().then(removeNew) };
  } catch (error) {
    await removeNew();
    throw error;
  }
}
