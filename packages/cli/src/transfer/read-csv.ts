/** Reads CSV as spreadsheets save it. The header shows which delimiter it has, and where the table begins. */
import { readMsWithUnit } from '@kvorum/client/internal/base/quantity.js';
import { CUT_EXPORT } from '@kvorum/protocol/internal/export-marks.js';
import { CsvError, Parser } from 'csv-parse';
import { CommandError } from '../command-error.js';
import { findHeader, type Header, type HeaderFlags, isExport, plain } from './csv-header.js';
import {
  badInput,
  type Entries,
  type Entry,
  expiryAt,
  fromBase64,
  RECORD_CHARS_MAX,
  type Report,
  shown,
} from './entry.js';
import { BASE64_LABEL, EXPORT_COLUMNS, exportFormats } from './export-formats.js';
import { lineEnds, linesOf, tooLong } from './text-file.js';

export interface CsvFlags extends HeaderFlags {
  readonly ttlUnit?: string;
  readonly spaces?: 'keep' | 'trim';
  readonly quotes?: 'keep' | 'remove';
  readonly backslashes?: 'keep' | 'unescape';
}

/** Reads the file from its start. */
type Text = () => AsyncIterable<string>;
type Row = readonly [cells: string[], line: number];

const MARKED_HEADER = exportFormats.csv.marked(exportFormats.csv.header);
const ESCAPE = /\\[nrt\\]/g;
const BACKSLASH_NOTE =
  '\\n, \\r, \\t and \\\\ stay text; if they are escapes, as from jq, MySQL or PostgreSQL: --backslashes unescape';
/** The start of a quoted cell, by the delimiters with which databases write bare text. */
const QUOTED_CELL: Readonly<Record<string, RegExp>> = { '\t': /(?:^|\t) *"/, '|': /(?:^|\|) *"/ };
/** What spreadsheets call a row of sums. */
const TOTAL = /^(Grand |Sub)?Total$|^Sum$/;
const QUOTES_HINT = 'Put a cell with a delimiter or a quote in double quotes, and write "" for a quote inside.';

/** @param start the start of `text` */
export async function* readCsv(text: Text, start: string, flags: CsvFlags, report: Report): Entries {
  const header = findHeader(start, flags, report.note);
  if (start.slice(0, header.at).trim() !== '')
    report.note(`the header is in line ${header.line}; what is above it is ignored`);
  const entryOf = rowReader(header, flags, report);
  const quotes = flags.quotes ?? (await guessQuotes(text, header, flags, report));
  let lastChar = '';
  async function* pieces(): AsyncGenerator<string> {
    for await (const piece of text()) {
      lastChar = piece.trimEnd().at(-1) ?? lastChar;
      yield piece;
    }
  }
  let hasRows = false;
  for await (const rows of rowsOf(pieces(), header, { ...flags, quotes })) {
    hasRows ||= rows.length > 0;
    yield rows.map((row) => entryOf(...row));
  }
  if (header.text === MARKED_HEADER && !(hasRows && lastChar === '"')) report.note(CUT_EXPORT);
}

/** Spreadsheets quote the cells of TSV as in CSV, and databases don't. One rule holds for the whole file. */
async function guessQuotes(text: Text, header: Header, flags: CsvFlags, { note }: Report): Promise<'keep' | 'remove'> {
  const quoted = QUOTED_CELL[header.delimiter];
  if (quoted === undefined || quoted.test(header.text)) return 'remove';
  let first: number | undefined;
  for await (const lines of linesOf(text())) {
    first = lines.find(([cells, line]) => line > header.line && quoted.test(cells))?.[1];
    if (first !== undefined) break;
  }
  if (first === undefined) return 'keep';
  try {
    for await (const _ of rowsOf(text(), header, flags));
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    note(
      `double quotes stay in the cells, as in line ${first}, because they break the rules of CSV (${error.message})`,
    );
    return 'keep';
  }
  note(
    `double quotes enclose cells, which may have several lines, as from line ${first}; if they are text: --quotes keep`,
  );
  return 'remove';
}

