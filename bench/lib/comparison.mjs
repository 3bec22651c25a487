/** What the comparisons with other servers share: their options, and their tables in Markdown. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { median } from '../../test/lib/percentile.mjs';

/** The columns of a table of loads, by field of `measureCalls`. */
const COLUMNS = { rate: 'per second', p50: 'median, ms', p99: 'p99, ms', cpu: 'CPU of the servers, µs' };

/** An option that names another checkout. */
export const AGAINST = {
  usage: 'FOLDER: another checkout to compare with',
  read(folder) {
    if (folder === undefined) return undefined;
    if (existsSync(resolve(folder, 'lib', 'bin.js'))) return resolve(folder);
    throw new RangeError(`"${folder}" has no lib/bin.js; run "npm run build" there`);
  },
};

/** An option that chooses among names. The default is all. */
export function someOf(names) {
  return {
    usage: `NAME,…: some of ${names.join(', ')}`,
    read(text) {
      const chosen = text?.split(',') ?? names;
      if (chosen.every((name) => names.includes(name))) return chosen;
      throw new RangeError(`"${text}" has an unknown name`);
    },
  };
}

/**
 * Reads options such as `--keys 1000`. Ends the process if one is unknown, or no integer in its range.
 * @param others options that are no counts, such as {@link AGAINST}
 */
export function readCounts(ranges, others = {}) {
  const usage = Object.entries(ranges).map(
    ([name, { usual, least, most }]) => `--${name} N: an integer from ${least} to ${most} (default: ${usual})`,
  );
  usage.push(...Object.entries(others).map(([name, other]) => `--${name} ${other.usage}`));
  const options = Object.fromEntries(Object.keys({ ...ranges, ...others }).map((name) => [name, { type: 'string' }]));
  try {
    const { values } = parseArgs({ options });
    const read = ([name, { usual, least, most }]) => {
      const count = Number(values[name] ?? usual);
      if (Number.isInteger(count) && count >= least && count <= most) return [name, count];
      throw new RangeError(`--${name} cannot be "${String(values[name])}"`);
    };
    const rest = Object.entries(others).map(([name, other]) => [name, other.read(values[name])]);
    return Object.fromEntries([...Object.entries(ranges).map(read), ...rest]);
  } catch (error) {
    console.error([`${error.message}. This bench takes:`, ...usage].join('\n  '));
    return process.exit(2);
  }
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
