/**
 * Guarantees for writes in bursts, each of which has its own key. A refused write never happens, an acknowledged one
 * has its revision, and none happens twice. The writes of a batch happen in its order.
 */
import type { Violate } from '../run-report.js';

/** What a caller was told. A number is the revision. */
export type Outcome = number | 'refused' | 'unknown' | 'open';

export interface BurstNotes {
  /** By key. */
  readonly outcomes: Map<string, Outcome>;
  /** Each message of a real client, with the keys that it writes. */
  readonly messages: { readonly keys: readonly string[]; readonly isRefused: boolean }[];
}

/** The keys at the end of the run. */
export type StoredKeys = ReadonlyMap<string, { readonly modRevision: number; readonly version: number }>;

/** Returns how many pairs of writes were checked for their order. */
export function checkBursts({ outcomes, messages }: BurstNotes, stored: StoredKeys, violate: Violate): number {
  /** For each key that a real client sent, the messages that may have written it. */
  const chances = new Map<string, number>();
  for (const { keys, isRefused } of messages)
    for (const key of keys) chances.set(key, (chances.get(key) ?? 0) + (isRefused ? 0 : 1));
  for (const [key, outcome] of outcomes) {
    const { modRevision, version = 0 } = stored.get(key) ?? {};
    if (version > 0 && (outcome === 'refused' || chances.get(key) === 0))
      violate('refused writes', `${key} was refused, but written at revision ${modRevision}`);
    else if (version > 1) violate('writes happen once', `${key} was written ${version} times`);
    else if (typeof outcome === 'number' && outcome !== modRevision)
      violate('acknowledged writes', `${key} was acknowledged at revision ${outcome}; found is ${modRevision}`);
  }
  // If a write was sent again, either message may have carried it out.
  const batches = messages.flatMap(({ keys, isRefused }) =>
    isRefused ? [] : [keys.filter((key) => chances.get(key) === 1)],
  );
  return batches.reduce((pairs, keys) => pairs + checkOrder(keys, stored, violate), 0);
}

/** Each shard has its own revisions, so only keys with the same tag are compared. */
function checkOrder(keys: readonly string[], stored: StoredKeys, violate: Violate): number {
  const lastOfTag = new Map<string, { readonly key: string; readonly revision: number }>();
  let pairs = 0;
  for (const key of keys) {
    const revision = stored.get(key)?.modRevision;
    if (revision === undefined) continue;
    const tag = /\{.*\}/.exec(key)?.[0] ?? '';
    const last = lastOfTag.get(tag);
    lastOfTag.set(tag, { key, revision });
    if (last === undefined) continue;
    pairs += 1;
    if (revision <= last.revision)
      violate('order of batches', `${key} follows ${last.key}, but has revision ${revision} after ${last.revision}`);
  }
  return pairs;
}
