/**
 * Guarantees for programs whose cluster is restored or emptied. An acknowledged write is in the history that
 * acknowledged it, and a refused one in none. No write is sent into a second history. A watch reports one history,
 * without gaps. A restored history has all writes of its backup, and higher fencing tokens than its source.
 */
import type { PastHistory, RestoreNotes, Span, TokenNote, WatchNote, WriteNote } from '../restores/notes.js';
import type { Report } from './violation.js';

export function checkHistories({ histories, writes, watches, tokens }: RestoreNotes, report: Report): void {
  // A run that ends early has not read its last history.
  const isKnown = ({ last }: Span): boolean => last < histories.length;
  for (const write of writes.filter(isKnown)) checkWrite(write, histories, report);
  for (const watch of watches.filter(isKnown)) checkWatch(watch, histories, report);
  checkBackups(histories, report);
  checkTokens(tokens.filter(isKnown), histories, report);
}

function checkWrite(write: WriteNote, histories: readonly PastHistory[], report: Report): void {
  const { key, outcome, knowsHistory } = write;
  if (typeof outcome === 'number' && !during(write, histories).some(({ revisions }) => revisions.get(key) === outcome))
    report(`${key} was acknowledged at revision ${outcome} in ${nameOf(write)}, which does not have it there`);
  const executedIn = histories.flatMap(({ revisions, backupRevision = 0 }, number) =>
    (revisions.get(key) ?? 0) > backupRevision ? [number] : [],
  );
  if (outcome === 'refused' && executedIn.length > 0)
    report(`${key} failed without mayHaveHappened, but history ${executedIn[0]} has it`);
  if (knowsHistory && executedIn.length > 1) report(`${key} was written in histories ${executedIn.join(' and ')}`);
}

function checkWatch(watch: WatchNote, histories: readonly PastHistory[], report: Report): void {
  const { program, fromRevision, events } = watch;
  const wrongAt = during(watch, histories).map(({ revisions }) => {
    const due = [...revisions].filter(([, revision]) => revision >= fromRevision).sort(([, a], [, b]) => a - b);
    return events.findIndex(({ key, revision }, at) => due[at]?.[0] !== key || due[at][1] !== revision);
  });
  if (wrongAt.includes(-1)) return;
  const wrong = events[Math.max(...wrongAt)];
  const what = `${wrong?.key} at revision ${wrong?.revision}`;
  report(`a watch of ${program} began in ${nameOf(watch)} and reported ${what}, which is not the next change there`);
}

/** Each backup is taken from the history before. */
function checkBackups(histories: readonly PastHistory[], report: Report): void {
  for (const [number, { backupRevision = 0, revisions }] of histories.entries()) {
    for (const [key, revision] of histories[number - 1]?.revisions ?? []) {
      if (revision <= backupRevision && revisions.get(key) !== revision)
        report(`history ${number} was restored from revision ${backupRevision}, but lacks ${key} of ${revision}`);
    }
  }
}

/** A cluster that began empty knows nothing of earlier tokens. */
function checkTokens(tokens: readonly TokenNote[], histories: readonly PastHistory[], report: Report): void {
  for (const newer of tokens) {
    const isRestoredSince = ({ first }: Span): boolean =>
      during({ first: first + 1, last: newer.last }, histories).every((each) => each.backupRevision !== undefined);
    const older = tokens.find((each) => each.last < newer.first && each.token >= newer.token && isRestoredSince(each));
    if (older !== undefined)
      report(`${newer.program} got token ${newer.token} in ${nameOf(newer)}, after ${older.token} in ${nameOf(older)}`);
  }
}

function during({ first, last }: Span, histories: readonly PastHistory[]): readonly PastHistory[] {
  return histories.slice(first, last + 1);
}

function nameOf({ first, last }: Span): string {
  return first === last ? `history ${first}` : `one of the histories ${first} to ${last}`;
}
