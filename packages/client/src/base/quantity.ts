/**
 * Parses and formats sizes and times such as `64MiB`, `64Mi`, `64MB`, `1.5GiB`, `500ms`, `30m`, `1h30m`. Case does not
 * matter. A time may be as a program prints it: `-1m3.5s` or `12µs` (Go), `1e-06s` (Python), `PT1M3.5S` (Java).
 */

/** A `Temporal.Duration`, also one of a polyfill. TypeScript 5 has no `Temporal`, so this type does not name it. */
export interface TemporalDuration {
  readonly [Symbol.toStringTag]: 'Temporal.Duration';
  /** Its text in ISO 8601, such as `PT10M`. */
  toString(): string;
}

/**
 * Milliseconds; text with units: `'250ms'`, `'30s'`, `'10m'`, `'12h'`, `'7d'`, `'1h30m'`; or a `Temporal.Duration`
 * without months and years. A day has 24 hours, and a week 7 days. Text without a unit means milliseconds, and causes a
 * warning. A timestamp is refused.
 */
export type Duration = number | string | TemporalDuration;

export type Unit = 'bytes' | 'bytesPerSecond' | 'ms' | 'count';

/** A lower number is never taken for a timestamp. It is in 2001; fake timers begin at 0, close to every short time. */
export const TIMESTAMP_MIN = 1e12;

/** If two forms are equally short, the first is shown. */
const shownByteUnits: readonly (readonly [name: string, factor: number])[] = [
  ['TiB', 1024 ** 4],
  ['GiB', 1024 ** 3],
  ['MiB', 1024 ** 2],
  ['KiB', 1024],
  ['TB', 1000 ** 4],
  ['GB', 1000 ** 3],
  ['MB', 1000 ** 2],
  ['KB', 1000],
  ['', 1],
];

// `M` alone is left out: it means 1000² in Kubernetes and 1024² in Docker.
const byteUnits: ReadonlyMap<string, number> = new Map([
  ['b', 1],
  ...shownByteUnits.flatMap(([name, factor]): [string, number][] => {
    const word = name.toLowerCase();
    return word.endsWith('ib')
      ? [
          [word, factor],
          [word.slice(0, -1), factor],
        ]
      : [[word, factor]];
  }),
]);

const timeUnits: ReadonlyMap<string, number> = new Map([
  ['', 1],
  ['ns', 1e-6],
  ['us', 1e-3],
  // The micro sign, and the Greek letter that looks the same.
  ['\u00b5s', 1e-3],
  ['\u03bcs', 1e-3],
  ['ms', 1],
  ['s', 1000],
  ['m', 60_000],
  ['h', 3_600_000],
  ['d', 86_400_000],
  ['w', 604_800_000],
]);

const unitsOf: Record<Unit, ReadonlyMap<string, number>> = {
  bytes: byteUnits,
  bytesPerSecond: byteUnits,
  ms: timeUnits,
  count: new Map([['', 1]]),
};

/** The units that a value may have, as the end of a sentence such as "an integer from 1 to 5". */
export const unitWords: Readonly<Record<Unit, string>> = {
  bytes: ' (in bytes, or with a unit: KiB, MiB, GiB)',
  bytesPerSecond: ' per second (in bytes, or with a unit: KiB, MiB, GiB)',
  ms: ' (in ms, or with a unit: s, m, h)',
  count: '',
};

const NUMBER = '(?:\\d{1,19}(?:\\.\\d{1,32})?|\\.\\d{1,32})(?:e[+-]?\\d{1,2})?';
const LETTER = '[a-z\\u00b5\\u03bc]';
const whole = new RegExp(`^([+-]?)(${NUMBER}) ?(${LETTER}*)$`, 'i');
const compound = new RegExp(`^[+-]?(?:${NUMBER}${LETTER}+){2,7}$`, 'i');
/** ISO 8601 from weeks down, because months have no fixed length. Java gives each part its own sign. */
const isoTime = new RegExp(
  '^[+-]?P(?!$)(?:#W)?(?:#D)?(?:T(?!$)(?:#H)?(?:#M)?(?:#S)?)?$'.replaceAll('#', `-?${NUMBER}`),
  'i',
);
const part = new RegExp(`(-?${NUMBER})(${LETTER}+)`, 'gi');

/** A number without a unit, in any form that YAML allows: `0.5`, `.5`, `5e-1`, `0x10`. */
export function readNumber(text: string): number | undefined {
  const value = /^[+-]?\.?\d/.test(text) ? Number(text) : Number.NaN;
  return Number.isFinite(value) ? value : undefined;
}

