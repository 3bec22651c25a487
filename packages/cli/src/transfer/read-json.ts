/** Reads the three formats that are JSON: an export, one object, and the array of `consul kv export`. */
import { parseJson } from '../parse-json.js';
import {
  badInput,
  type Entries,
  type Entry,
  entryOf,
  fromBase64,
  fromText,
  isObject,
  RECORD_CHARS_MAX,
  type Report,
  shown,
} from './entry.js';
import { linesOf, tooLong } from './text-file.js';

const STRICT_HINT = 'JSON has double quotes, a comma between entries but none after the last, and no comments.';
const MORE_HINT = 'For one object on each line: --format jsonl';
const LINES_HINT = `If the values are text, make lines of them: jq -c '.[]' FILE | kvorum import - --format jsonl`;

export async function* readJsonLines(text: AsyncIterable<string>, skip: Report['skip']): Entries {
  for await (const lines of linesOf(text)) {
    const entries: Entry[] = [];
    for (const [json, line] of lines) {
      if (json.trim() === '') continue;
      const entry = entryOf(json, line);
      if (entry === undefined) skip('leased');
      else entries.push(entry);
    }
    yield entries;
  }
}

/** A string gives its text. Any other value stays JSON as written, without the spaces and line ends between its parts. */
export async function* readJsonObject(text: AsyncIterable<string>): Entries {
  for await (const members of membersOf(text, '{', '}')) {
    yield members.map(({ json, line }) => {
      const parsed = parseJson(`{${json}}`);
      const [member] = isObject(parsed) ? Object.entries(parsed) : [];
      if (member === undefined) throw invalid(json, line);
      const [key, value] = member;
      const written = typeof value === 'string' ? value : valueAsWritten(json);
      return { key: fromText(key, line), value: fromText(written, line), line };
    });
  }
}

/** @param isCertain the user has named the format, so `flags` need not show that the values are base64 */
export async function* readConsul(text: AsyncIterable<string>, isCertain: boolean, note: Report['note']): Entries {
  for await (const members of membersOf(text, '[', ']')) {
    yield members.map(({ json, line }) => {
      const parsed = parseJson(json);
      if (parsed === undefined) throw invalid(json, line);
      // Consul's HTTP API has capitals, and null for an empty value.
      const { Key, key = Key, Value, value = Value, Flags, flags = Flags } = isObject(parsed) ? parsed : {};
      if (typeof key !== 'string' || (typeof value !== 'string' && value !== null))
        throw badInput(line, 'an array must be from consul kv export, with a key and a value as text in each item');
      if (flags === undefined && !isCertain) {
        const hint = `${LINES_HINT}\nIf they are base64, as in an export of Consul: --format consul`;
        throw badInput(line, 'the values of this array may be text or base64', hint);
      }
      if (flags !== undefined && flags !== 0) note("Consul's flags are not imported");
      return { key: fromText(key, line), value: fromBase64(value ?? '', line), line };
    });
  }
}

interface Member {
  readonly json: string;
  readonly line: number;
}

/**
 * Cuts the outermost object or array at its commas. `JSON.parse` then checks each member, but cannot read the whole: the
 * file may be larger than memory, and numbers must keep their digits.
 */
async function* membersOf(text: AsyncIterable<string>, open: string, close: string): AsyncGenerator<Member[]> {
  let before = '';
  /** Where the present member begins; 0 between members. */
  let firstLine = 0;
  let [line, depth, count] = [1, 0, 0];
  let [isInString, isEscaped, isClosed] = [false, false, false];
  for await (const piece of text) {
    const members: Member[] = [];
    let start = 0;
    for (let at = 0; at < piece.length; at += 1) {
      const char = piece.charAt(at);
      if (isInString) {
        if (char === '\n') throw badInput(line, 'a closing double quote is missing', STRICT_HINT);
        isInString = isEscaped || char !== '"';
        isEscaped = !isEscaped && char === '\\';
      } else if (char === '\n') line += 1;
      else if (char === ' ' || char === '\t') continue;
      else if (depth === 0) {
        if (isClosed) throw badInput(line, 'there is text after the end of the JSON', MORE_HINT);
        if (char !== open) throw badInput(line, `the JSON must begin with ${open}, not ${shown(char)}`, STRICT_HINT);
        depth = 1;
      } else if (depth === 1 && (char === ',' || char === close)) {
        if (firstLine > 0) members.push({ json: before + piece.slice(start, at), line: firstLine });
        else if (char === ',' || count > 0) throw badInput(line, 'there is a comma too many', STRICT_HINT);
        [before, firstLine, count] = ['', 0, count + 1];
        if (char === close) [depth, isClosed] = [0, true];
      } else {
        if (firstLine === 0) [start, firstLine] = [at, line];
        if (char === '"') isInString = true;
        else if (char === '{' || char === '[') depth += 1;
        else if (depth > 1 && (char === '}' || char === ']')) depth -= 1;
      }
    }
    yield members;
    if (firstLine > 0) before += piece.slice(start);
    if (before.length > RECORD_CHARS_MAX) throw tooLong(firstLine);
  }
  if (!isClosed) throw badInput(firstLine || line, `the file ends before the closing ${close}`);
}

/** The value of a valid member, without white space outside of strings. */
function valueAsWritten(member: string): string {
  const compact = member.replace(/("[^"\\]*(?:\\.[^"\\]*)*")|\s+/gs, '$1');
  let at = 1;
  while (compact[at] !== '"') at += compact[at] === '\\' ? 2 : 1;
  return compact.slice(at + '":'.length);
}

function invalid(json: string, line: number): Error {
  return badInput(line, `the entry that begins here is not valid JSON: ${shown(json)}`, STRICT_HINT);
}
