/**
 * How an export in JSON Lines shows that it is whole. Programs expect a key in every line, and 0.7.0 refuses
 * unknown fields, so its first and last line end with white space that JSON ignores. A single line has no mark.
 */

/** Numbers of spaces that hardly come about by chance. */
export const exportMarks = { first: ' '.repeat(5), last: ' '.repeat(7) } as const;

export const CUT_EXPORT =
  'the export is incomplete: its last line is missing. Unless you have filtered or edited the file, export again';

/** The sum for all lines is above 0 if an export is cut, also in files that were joined or sorted. */
export function exportsOpenedBy(line: string): number {
  const end = line.slice(line.trimEnd().length);
  return Number(end === exportMarks.first) - Number(end === exportMarks.last);
}
