/**
 * Replaces a data directory by another one, so that a crash at any moment leaves one of the two.
 *
 * A node whose data is damaged, or that was removed from its cluster, starts anew in the folder `next/` of its data
 * directory. When the old data is no longer needed, it moves to `removed-<date>/`, where people can look at it and
 * delete it, and `next/` takes its place at the next start. If `next/` is damaged itself, it becomes `damaged-<date>/`,
 * and `removed-<date>/` when it is no longer needed. Only names are moved, one at a time, and `settleMoves` completes
 * what a crash interrupted. During a move, the directory has no file FORMAT, so that older versions do not use it.
 *
 * Data that may have writes which the other nodes lack gets the name `kept-node-<date>/` instead (kept-data.ts).
 */
import type { Disk } from '../../env/disk.js';
import type { Clock } from '../../env/env.js';
import type { Failpoints } from '../../env/failpoints.js';
import { isNameOfDisk } from './names-of-disk.js';

/** Folder of the data that replaces damaged or removed data. */
export const NEXT = 'next';
/** Folders with a `next/` that was damaged itself, while the cluster may still need them. */
const DAMAGED = /^damaged-/;
/** Folders with separate data, other than `next/`. */
const KEPT = /^(removed|damaged|kept)-/;
const UNFINISHED = /^(removed|kept-node)-.*\.tmp$/;
const LOCK_FILES = /^\.?LOCK/;

export interface MovesDeps {
  readonly disk: Disk;
  readonly failpoints?: Failpoints | undefined;
}

/**
 * Completes interrupted moves, and moves `next/` up if the old data is gone. Call it with the directory locked, before
 * anything in it is opened.
 */
export async function settleMoves(deps: MovesDeps, root: string): Promise<void> {
  const unfinished = (await deps.disk.list(root)).find((name) => UNFINISHED.test(name));
  if (unfinished !== undefined) await retireInto(deps, root, unfinished);
  const names = await deps.disk.list(root);
  if (!names.includes(NEXT)) return;
  const begun = await deps.disk.list(`${root}/${NEXT}`);
  if (begun.includes('FORMAT')) {
    if (!names.includes('FORMAT')) await liftNext(deps, root);
    return;
  }
  // An incomplete `next/` can be removed: other nodes have never seen it, and after a move up it is empty. With
  // IDENTITY but no FORMAT, it is a damaged member and stays.
  if (!begun.includes('IDENTITY')) await removeNext(deps, root);
}

/** Moves the old data beside `next/` away. Nothing of it may be open. Returns the folder's name. */
export async function retireOldData(
  deps: MovesDeps & { readonly clock: Pick<Clock, 'wallMs'> },
  root: string,
  as: 'removed' | 'kept-node' = 'removed',
): Promise<string> {
  const name = await freeName(deps, root, as);
  await deps.disk.makeDir(`${root}/${name}.tmp`);
  return retireInto(deps, root, `${name}.tmp`);
}

/** Makes the folder `from` the new `next/`. An existing one is moved away. Durable when it resolves. */
export async function placeNext(
  deps: MovesDeps & { readonly clock: Pick<Clock, 'wallMs'> },
  root: string,
  from: string,
): Promise<void> {
  const { disk, failpoints } = deps;
  if (await disk.exists(`${root}/${NEXT}`)) await renameFolder(deps, root, NEXT, 'removed');
  failpoints?.hit('moveBeforeRename');
  await disk.rename(`${root}/${from}`, `${root}/${NEXT}`);
  failpoints?.hit('moveBeforeSync');
  await disk.syncDir(root);
  failpoints?.hit('moveAfterSync');
}

/**
 * Renames the folder of a node to `removed-…`, or to `damaged-…` if it may still be needed. Durable when it resolves.
 * Returns the name.
 */
export async function renameFolder(
  deps: MovesDeps & { readonly clock: Pick<Clock, 'wallMs'> },
  root: string,
  folder: string,
  as: 'removed' | 'kept-node' | 'damaged',
): Promise<string> {
  const name = await freeName(deps, root, as);
  await deps.disk.rename(`${root}/${folder}`, `${root}/${name}`);
  deps.failpoints?.hit('moveBeforeSync');
  await deps.disk.syncDir(root);
  return name;
}

/** Names of the folders `damaged-…`. */
export async function damagedFolders({ disk }: MovesDeps, root: string): Promise<readonly string[]> {
  return (await disk.list(root)).filter((name) => DAMAGED.test(name));
}

/** Such as `removed-2026-01-31`. */
export function datedName(clock: Pick<Clock, 'wallMs'>, prefix: string): string {
  return `${prefix}-${new Date(clock.wallMs()).toISOString().slice(0, 10)}`;
}

/** An unused name. */
async function freeName(
  { disk, clock }: MovesDeps & { readonly clock: Pick<Clock, 'wallMs'> },
  root: string,
  prefix: string,
): Promise<string> {
  const names = new Set(await disk.list(root));
  const dated = datedName(clock, prefix);
  let name = dated;
  for (let count = 2; names.has(name); count += 1) name = `${dated}-${count}`;
  return name;
}

async function retireInto(deps: MovesDeps, root: string, folder: string): Promise<string> {
  const { disk, failpoints } = deps;
  const isOld = (name: string): boolean =>
    !LOCK_FILES.test(name) && !KEPT.test(name) && name !== NEXT && !isNameOfDisk(name);
  const names = (await disk.list(root)).filter(isOld);
  const [format, others] = [names.filter((name) => name === 'FORMAT'), names.filter((name) => name !== 'FORMAT')];
  for (const part of [format, others]) await move(deps, root, `${root}/${folder}`, part);
  const name = folder.replace(/\.tmp$/, '');
  await disk.rename(`${root}/${folder}`, `${root}/${name}`);
  failpoints?.hit('moveBeforeSync');
  await disk.syncDir(root);
  return name;
}

async function liftNext(deps: MovesDeps, root: string): Promise<void> {
  const next = `${root}/${NEXT}`;
  const names = (await deps.disk.list(next)).filter((name) => name !== 'FORMAT');
  for (const part of [names, ['FORMAT']]) await move(deps, next, root, part);
  await removeNext(deps, root);
}

async function removeNext({ disk }: MovesDeps, root: string): Promise<void> {
  await disk.remove(`${root}/${NEXT}`);
  await disk.syncDir(root);
}

/**
 * Moves names durably from one folder to another. The target is synced first, so that a crash leaves them in at least
 * one place.
 */
export async function move(
  { disk, failpoints }: MovesDeps,
  from: string,
  to: string,
  names: readonly string[],
): Promise<void> {
  for (const name of names) {
    failpoints?.hit('moveBeforeRename');
    await disk.rename(`${from}/${name}`, `${to}/${name}`);
  }
  failpoints?.hit('moveBeforeSync');
  await disk.syncDir(to);
  await disk.syncDir(from);
  failpoints?.hit('moveAfterSync');
}
