/** Finds where two versions of a value differ. */
import { counted } from './format.js';
import type { Row } from './key.js';

/** How much unchanged text is shown around a change. */
const CONTEXT_LINES = 2;
const CONTEXT_CHARS = 40;
/** After a change, the diff looks this far for an unchanged line. */
const SEARCHED_LINES = 200;
/** How much of a value a list shows. */
const EXCERPT_CHARS = 200;

/** Each line starts with ` ` (unchanged), `−` (from `before`), `+` (from `after`) or `…` (unchanged lines left out). */
export function diffLines(before: string, after: string): readonly string[] {
  const [old, now] = [before.split('\n'), after.split('\n')];
  const lines: string[] = [];
  let same: string[] = [];
  const add = (...changed: string[]): void => {
    const head = lines.length === 0 ? 0 : CONTEXT_LINES;
    const hidden = same.length - head - (changed.length === 0 ? 0 : CONTEXT_LINES);
    if (hidden > 0) same.splice(head, hidden, `… ${counted(hidden, 'unchanged line')}`);
    lines.push(...same, ...changed);
    same = [];
  };
  for (let i = 0, j = 0; i < old.length || j < now.length;) {
    const [a, b] = [old[i], now[j]];
    const added = a === b ? 0 : a === undefined ? 1 : now.slice(j, j + SEARCHED_LINES).indexOf(a);
    const removed = a === b ? 0 : b === undefined ? 1 : old.slice(i, i + SEARCHED_LINES).indexOf(b);
    if (added > 0 && (removed < 0 || added <= removed)) add(`+${now[j++]}`);
    else if (removed > 0) add(`−${old[i++]}`);
    else {
      if (a === b) same.push(` ${excerptOf(a ?? '')}`);
      else add(`−${differingPart(a ?? '', b ?? '')}`, `+${differingPart(b ?? '', a ?? '')}`);
      [i, j] = [i + 1, j + 1];
    }
  }
  add();
  return lines;
}

/** The start of a value, for a list. A long one starts shortly before it differs from `other`. */
export function showValue({ value, valueBase64 = '' }: Row, other?: Row): string {
  const part = differingPart(value ?? valueBase64, other?.value ?? other?.valueBase64 ?? '');
  return (value === undefined && valueBase64 !== '' ? 'base64:' : '') + excerptOf(part);
}

/**
 * A textarea turns every line end into `\n`. This restores those of `before` outside the part that was typed. New ones
 * are like the first.
 * @param caret tells which of several neighbouring line ends was typed or deleted
 */
export function withLineEnds(before: string, typed: string, caret: number): string {
  if (!before.includes('\r')) return typed;
  const ends = before.match(/\r\n?|\n/g) ?? [];
  const shown = before.replace(/\r\n?/g, '\n');
  const [start, end] = commonEnds(shown, typed, caret - Math.max(0, typed.length - shown.length));
  const added = typed.split('\n').length - 1 - ends.length;
  let [line, last] = [0, ''];
  return typed.replace(/\n/g, (_, at: number) => {
    const own = ends[at < start ? line : at >= typed.length - end ? line - added : 0] ?? '\n';
    line += 1;
    // `\r` and `\n` would become one line end.
    last = last === '\r' && own === '\n' && typed[at - 1] === '\n' ? '\r\n' : own;
    return last;
  });
}

/** How many characters two texts share at their start, and how many of the rest at their end. */
function commonEnds(a: string, b: string, startMax = a.length): readonly [start: number, end: number] {
  const length = Math.min(a.length, b.length);
  let [start, end] = [0, 0];
  while (start < Math.min(length, startMax) && a[start] === b[start]) start += 1;
  while (start + end < length && a.at(-1 - end) === b.at(-1 - end)) end += 1;
  return [start, end];
}

/** A long text without most of the start and the end that it shares with `other`. */
function differingPart(text: string, other: string): string {
  if (text.length <= EXCERPT_CHARS || text === other) return text;
  const [start = 0, end = 0] = commonEnds(text, other).map((shared) => Math.max(0, shared - CONTEXT_CHARS));
  return `${start > 0 ? '…' : ''}${text.slice(start, text.length - end)}${end > 0 ? '…' : ''}`;
}

function excerptOf(text: string): string {
  return text.length > EXCERPT_CHARS ? `${text.slice(0, EXCERPT_CHARS)}…` : text;
}
