/** The lines that `kvorum export` writes. */
import { isUtf8 } from 'node:buffer';
import { exportMarks } from '@kvorum/protocol/internal/export-marks.js';
import { type ExportedRow, lineOf } from './entry.js';

/** Lines are without their line end. */
export interface ExportFormat {
  /** Comes first in a file, but not in a pipe. */
  readonly fileStart: string;
  readonly header?: string;
  readonly line: (row: ExportedRow) => string;
  /** Marks a line in a way that other programs ignore, so that import notices a cut file. */
  readonly marked: (line: string, which: keyof typeof exportMarks) => string;
  /** The last line after a failure. Import refuses it. */
  readonly failure: string;
}

/** Only CSV with all of these is read as an export. */
export const EXPORT_COLUMNS = ['key', 'value', 'keyBase64', 'valueBase64', 'expiresAt'] as const;
/** Stands before base64 that begins with `+`, which would be a formula. */
export const BASE64_LABEL = 'base64:';

export const exportFormats = {
  jsonl: {
    fileStart: '',
    line: lineOf,
    marked: (line, which) => line + exportMarks[which],
    failure: '{"error":{"code":"EXPORT_INCOMPLETE"}}',
  },
  csv: {
    // Without a byte order mark, Excel does not read UTF-8.
    fileStart: '\ufeff',
    header: EXPORT_COLUMNS.join(),
    line: csvLineOf,
    // The last cell never needs its quotes. A spreadsheet removes both marks.
    marked: (line) => {
      const at = line.lastIndexOf(',') + 1;
      return `${line.slice(0, at)}"${line.slice(at)}"`;
    },
    failure: 'the export is incomplete',
  },
} as const satisfies Record<string, ExportFormat>;

/** A spreadsheet that expects another delimiter also begins cells inside of ours. */
const FORMULA = /(?:^|[;\t\n])[ "]*[=+\-@\uff1d\uff0b\uff0d\uff20]/;
const NEGATIVE_NUMBER = /^-\d+(?:\.\d+)?$/;
/** Import changes or refuses some control characters, and white space around a cell. */
const NOT_KEPT = /[^\P{Cc}\t\n]|^\s|\s$/u;

function csvLineOf(row: ExportedRow): string {
  const [key, keyBase64] = cellsOf(row.key);
  const [value, valueBase64] = cellsOf(row.value);
  const expiresAt = row.expiresAtMs === undefined ? '' : new Date(row.expiresAtMs).toISOString();
  return [key, value, keyBase64, valueBase64, expiresAt].join();
}

function cellsOf(given: Uint8Array): readonly [text: string, base64: string] {
  const bytes = Buffer.from(given);
  const text = bytes.toString();
  if (!isUtf8(bytes) || NOT_KEPT.test(text) || (FORMULA.test(text) && !NEGATIVE_NUMBER.test(text)))
    return ['', bytes.toString('base64').replace(/^\+/, `${BASE64_LABEL}+`)];
  return [/[",;\t\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text, ''];
}
