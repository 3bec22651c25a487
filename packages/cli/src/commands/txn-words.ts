/** Parses transactions as people type them, including the format of etcdctl, into the JSON of the HTTP API. */
import { txnOperationsMax } from '@kvorum/protocol';
import { CommandError } from '../command-error.js';

/** An entry of `if`, `then` or `else`. */
export type TxnEntry = Readonly<Record<string, string | number | boolean>>;

export interface TxnBody {
  readonly if: readonly TxnEntry[];
  readonly then: readonly TxnEntry[];
  readonly else: readonly TxnEntry[];
}

interface Word {
  readonly text: string;
  /** A quoted word is never an option. */
  readonly isQuoted: boolean;
}

const SECTIONS = 3;
/** Far more than any request has. */
const WORDS_MAX = 100;
/** How much of a wrong line an error quotes. */
const QUOTED_CHARS_MAX = 200;

const QUOTED = `"(?:[^"\\\\]|\\\\.)*"|'[^']*'`;
const comparison = new RegExp(
  `^(?:(\\w+)\\(\\s*(${QUOTED}|[^\\s"')]+)\\s*\\)|(${QUOTED}|[^\\s"'=!<>]+))\\s*(!=|=|<|>)\\s*(${QUOTED}|\\S+)$`,
);
const existence = new RegExp(`^(${QUOTED}|[^\\s"']+)\\s+(exists|absent)$`);
const word = new RegExp(`\\s*(?:(${QUOTED})|([^\\s"']\\S*))(?=\\s|$)`, 'y');

/** What a comparison can check, with the names of etcdctl. */
const targets: ReadonlyMap<string, string> = new Map([
  ['value', 'value'],
  ['val', 'value'],
  ['version', 'version'],
  ['ver', 'version'],
  ['createRevision', 'createRevision'],
  ['create', 'createRevision'],
  ['c_rev', 'createRevision'],
  ['modRevision', 'modRevision'],
  ['mod', 'modRevision'],
  ['m_rev', 'modRevision'],
]);

/** Parses `stock = 42`, `version(lock) = 0` or `lock absent`. Throws a usage error, like all functions here. */
export function readComparison(given: string): TxnEntry {
  const text = given.trim();
  const [, existing, how] = existence.exec(text) ?? [];
  if (existing !== undefined) return { key: unquote(existing), operator: how === 'absent' ? '=' : '>', version: 0 };
  const [, name = 'value', of, plain, operator = '', operand = ''] = comparison.exec(text) ?? [];
  const key = of ?? plain;
  const target = targets.get(name);
  if (key === undefined || target === undefined) {
    throw wrong(text, "a comparison looks like 'stock = 42', 'lock absent', 'lock exists' or 'modRevision(stock) < 7'");
  }
  const value = unquote(operand);
  if (target === 'value') return { key: unquote(key), operator, value };
  if (!/^[0-9]{1,16}$/.test(value)) throw wrong(text, `${target} must be compared with a whole number`);
  return { key: unquote(key), operator, [target]: Number(value) };
}

/** Parses `put KEY VALUE`, `get KEY`, `ls PREFIX` or `del KEY`, with the options of these commands. */
export function readRequest(given: string): TxnEntry {
  const text = given.trim();
  const { verb, operands, options } = splitRequest(text);
  const isPrefix = options.get('prefix') !== undefined;
  const [key = '', value = ''] = operands;
  const entry = entryOf(verb, isPrefix, key);
  if (entry === undefined) throw wrong(text, 'a request must be put KEY VALUE, get KEY, ls PREFIX or del KEY');
  const isPut = verb === 'put' || verb === 'set';
  const wanted = isPut ? 2 : 1;
  if (operands.length !== wanted && !(entry['list'] === '' && operands.length === 0)) {
    throw wrong(text, `${verb} needs ${isPut ? 'a key and a value' : 'one key'}; text with spaces must be in quotes`);
  }
  const allowed = isPut ? ['ttl', 'lease'] : ['prefix'];
  const unknown = [...options.keys()].find((name) => !allowed.includes(name));
  if (unknown !== undefined)
    throw wrong(
      text,
      `unknown option --${unknown}; allowed for ${verb}: ${allowed.map((name) => `--${name}`).join(', ')}`,
    );
  return isPut ? { ...entry, value, ...Object.fromEntries(options) } : entry;
}

