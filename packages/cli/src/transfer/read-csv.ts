/** Reads CSV as spreadsheets save it. The header shows which delimiter it has, and where the table begins. */
import { readQuantity } from '@kvorum/client/internal/base/quantity.js';
import { CsvError, Parser } from 'csv-parse';
import { parse } from 'csv-parse/sync';
import { badInput, type Entries, type Entry, RECORD_CHARS_MAX, type Report, shown } from './entry.js';
import { lineEnds, tooLong } from './text-file.js';

export interface CsvFlags {
  readonly keyColumn?: string;
  readonly delimiter?: string;
  readonly ttlUnit?: string;
  readonly spaces?: 'keep' | 'trim';
}

interface Header {
  readonly names: readonly string[];
  readonly delimiter: string;
  readonly line: number;
  /** Its position in the text. */
  readonly at: number;
}

const DELIMITERS = [',', ';', '\t', '|'];
const HEADER_LINE_MAX = 50;
/** What spreadsheets call a row of sums. */
const TOTAL = /^(Grand |Sub)?Total$|^Sum$/;
const QUOTES_HINT = 'Put a cell with a delimiter or a quote in double quotes, and write "" for a quote inside.';

/** @param start the start of `text` */
export async function* readCsv(text: AsyncIterable<string>, start: string, flags: CsvFlags, report: Report): Entries {
  const header = findHeader(start, flags);
  if (start.slice(0, header.at).trim() !== '')
    report.note(`the header is in line ${header.line}; what is above it is ignored`);
  const entryOf = rowReader(header, flags, report);
  let { line, at: toSkip } = header;
  let entries: Entry[] = [];
  const parser = new Parser({
    ...{ delimiter: header.delimiter, record_delimiter: '\n', max_record_size: RECORD_CHARS_MAX },
    ...{ relax_column_count: true, trim: flags.spaces === 'trim' },
    on_record: (cells: string[]) => {
      if (line > header.line && cells.some((cell) => cell.trim() !== '')) entries.push(entryOf(cells, line));
      line += cells.reduce((lines, cell) => lines + lineEnds(cell), 1);
      return null;
    },
  });
  // The callbacks of `write` and `end` get the same error.
  parser.on('error', () => undefined);
  const feed = (piece?: string): Promise<void> =>
    new Promise((resolve, reject) => {
      const done = (error?: Error | null): void => (error ? reject(explained(error, line)) : resolve());
      if (piece === undefined) parser.end(done);
      else parser.write(piece, done);
    });
  for await (const piece of text) {
    await feed(piece.slice(toSkip));
    toSkip = Math.max(0, toSkip - piece.length);
    yield entries;
    entries = [];
  }
  await feed();
  yield entries;
}

function findHeader(start: string, { keyColumn, delimiter: given }: CsvFlags): Header {
  const wanted = keyColumn === undefined ? ['key', 'value'] : [plain(keyColumn)];
  let widest: readonly string[] = [];
  let at = 0;
  for (const [index, text] of start.split('\n', HEADER_LINE_MAX).entries()) {
    for (const delimiter of given === undefined ? DELIMITERS : [given]) {
      const names = firstRow(start.slice(at), delimiter);
      const named = names.filter((name) => name !== '');
      if (named.length > 1 && wanted.every((name) => names.map(plain).includes(name)))
        return { names, delimiter, line: index + 1, at };
      if (named.length > widest.length) widest = named;
    }
    at += text.length + 1;
  }
  const columns = keyColumn === undefined ? 'the columns key and value' : `the column ${shown(keyColumn)}`;
  const hint = [
    widest.length > 1
      ? `The first full row has ${widest.slice(0, 12).map(shown).join(', ')}.`
      : 'If its delimiter is none of , ; | and tab, name it with --delimiter.',
    keyColumn === undefined
      ? 'Add a header, or name the column of the keys with --key-column: each row then becomes a JSON value.'
      : 'Give --key-column a name from the header, which needs at least two columns.',
  ];
  throw badInput(undefined, `none of the first ${HEADER_LINE_MAX} lines is a header with ${columns}`, hint.join('\n'));
}