/** The number of bytes, milliseconds or things. Undefined if the text is not valid. */
export function readQuantity(given: string, unit: Unit): number | undefined {
  const text = given.trim();
  const plain = readNumber(text);
  if (plain !== undefined) return plain;
  const match = whole.exec(text);
  if (match !== null) {
    const [, sign, digits = '', name = ''] = match;
    const value = times(digits, unitsOf[unit].get(name.toLowerCase()));
    return sign === '-' && value !== undefined ? -value : value;
  }
  if (unit !== 'ms') return undefined;
  if (isoTime.test(text)) return sumOfTimes(text.replace(/t/i, ''));
  return compound.test(text) ? sumOfTimes(text) : undefined;
}

/** A {@link Duration} in milliseconds, not rounded. Undefined for anything else. */
export function readDuration(given: unknown): number | undefined {
  if (typeof given === 'number') return given;
  const text = timeAsText(given);
  return typeof text === 'string' ? readQuantity(text, 'ms') : undefined;
}

/** Turns a `Temporal.Duration` into its text, such as `PT10M`, and returns other values unchanged. */
export function timeAsText(given: unknown): unknown {
  return kindOf(given) === 'Temporal.Duration' ? String(given) : given;
}

/** Ends the message that refuses a time, if the value is a likely mistake. */
export function adviceForTime(given: unknown): string {
  const kind = kindOf(given);
  if (kind === 'Temporal.Instant' || kind === 'Temporal.ZonedDateTime')
    return '. For the time until a moment, pass Temporal.Now.instant().until(moment)';
  if (kind === 'Object') return '. For an object such as { minutes: 10 }, pass Temporal.Duration.from(object)';
  const hasMonths = kind === 'Temporal.Duration' && /^[^T]*[YM]/.test(String(given));
  return hasMonths ? '. Months and years have no fixed length, so use days' : '';
}

/** Unlike `instanceof`, this knows the classes of polyfills and other realms, and works in a browser without Temporal. */
function kindOf(given: unknown): string {
  return Object.prototype.toString.call(given).slice('[object '.length, -1);
}

/** A time in whole milliseconds. Undefined if the text is not valid. */
export function readMs(text: string): number | undefined {
  const ms = readQuantity(text, 'ms');
  return ms === undefined ? undefined : wholeMs(ms);
}

/**
 * The same for a ttl or a delay, which is 0 if it is in the past. Above 0 it needs a unit, because `30` means seconds
 * in etcd and Redis.
 */
export function readMsWithUnit(text: string): number | undefined {
  const ms = readMs(text);
  if (ms !== undefined && ms <= 0) return 0;
  return /[a-z]$/i.test(text) ? ms : undefined;
}

function sumOfTimes(text: string): number | undefined {
  let sum = 0;
  for (const [, digits = '', name = ''] of text.replace(/^-/, '').matchAll(part)) {
    const value = times(digits, timeUnits.get(name.toLowerCase()));
    if (value === undefined) return undefined;
    sum += value;
  }
  return text.startsWith('-') ? -sum : sum;
}

/** Rounds a computed time to milliseconds. One above 0 stays above 0, which often has another meaning. */
export function wholeMs(ms: number): number {
  return ms > 0 ? Math.max(1, Math.round(ms)) : Math.round(ms);
}

/** Rounds away the error of binary fractions: 1.1 s is 1100 ms. But 1 ns does not become 0. */
function times(digits: string, factor: number | undefined): number | undefined {
  if (factor === undefined) return undefined;
  const value = Number(digits) * factor;
  return Number(value.toFixed(3)) || value;
}

/** Formats a value so that {@link readQuantity} can read it. */
export function showQuantity(value: number, unit: Unit): string {
  if (unit === 'count') return String(value);
  return unit === 'ms' ? showTime(value) : showBytes(value);
}

/** The unit that gives the shortest text. */
function showBytes(value: number): string {
  const forms = [...shownByteUnits].flatMap(([name, factor]) =>
    value % factor === 0 ? [`${value / factor}${name}`] : [],
  );
  return value === 0 ? '0' : forms.reduce((best, form) => (form.length < best.length ? form : best));
}

/** Uses the largest unit that gives a whole number. Days are used only for two days or more. */
function showTime(ms: number): string {
  const best = shownTimeUnits.find(([, unitMs, least]) => ms % unitMs === 0 && ms / unitMs >= least);
  return best === undefined ? `${ms}ms` : `${ms / best[1]}${best[0]}`;
}

const shownTimeUnits = [
  ['d', 86_400_000, 2],
  ['h', 3_600_000, 1],
  ['m', 60_000, 1],
  ['s', 1_000, 1],
] as const;
