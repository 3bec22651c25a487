/** Prints text for people, and a line of JSON for programs. */
import { once } from 'node:events';
import type { Writable } from 'node:stream';
import { CommandError } from './command-error.js';

export interface Printer {
  write(text: string): unknown;
}

export function printLine(stream: Printer, text: string): void {
  stream.write(`${text}\n`);
}

export function printLines(stream: Printer, lines: readonly string[]): void {
  for (const line of lines) printLine(stream, line);
}

/** For long output: waits while the reader is behind, so that the text does not pile up in memory. */
export async function printPaced(stream: Writable, text: string): Promise<void> {
  if (!stream.write(text)) await once(stream, 'drain');
}

export function printJson(stream: Printer, value: unknown): void {
  stream.write(`${JSON.stringify(value)}\n`);
}

/** Aligns rows in columns. */
export function formatTable(header: readonly string[], rows: readonly (readonly string[])[]): readonly string[] {
  const all = [header, ...rows];
  const widths = header.map((_, column) => all.reduce((width, row) => Math.max(width, row[column]?.length ?? 0), 0));
  return all.map((row) =>
    row
      .map((cell, column) => (column === row.length - 1 ? cell : cell.padEnd(widths[column] ?? 0)))
      .join('  ')
      .trimEnd(),
  );
}

/** Prints an error as text, or as `{"error": {code, message, hint?, …}}`. */
export function printError(stream: Printer, error: CommandError, isJson: boolean): void {
  if (isJson) {
    const { code, message, hint, fields } = error;
    printJson(stream, { error: { code, message, hint, ...fields } });
    return;
  }
  const [first, ...others] = error.message.split('\n');
  printLine(stream, `kvorum: ${first}`);
  for (const line of others) printLine(stream, `  ${line}`);
  for (const line of error.hint?.split('\n') ?? []) printLine(stream, `  ${line}`);
}

/** Converts any error. An unexpected one is an internal error with its stack. */
export function toCommandError(error: unknown): CommandError {
  if (error instanceof CommandError) return error;
  const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
  return new CommandError('internal', text, { cause: error, hint: 'This is a bug in kvorum. Please report it.' });
}
