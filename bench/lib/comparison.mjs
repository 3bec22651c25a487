/** What the comparisons with other servers share: their options, and their tables in Markdown. */
import { parseArgs } from 'node:util';
import { median } from './report.mjs';

/** The columns of a table of loads, by field of `measureCalls`. */
const COLUMNS = { rate: 'per second', p50: 'median, ms', p99: 'p99, ms', cpu: 'CPU of the servers, µs' };

/** Returns what `read` does. If that fails, prints the cause and the lines of `usage`, and ends the process. */
export function readOptions(usage, read) {
  try {
    return read();
  } catch (error) {
    console.error([`${error.message}. This bench takes:`, ...usage].join('\n  '));
    return process.exit(2);
  }
}

/** Reads options such as `--keys 1000`. Ends the process if one is unknown, or no integer in its range. */
export function readCounts(ranges) {
  const usage = Object.entries(ranges).map(
    ([name, { usual, least, most }]) => `--${name} N: an integer from ${least} to ${most} (default: ${usual})`,
  );
  const options = Object.fromEntries(Object.keys(ranges).map((name) => [name, { type: 'string' }]));
  return readOptions(usage, () => {
    const { values } = parseArgs({ options });
    const read = ([name, { usual, least, most }]) => {
      const count = Number(values[name] ?? usual);
      if (Number.isInteger(count) && count >= least && count <= most) return [name, count];
      throw new RangeError(`--${name} cannot be "${String(values[name])}"`);
    };
    return Object.fromEntries(Object.entries(ranges).map(read));
  });
}

/** The median of each number in the results of several rounds, which are numbers or objects of the same shape. */
export function medians(rounds) {
  if (typeof rounds[0] === 'number') return median(rounds);
  return Object.fromEntries(Object.keys(rounds[0]).map((key) => [key, medians(rounds.map((round) => round[key]))]));
}

/** Both have a result of `measureCalls` for each load. A cell reads `ours / theirs = ratio`. */
export function loadTable(ours, theirs) {
  const cells = (load) => Object.keys(COLUMNS).map((field) => quotient(ours[load][field], theirs[load][field]));
  return table(
    ['load', ...Object.values(COLUMNS)],
    Object.keys(ours).map((load) => [load, ...cells(load)]),
  );
}

export function quotient(ours, theirs) {
  if (ours === 0 || theirs === 0) return 'too small to measure';
  return `${rounded(ours, 3)} / ${rounded(theirs, 3)} = **${rounded(ours / theirs, 2)}**`;
}

export function table(headings, rows) {
  const line = (cells) => `| ${cells.join(' | ')} |`;
  return [line(headings), `${'|---'.repeat(headings.length)}|`, ...rows.map(line)].join('\n');
}

function rounded(number, digits) {
  return number.toLocaleString('en-US', { minimumSignificantDigits: digits, maximumSignificantDigits: digits });
}
