/**
 * Guarantees of the recipes.
 *
 * Locks and elections: each holder has a higher token than those before it; guarded writes come in the order of tokens;
 * nobody works with an active signal after somebody else has become the holder. Queues: a job whose adding was
 * acknowledged is done; its attempts exclude each other like the holders of a lock; only the last one can end it.
 */
import type { Holding, RecipeNotes } from '../recipes/recipe-notes.js';
import type { Report } from './violation.js';

/** An active signal means that the lease was confirmed within this share of its TTL. */
const HELD_SHARE = 0.9;
/** Timers are late by up to this time. */
const LATE_MS = 20;

/**
 * @param mostMs how far the fastest clock of a node moved between two moments: leases end by the leader's clock, and
 * simulated clocks differ
 * @param isDrained whether all jobs should be done by now
 */
export function checkRecipes(
  { holdings, added, done, attempts, lastAttempts, bugs }: RecipeNotes,
  { mostMs, isDrained }: { readonly mostMs: (fromMs: number, toMs: number) => number; readonly isDrained: boolean },
  report: Report,
): void {
  for (const bug of bugs) report(`a program was told ${bug}`);
  const all = [...holdings, ...attempts];
  for (const name of new Set(all.map((each) => each.name))) {
    const own = all.filter((each) => each.name === name).toSorted((a, b) => a.token - b.token);
    for (const [at, older] of own.entries()) {
      const newer = own[at + 1];
      if (newer !== undefined) checkPair(older, newer, mostMs, report);
    }
  }
  for (const { name, program, token } of lastAttempts) {
    const later = attempts.find((each) => each.name === name && each.token > token);
    if (later !== undefined) report(`${program} ended job ${name}, though ${later.program} had taken it over`);
  }
  if (!isDrained) return;
  for (const id of added) if (!done.has(id)) report(`job ${id} was added and never done`);
}

function checkPair(
  older: Holding,
  newer: Holding,
  mostMs: (fromMs: number, toMs: number) => number,
  report: Report,
): void {
  const who = `${older.program} with ${older.name} ${older.token}`;
  if (older.token === newer.token) report(`${who} has the token of ${newer.program}`);
  const lastWrite = older.writes.at(-1) ?? 0;
  const firstWrite = newer.writes[0] ?? Number.POSITIVE_INFINITY;
  if (lastWrite > firstWrite) {
    report(`${who} wrote at revision ${lastWrite}, after ${newer.program} had it and wrote at ${firstWrite}`);
  }
  const lastWorkMs = older.workMs.at(-1) ?? 0;
  if (lastWorkMs <= newer.fromMs) return;
  const heardMs = lastWorkMs - HELD_SHARE * older.ttlMs - LATE_MS;
  if (mostMs(heardMs, newer.fromMs) >= older.ttlMs) return;
  report(`${who} worked at ${lastWorkMs}, though ${newer.program} had it from ${newer.fromMs} on`);
}