/** Empty if the text is not CSV, as a title need not be. */
function firstRow(text: string, delimiter: string): readonly string[] {
  try {
    return parse(text, { delimiter, record_delimiter: '\n', to: 1, trim: true })[0]?.map((name) => name.trim()) ?? [];
  } catch (error) {
    if (error instanceof CsvError) return [];
    throw error;
  }
}

function rowReader(header: Header, flags: CsvFlags, { note }: Report): (cells: string[], line: number) => Entry {
  const { names } = header;
  const { keyColumn, spaces } = flags;
  const lower = names.map(plain);
  const twice = lower.find((name, at) => name !== '' && lower.indexOf(name) < at);
  if (twice !== undefined) throw badInput(header.line, `the header has the column ${shown(twice)} twice`);
  const [keyAt, valueAt, ttlAt] = [
    lower.indexOf(plain(keyColumn ?? 'key')),
    lower.indexOf('value'),
    lower.indexOf('ttl'),
  ];
  const columns = names.flatMap((name, at) => (name === '' ? [] : [{ at, name, json: JSON.stringify(name) }]));
  const used = keyColumn === undefined ? [keyAt, valueAt, ttlAt] : columns.map(({ at }) => at);
  for (const { at, name } of columns)
    if (!used.includes(at))
      note(`the column ${shown(name)} is ignored; to keep all columns: --key-column ${names[keyAt]}`);
  const cellsMin = 1 + Math.max(...(keyColumn === undefined ? [keyAt, valueAt] : used));
  return (cells, line) => {
    const stray = cells.find((cell, at) => (names[at] ?? '') === '' && cell.trim() !== '');
    if (stray !== undefined) throw badInput(line, `the cell ${shown(stray)} has no column in the header`, QUOTES_HINT);
    if (cells.length < cellsMin)
      throw badInput(line, `the row ${shown(cells.join(header.delimiter))} has fewer cells than the header`);
    if (columns.every(({ at }) => plain(cells[at] ?? '') === lower[at]))
      throw badInput(line, 'the header is repeated here; remove this line');
    const cell = (at: number): string => (spaces === 'trim' ? cells[at]?.trim() : cells[at]) ?? '';
    const padded = spaces === undefined ? used.map(cell).find((text) => text !== text.trim()) : undefined;
    if (padded !== undefined)
      throw badInput(
        line,
        `the cell ${shown(padded)} begins or ends with white space`,
        'Add --spaces trim or --spaces keep.',
      );
    if (TOTAL.test(cell(keyAt))) note(`the row ${shown(cell(keyAt))} is taken as a key; if it is a sum, remove it`);
    const key = Buffer.from(cell(keyAt));
    if (keyColumn === undefined)
      return { key, value: Buffer.from(cell(valueAt)), expiresAtMs: expiryOf(cell(ttlAt).trim(), flags, line), line };
    return {
      key,
      value: Buffer.from(`{${columns.map(({ at, json }) => `${json}:${JSON.stringify(cell(at))}`).join()}}`),
      line,
    };
  };
}

function expiryOf(text: string, { ttlUnit }: CsvFlags, line: number): number | undefined {
  if (text === '' || plain(text) === 'never') return undefined;
  const isBare = /^\d+$/.test(text);
  if (isBare && ttlUnit === undefined)
    throw badInput(line, `the ttl ${text} has no unit`, 'Add --ttl-unit s or --ttl-unit ms.');
  const ms = isBare || /[a-z]$/i.test(text) ? readQuantity(isBare ? text + ttlUnit : text, 'ms') : undefined;
  if (ms !== undefined && ms >= 1) return Date.now() + Math.round(ms);
  throw badInput(
    line,
    `the ttl ${shown(text)} is invalid; allowed: a time such as 30s, 10m, 12h or 7d, or an empty cell`,
  );
}

function explained(error: Error, line: number): Error {
  if (!(error instanceof CsvError)) return error;
  if (error.code === 'CSV_MAX_RECORD_SIZE') return tooLong(line);
  if (error.code === 'CSV_QUOTE_NOT_CLOSED') return badInput(line, 'a closing double quote is missing', QUOTES_HINT);
  const hint = `${QUOTES_HINT}\nIf there are spaces around the quotes: --spaces trim`;
  return badInput(line, 'a double quote is in the middle of a cell', hint);
}

function plain(name: string): string {
  return name.trim().toLowerCase();
}
