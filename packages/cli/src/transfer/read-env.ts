/**
 * Reads env files. They have no standard, so a note names the values that other programs read differently.
 *
 * A line may have `export`, quotes or backticks. Only ` #` begins a comment. Double quotes have `\n`, `\r`, `\"`, `\$`
 * and `\\`. A `.properties` file is read by these rules, not by Java's.
 */
import { badInput, type Entries, type Entry, RECORD_CHARS_MAX, type Report, shown } from './entry.js';
import { ASSIGNMENT } from './formats.js';
import { linesOf, tooLong } from './text-file.js';

/** A value in quotes, which may have several lines. */
interface Quoted {
  readonly name: string;
  readonly quote: string;
  readonly line: number;
  /** Its lines so far, after the opening quote. */
  text: string;
}

const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', '"': '"', '\\': '\\', $: '$' };
const NAMES_SHOWN_MAX = 10;

const differences = {
  hash: 'a # without a space before it stays in the value, but begins a comment for dotenv and Node.js',
  escape: '\\r, \\", \\$ and \\\\ are read as escapes, but not by Node.js',
  variable: '$NAME stays text, but Docker Compose and shells replace it',
  backtick: 'backticks that do not enclose the whole value stay in it',
  properties: 'this is read as an env file, but a .properties file has other rules for # and \\',
} as const;

export async function* readEnv(text: AsyncIterable<string>, note: Report['note']): Entries {
  const parser = new EnvParser();
  for await (const lines of linesOf(text)) {
    for (const [whole, line] of lines) parser.add(whole, line);
    yield parser.entries.splice(0);
  }
  parser.end();
  yield parser.entries;
  for (const [kind, names] of parser.doubts) note(`${differences[kind]}; check ${names.join(', ')}`);
}

class EnvParser {
  readonly entries: Entry[] = [];
  /** Only names, because values may be secrets. */
  readonly doubts = new Map<keyof typeof differences, string[]>();
  #open: Quoted | undefined;

  add(text: string, line: number): void {
    if (this.#open !== undefined) this.#continue(this.#open, text, line);
    else if (!/^\s*(#|$)/.test(text)) this.#begin(text, line);
  }

  end(): void {
    if (this.#open?.quote === '`') this.#readAgain(this.#open, '');
    const open = this.#open;
    if (open !== undefined) throw badInput(open.line, `the value of ${shown(open.name)} has no closing ${open.quote}`);
  }

  #begin(text: string, line: number): void {
    const [start, name] = ASSIGNMENT.exec(text) ?? [];
    if (start === undefined || name === undefined) throw badInput(line, `${shown(text)} is not NAME=VALUE`);
    const rest = text.slice(start.length);
    const quote = /^\s*(["'`])/.exec(rest)?.[1];
    if (quote === undefined) this.#unquoted(name, rest, line);
    else {
      this.#open = { name, quote, line, text: '' };
      this.#continue(this.#open, rest.trimStart().slice(1), line);
    }
  }

  #unquoted(name: string, text: string, line: number): void {
    const value = text.split(/\s#/, 1).join().trim();
    if (value.includes('#')) this.#doubt('hash', name);
    if (hasVariable(value)) this.#doubt('variable', name);
    if (/\\[:=]|\\u[\da-f]{4}/i.test(text) || (name.includes('.') && /\s#|\\/.test(text)))
      this.#doubt('properties', name);
    this.entries.push({ key: Buffer.from(name), value: Buffer.from(value), line });
  }

  #continue(open: Quoted, text: string, line: number): void {
    const { name, quote } = open;
    let end = 0;
    while (end < text.length && text[end] !== quote) end += quote === '"' && text[end] === '\\' ? 2 : 1;
    if (open.text.length + end > RECORD_CHARS_MAX) throw tooLong(open.line);
    if (end >= text.length) open.text += `${text}\n`;
    else if (/^\s*(#|$)/.test(text.slice(end + 1))) this.#close(open, open.text + text.slice(0, end));
    else if (quote === '`') this.#readAgain(open, text);
    else {
      const hint = 'Put the whole value in double quotes, and write \\" for one inside.';
      throw badInput(line, `there is text after the closing ${quote} of ${shown(name)}`, hint);
    }
  }

  #close({ name, quote, line }: Quoted, text: string): void {
    this.#open = undefined;
    const value = quote === '"' ? text.replace(/\\(.)/g, (both, char: string) => ESCAPES[char] ?? both) : text;
    if (quote === '"' && value !== text.replaceAll('\\n', '\n')) this.#doubt('escape', name);
    if (quote === '"' && hasVariable(text)) this.#doubt('variable', name);
    this.entries.push({ key: Buffer.from(name), value: Buffer.from(value), line });
  }

  /** The backtick was no quote. As in dotenv, the value is then the rest of its line. */
  #readAgain({ name, line, text }: Quoted, lastLine: string): void {
    this.#open = undefined;
    this.#doubt('backtick', name);
    const [first, ...others] = (text + lastLine).split('\n');
    this.#unquoted(name, `\`${first}`, line);
    for (const [at, other] of others.entries()) this.add(other, line + 1 + at);
  }

  #doubt(kind: keyof typeof differences, name: string): void {
    const names = this.doubts.getOrInsert(kind, []);
    if (names.length <= NAMES_SHOWN_MAX) names.push(names.length < NAMES_SHOWN_MAX ? shown(name) : '…');
  }
}

function hasVariable(text: string): boolean {
  return /(?<!\\)\$[{a-z_]/i.test(text);
}