function entryOf(verb: string, isPrefix: boolean, key: string): TxnEntry | undefined {
  switch (verb) {
    case 'put':
    case 'set':
      return { set: key };
    case 'get':
      return isPrefix ? { list: key } : { get: key };
    case 'ls':
    case 'list':
      return { list: key };
    case 'del':
    case 'delete':
    case 'rm':
      return isPrefix ? { deletePrefix: key } : { delete: key };
    default:
      return undefined;
  }
}

function splitRequest(text: string): {
  readonly verb: string;
  readonly operands: readonly string[];
  readonly options: ReadonlyMap<string, string>;
} {
  const [verb = { text: '', isQuoted: false }, ...words] = wordsOf(text);
  const operands: string[] = [];
  const options = new Map<string, string>();
  for (let at = 0; at < words.length; at += 1) {
    const { text: each, isQuoted } = words[at] ?? verb;
    const [, name, given] = isQuoted ? [] : (/^--([a-z-]+)(?:=(.*))?$/s.exec(each) ?? []);
    if (name === undefined) operands.push(each);
    else if (given !== undefined || name === 'prefix') options.set(name, given ?? '');
    else {
      at += 1;
      options.set(name, words[at]?.text ?? '');
    }
  }
  return { verb: verb.text.toLowerCase(), operands, options };
}

function wordsOf(text: string): readonly Word[] {
  const words: Word[] = [];
  word.lastIndex = 0;
  while (word.lastIndex < text.length) {
    if (words.length === WORDS_MAX) throw wrong(text, 'too many words; text with spaces must be in quotes');
    const found = word.exec(text);
    if (found === null) throw wrong(text, 'a closing quote, or the space after it, is missing');
    const [, inQuotes, bare = ''] = found;
    words.push({ text: inQuotes === undefined ? bare : unquote(inQuotes), isQuoted: inQuotes !== undefined });
  }
  return words;
}

/** Text in double quotes is JSON, text in single quotes is unchanged. */
function unquote(text: string): string {
  if (text.startsWith("'") && text.endsWith("'") && text.length > 1) return text.slice(1, -1);
  if (!text.startsWith('"')) return text;
  try {
    return String(JSON.parse(text));
  } catch {
    throw wrong(text, 'text in double quotes must be valid JSON');
  }
}

export function txnBody(
  comparisons: readonly string[],
  success: readonly string[],
  failure: readonly string[],
): TxnBody {
  if (Math.max(comparisons.length, success.length, failure.length) > txnOperationsMax) {
    const allowed = `up to ${txnOperationsMax} comparisons, and up to ${txnOperationsMax} requests in each of the two branches`;
    throw new CommandError('usage', `the transaction is too large; allowed: ${allowed}`, { code: 'INVALID_ARGUMENT' });
  }
  // An array, which is never awaited.
  // oxlint-disable-next-line unicorn/no-thenable
  return { if: comparisons.map(readComparison), then: success.map(readRequest), else: failure.map(readRequest) };
}

/**
 * Parses the format of etcdctl: comparisons, requests if they are true, and requests if not, separated by empty lines.
 */
export function readLines(text: string): TxnBody {
  const parts: string[][] = [[]];
  for (const line of text.trimEnd().split(/\r?\n/)) {
    if (line.trim() !== '') parts.at(-1)?.push(line);
    else if (parts.length <= SECTIONS) parts.push([]);
  }
  const [comparisons = [], success = [], failure = [], ...more] = parts;
  if (more.length > 0) {
    throw wrong(
      more.flat()[0] ?? '',
      'too many sections; a transaction has at most three, separated by empty lines: the comparisons, the requests if all comparisons are true, and the requests if not',
    );
  }
  return txnBody(comparisons, success, failure);
}

function wrong(text: string, why: string): CommandError {
  const shown = text.length > QUOTED_CHARS_MAX ? `${text.slice(0, QUOTED_CHARS_MAX)}…` : text;
  return new CommandError('usage', `cannot parse ${JSON.stringify(shown)}: ${why}`, { code: 'INVALID_USAGE' });
}
