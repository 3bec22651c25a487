/**
 * `export --at`: reads its argument, and finds the revision or cursor of a time.
 *
 * The state of a time is usually older by up to a twentieth of its age. It is uncertain before the keyspace began,
 * before all voters were suspended, and before a clock was changed. Ages count like ttls, so they include stops of the
 * cluster. A time between a backup and its restore gives the state of the backup.
 *
 * Two errors go unseen. After a cold start with clocks that were ahead, a replica that has seen no correction gives a
 * later state. After a suspension of all voters, a replica that has moved gives an older one.
 */
import { readQuantity } from '@kvorum/client/internal/base/quantity.js';
import { shellWord } from '@kvorum/server/options/shell-word.js';
import { InvalidArgumentError } from 'commander';
import { z } from 'zod';
import { askKeys } from '../client/ask-keys.js';
import { explainFailure } from '../client/client-failure.js';
import { CommandError } from '../command-error.js';
import { type ClientFlags, sameKeyspace } from '../commands/client-flags.js';
import type { Terminal } from '../terminal.js';

/** As options of a list: one of the two. */
export interface Position {
  readonly revision?: number | undefined;
  readonly cursor?: string | undefined;
}

/**
 * A time of day may have been read from this machine's clock or from a node's. An age means the same on every clock,
 * unless it reaches back before the node's start: a cold start measures the stop by the wall clock.
 */
interface Moment {
  readonly timeMs: number;
  readonly isAge: boolean;
}

export type Past = Position | Moment;

/** A state can be this much older than was asked for, or that share of its age. */
const UNCERTAIN_MS_MAX = 60_000;
const UNCERTAIN_SHARE_MAX = 0.1;
/** What is first allowed for the request's way to the replicas, and how often a slower request is repeated. */
const LEAD_MS = 25;
const TRIES_MAX = 8;
/** 50 years, so that the time is after 1970. */
const AGE_MS_MAX = 50 * 365 * 86_400_000;

const AGE_HINT = 'An age, such as --at 10m, does not depend on these clocks.';

const CURSOR = /^[0-9a-z]+-[0-9a-z]+-[0-9a-z]+(?:D[0-9a-z]+)?W[\w.-]+$/;
const TIME = /^(?:(\d{4}-\d\d-\d\d)[T ])?(\d\d?:\d\d(?::\d\d(?:\.\d+)?)?) ?(Z|[+-]\d\d:?\d\d)?$/;

const aged = z.object({ revision: z.number().optional(), cursor: z.string().optional(), ageMs: z.number() });
const positions = z.object({
  before: aged.optional(),
  after: aged.optional(),
  isCompacted: z.boolean(),
  now: z.string(),
  uptimeMs: z.number(),
});

export function readPast(text: string, nowMs = Date.now()): Past {
  if (/^[1-9]\d{0,15}$/.test(text) && Number.isSafeInteger(Number(text))) return { revision: Number(text) };
  if (CURSOR.test(text)) return { cursor: text };
  const ageMs = /^(?:[\d.].*[a-z]|P.*)$/.test(text) ? readQuantity(text, 'ms') : undefined;
  const timeMs = ageMs === undefined ? readTime(text, nowMs) : nowMs - Math.ceil(ageMs);
  if (timeMs > nowMs)
    throw new InvalidArgumentError(`This is in the future: by this machine's clock it is ${shownTime(nowMs)}.`);
  if (timeMs >= nowMs - AGE_MS_MAX) return { timeMs, isAge: ageMs !== undefined };
  throw new InvalidArgumentError(
    'Allowed: an age such as 10m, a time such as 14:30 or 2030-01-31T14:30:00Z, a revision, or a cursor.',
  );
}

/** Local time unless it has a zone. Without a date, the last time that the clock showed it. NaN if it is invalid. */
function readTime(text: string, nowMs: number): number {
  const [, date, clock, zone = ''] = TIME.exec(text) ?? [];
  if (clock === undefined) return Number.NaN;
  const on = (day: string): number => Date.parse(`${day}T${clock.replace(/^\d:/, '0$&')}${zone}`);
  const dayOf = (ms: number): string => shownTime(ms).slice(0, 10);
  if (date === undefined)
    return [1, 0, -1, -2].map((days) => on(dayOf(nowMs + days * 86_400_000))).find((ms) => ms <= nowMs) ?? Number.NaN;
  // Date.parse takes 30 February for a day in March.
  return new Date(date).getUTCDate() === Number(date.slice(8)) ? on(date) : Number.NaN;
}

