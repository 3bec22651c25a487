/**
 * Guarantees of the recipes.
 *
 * Locks and elections: each holder has a higher token than those before it; guarded writes come in the order of tokens;
 * nobody works with an active signal after somebody else has become the holder. A semaphore never has more holders
 * than the lowest limit among them. Queues: a job whose adding was
 * acknowledged is done; its attempts exclude each other like the holders of a lock; only the last one can end it.
 */
import type { Holding, RecipeNotes } from '../recipes/recipe-notes.js';
import type { Report } from './violation.js';

type MostMs = (fromMs: number, toMs: number) => number;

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
  { mostMs, isDrained }: { readonly mostMs: MostMs; readonly isDrained: boolean },
  report: Report,
): void {
  for (const bug of bugs) report(`a program was told ${bug}`);
  const all = [...holdings, ...attempts];
  for (const name of new Set(all.map((each) => each.name))) {
    const own = all.filter((each) => each.name === name).toSorted((a, b) => a.token - b.token);
    for (const [at, newer] of own.entries()) {
      const older = own[at - 1];
      if (older === undefined) continue;
      if (older.token === newer.token) report(`${whoOf(older)} has the token of ${newer.program}`);
      if (newer.limit !== undefined) checkLimit(own.slice(0, at), newer, mostMs, report);
      else for (const overlap of overlapsOf(older, newer, mostMs)) report(overlap);
    }
  }
  for (const { name, program, token } of lastAttempts) {
    const later = attempts.find((each) => each.name === name && each.token > token);
    if (later !== undefined) report(`${program} ended job ${name}, though ${later.program} had taken it over`);
  }
  if (!isDrained) return;
  for (const id of added) if (!done.has(id)) report(`job ${id} was added and never done`);
}

/** The older holders that overlap with the newer one all held the semaphore when that one got it. */
function checkLimit(olders: readonly Holding[], newer: Holding, mostMs: MostMs, report: Report): void {
  const holders = [...olders.filter((older) => overlapsOf(older, newer, mostMs).length > 0), newer];
  const lowest = Math.min(...holders.map(({ limit = 1 }) => limit));
  if (holders.length > lowest) report(`${holders.map(whoOf).join(', ')} held it at once, despite the limit ${lowest}`);
}

/** What shows that the older one still had it when the newer one got it. */
function overlapsOf(older: Holding, newer: Holding, mostMs: MostMs): string[] {
  const overlaps: string[] = [];
  const who = whoOf(older);
  const lastWrite = older.writes.at(-1) ?? 0;
  const firstWrite = newer.writes[0] ?? Number.POSITIVE_INFINITY;
  if (lastWrite > firstWrite) {
    overlaps.push(`${who} wrote at revision ${lastWrite}, after ${newer.program} had it and wrote at ${firstWrite}`);
  }
  const lastWorkMs = older.workMs.at(-1) ?? 0;
  const heardMs = lastWorkMs - HELD_SHARE * older.ttlMs - LATE_MS;
  if (lastWorkMs > newer.fromMs && mostMs(heardMs, newer.fromMs) < older.ttlMs) {
    overlaps.push(`${who} worked at ${lastWorkMs}, though ${newer.program} had it from ${newer.fromMs} on`);
  }
  return overlaps;
}

function whoOf({ program, name, token }: Holding): string {
  return `${program} with ${name} ${token}`;
}
