/** Reads env files as dotenv and Docker Compose do, except that `$NAME` stays text. */
import { badInput, type Entries, type Entry, RECORD_CHARS_MAX, shown } from './entry.js';
import { ASSIGNMENT } from './formats.js';
import { linesOf, tooLong } from './text-file.js';

/** A value in quotes, which may have several lines. */
interface Quoted {
  readonly key: Buffer;
  readonly quote: string;
  readonly line: number;
  text: string;
}

const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', '"': '"', '\\': '\\', $: '$' };

export async function* readEnv(text: AsyncIterable<string>): Entries {
  let open: Quoted | undefined;
  for await (const lines of linesOf(text)) {
    const entries: Entry[] = [];
    for (const [whole, line] of lines) {
      let rest = whole;
      if (open === undefined) {
        if (/^\s*(#|$)/.test(whole)) continue;
        const [start, name] = ASSIGNMENT.exec(whole) ?? [];
        if (start === undefined || name === undefined) throw badInput(line, `${shown(whole)} is not NAME=VALUE`);
        const key = Buffer.from(name);
        rest = whole.slice(start.length);
        const quote = /^\s*(["'])/.exec(rest)?.[1];
        if (quote === undefined) {
          entries.push({ key, value: Buffer.from(rest.split(/\s#/, 1).join().trim()), line });
          continue;
        }
        open = { key, quote, line, text: '' };
        rest = rest.trimStart().slice(1);
      }
      const entry = continued(open, rest, line);
      if (entry === undefined) continue;
      entries.push(entry);
      open = undefined;
    }
    yield entries;
  }
  if (open !== undefined) throw badInput(open.line, `the value of ${shown(open.key)} has no closing ${open.quote}`);
}

/** Adds a line to the value. Undefined while its closing quote has not come. */
function continued(open: Quoted, text: string, line: number): Entry | undefined {
  const { key, quote } = open;
  let end = 0;
  while (end < text.length && text[end] !== quote) end += quote === '"' && text[end] === '\\' ? 2 : 1;
  open.text += end < text.length ? text.slice(0, end) : `${text}\n`;
  if (open.text.length > RECORD_CHARS_MAX) throw tooLong(open.line);
  if (end >= text.length) return undefined;
  if (!/^\s*(#|$)/.test(text.slice(end + 1))) {
    const hint = 'Put the whole value in double quotes, and write \\" for one inside.';
    throw badInput(line, `there is text after the closing ${quote} of ${shown(key)}`, hint);
  }
  const value = quote === '"' ? open.text.replace(/\\(.)/g, (both, char: string) => ESCAPES[char] ?? both) : open.text;
  return { key, value: Buffer.from(value), line: open.line };
}