/** The position is never later than the moment. `timeMs` is a time at which the keys were like that. */
export async function findPosition(
  terminal: Terminal,
  flags: ClientFlags,
  prefix: string,
  past: Past,
): Promise<Position & { readonly timeMs?: number }> {
  if (!('timeMs' in past)) return past;
  const { answer, askedMs, clocksApartMs, isBeforeStart } = await askBefore(terminal, flags, prefix, past);
  const { before, after, isCompacted } = answer;
  const found = ({ ageMs, ...position }: z.infer<typeof aged>) => ({ ...position, timeMs: askedMs - ageMs });
  const uncertainMsMax = Math.max(UNCERTAIN_MS_MAX, UNCERTAIN_SHARE_MAX * (askedMs - past.timeMs));
  // A node's clock that is ahead is part of the age already.
  const behindMs = Math.max(0, -clocksApartMs);
  if (before !== undefined && past.timeMs - found(before).timeMs + behindMs <= uncertainMsMax) return found(before);

  const [earlier, later] = [before, after].map((each) => each && found(each));
  const named = (label: string, position: typeof earlier): string[] =>
    position === undefined
      ? []
      : [`${label}, as of ${shownTime(position.timeMs)}: --at ${position.revision ?? position.cursor}`];
  const time = shownTime(past.timeMs);
  const seconds = Math.round(Math.abs(clocksApartMs) / 1000);
  const isClock = seconds * 1000 > UNCERTAIN_MS_MAX / 2;
  const why = isClock ? `: the clocks of this machine and the node are ${seconds} s apart` : '';
  const message = isCompacted
    ? `the history of ${time} was deleted by compaction`
    : `it is not known which state the keys had at ${time}${why}`;
  const isSuspended = later !== undefined && later.timeMs < past.timeMs - 1000;
  const laterLabel = isSuspended ? 'If the nodes were suspended since, the nearest' : 'The nearest position after it';
  const hint = [
    ...named('The nearest position before it', earlier),
    ...named(earlier === undefined && !isSuspended ? 'The oldest known position' : laterLabel, later),
    ...(isClock ? [isBeforeStart ? "If this machine's clock is wrong, correct it and try again." : AGE_HINT] : []),
    ...(earlier === undefined ? [backupHint(prefix, flags)] : []),
  ].join('\n');
  const [shownBefore, shownAfter] = [earlier, later].map((each) => each && positionFields(each));
  const code = isCompacted ? 'COMPACTED' : 'TIME_UNCERTAIN';
  throw new CommandError('failed', message, { code, hint, fields: { before: shownBefore, after: shownAfter } });
}

/**
 * The replicas count the age from when the request arrives. So it asks for a little more, and asks again if the answer
 * took longer than that, or the node's clock is further ahead.
 */
async function askBefore(terminal: Terminal, flags: ClientFlags, prefix: string, { timeMs, isAge }: Moment) {
  for (let [tries, leadMs] = [1, LEAD_MS]; tries <= TRIES_MAX; tries += 1) {
    const askedMs = Date.now();
    const target = `/position?prefix=${encodeURIComponent(prefix)}&age=${Math.max(0, askedMs - timeMs) + leadMs}ms`;
    const { shown: answer } = await askKeys(terminal, flags, { method: 'GET', target }, positions);
    const tookMs = Date.now() - askedMs;
    const isBeforeStart = askedMs - timeMs > answer.uptimeMs;
    const clocksApartMs = isAge && !isBeforeStart ? 0 : Date.parse(answer.now) - askedMs;
    const neededMs = Math.max(tookMs, clocksApartMs);
    if (neededMs <= leadMs) return { answer, askedMs, clocksApartMs, isBeforeStart };
    leadMs = neededMs + tookMs + tries * LEAD_MS;
  }
  const hint = 'Try again. To see the state of the cluster: kvorum health';
  throw new CommandError('unavailable', 'the cluster answers too slowly to find that time', { code: 'TIMEOUT', hint });
}

/** Nodes explain a position that cannot be read in the terms of their API. Other errors stay as they are. */
export function explainPosition(cause: unknown, prefix: string, flags: ClientFlags): unknown {
  const error = explainFailure(cause);
  if (!(error instanceof CommandError)) return error;
  const { code, exit, fields } = error;
  const explained = (message: string, hint: string) => new CommandError(exit, message, { code, fields, hint, cause });
  if (code === 'COMPACTED') {
    const oldest = fields['compactRevision'];
    const rest = typeof oldest === 'number' && oldest > 0 ? `; the oldest revision that is left is ${oldest}` : '';
    return explained(`the history at this position was deleted by compaction${rest}`, backupHint(prefix, flags));
  }
  if (code === 'CROSS_SLOT')
    return explained(
      'the keyspace is sharded, so keys without a common {tag} have no common revision',
      'Give --at an age, a time or a cursor.',
    );
  if (code === 'FUTURE_REVISION')
    return explained(error.message, 'Check the keyspace and the endpoint. An age needs a unit, as in --at 10m.');
  return error;
}

function backupHint(prefix: string, flags: ClientFlags): string {
  return `To take the keys from a backup: ${sameKeyspace('import FILE.backup', flags)} --only ${shellWord(prefix)} --skip-existing`;
}

/** For JSON. */
export function positionFields({ timeMs, ...position }: Position & { readonly timeMs?: number }) {
  return { ...position, time: timeMs === undefined ? undefined : shownTime(timeMs) };
}

function shownTime(ms: number): string {
  return new Date(ms).toISOString();
}