/** The rows below the header that are not empty. */
async function* rowsOf(text: AsyncIterable<string>, header: Header, flags: CsvFlags): AsyncGenerator<Row[]> {
  let { line, at: toSkip } = header;
  const rows: Row[] = [];
  const parser = new Parser({
    ...{ delimiter: header.delimiter, record_delimiter: '\n', max_record_size: RECORD_CHARS_MAX },
    ...{ relax_column_count: true, trim: flags.spaces === 'trim', quote: flags.quotes === 'keep' ? false : '"' },
    on_record: (cells: string[]) => {
      if (line > header.line && cells.some((cell) => cell.trim() !== '')) rows.push([cells, line]);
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
    yield rows.splice(0);
  }
  await feed();
  yield rows;
}

function rowReader(header: Header, flags: CsvFlags, { note }: Report): (cells: string[], line: number) => Entry {
  const { names } = header;
  const { keyColumn, spaces, backslashes } = flags;
  const mayHaveEscapes = header.delimiter === '\t' && backslashes === undefined;
  const lower = names.map(plain);
  const twice = lower.find((name, at) => name !== '' && lower.indexOf(name) < at);
  if (twice !== undefined) throw badInput(header.line, `the header has the column ${shown(twice)} twice`);
  const columnOf = (name: string): number => lower.indexOf(plain(name));
  const [keyAt, valueAt, ttlAt] = [columnOf(keyColumn ?? 'key'), columnOf('value'), columnOf('ttl')];
  const exported = keyColumn === undefined && isExport(header) ? EXPORT_COLUMNS.map(columnOf) : undefined;
  const columns = names.flatMap((name, at) => (name === '' ? [] : [{ at, name, json: JSON.stringify(name) }]));
  const used = exported ?? [keyAt, ...(keyColumn === undefined ? [valueAt, ttlAt] : columns.map(({ at }) => at))];
  for (const { at, name } of columns)
    if (!used.includes(at))
      note(`the column ${shown(name)} is ignored; to keep all columns: --key-column ${names[keyAt]}`);
  const cellsMin =
    1 + Math.max(...(keyColumn === undefined && header.text !== MARKED_HEADER ? [keyAt, valueAt] : used));
  return (cells, line) => {
    // pandas and R write the numbers or names of the rows there.
    if (names[0] === '' && keyAt > 0 && cells[0]?.trim() !== '')
      note('the first column has no name, and is ignored; to use it, name it in the header');
    const stray = cells.find((cell, at) => at > 0 && (names[at] ?? '') === '' && cell.trim() !== '');
    if (stray !== undefined) throw badInput(line, `the cell ${shown(stray)} has no column in the header`, QUOTES_HINT);
    if (cells.length < cellsMin)
      throw badInput(line, `the row ${shown(cells.join(header.delimiter))} has fewer cells than the header`);
    if (columns.every(({ at }) => plain(cells[at] ?? '') === lower[at]))
      throw badInput(line, 'the header is repeated here; remove this line');
    const written = (at: number): string => (spaces === 'trim' ? cells[at]?.trim() : cells[at]) ?? '';
    const cell = (at: number): string =>
      backslashes === 'unescape' ? written(at).replace(ESCAPE, (found) => JSON.parse(`"${found}"`)) : written(at);
    if (mayHaveEscapes && cells.some((text) => text.search(ESCAPE) >= 0)) note(BACKSLASH_NOTE);
    const padded = spaces === undefined ? used.map(written).find((text) => text !== text.trim()) : undefined;
    if (padded !== undefined)
      throw badInput(
        line,
        `the cell ${shown(padded)} begins or ends with white space`,
        'Add --spaces trim or --spaces keep.',
      );
    if (exported !== undefined) return exportedEntry(exported.map(cell), line);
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

/** @param cells in the order of {@link EXPORT_COLUMNS} */
function exportedEntry(cells: readonly string[], line: number): Entry {
  const [key, value, keyBase64, valueBase64, expiresAt] = cells;
  const bytesOf = (name: string, text = '', base64 = ''): Buffer => {
    if (base64 === '') return Buffer.from(text);
    if (text !== '') throw badInput(line, `both ${name} and ${name}Base64 are filled in; empty one of them`);
    return fromBase64(base64.startsWith(BASE64_LABEL) ? base64.slice(BASE64_LABEL.length) : base64, line);
  };
  const expiresAtMs = expiresAt === '' ? undefined : expiryAt(expiresAt, line);
  return { key: bytesOf('key', key, keyBase64), value: bytesOf('value', value, valueBase64), expiresAtMs, line };
}

function expiryOf(text: string, { ttlUnit }: CsvFlags, line: number): number | undefined {
  if (text === '' || plain(text) === 'never') return undefined;
  const isBare = /^\d+(?:\.\d+)?(?:e[+-]?\d+)?$/i.test(text);
  if (isBare && ttlUnit === undefined)
    throw badInput(line, `the ttl ${text} has no unit`, 'Add --ttl-unit s or --ttl-unit ms.');
  const ms = readMsWithUnit(isBare ? text + ttlUnit : text);
  if (ms !== undefined && ms >= 1) return Date.now() + ms;
  throw badInput(
    line,
    `the ttl ${shown(text)} is invalid; allowed: a time such as 30s, 10m, 12h or 7d, or an empty cell`,
  );
}

function explained(error: Error, line: number): Error {
  if (!(error instanceof CsvError)) return error;
  if (error.code === 'CSV_MAX_RECORD_SIZE') return tooLong(line);
  if (error.code === 'CSV_QUOTE_NOT_CLOSED') return badInput(line, 'a closing double quote is missing', QUOTES_HINT);
  const hint = `${QUOTES_HINT}\nIf there are spaces around the quotes: --spaces trim\nIf all quotes are text: --quotes keep`;
  return badInput(line, 'a double quote is in the middle of a cell', hint);
}
