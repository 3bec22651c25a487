// `.ci/passed.json`: the last run of each part, with a hash of its inputs. A part is due unless it passed with today's.
// The inputs are all files except those that the part cannot read, so a path that nobody thought of costs only time.
import { createHash } from 'node:crypto';
import { readFileSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../lib/root.mjs';
import { git, isTestFile, partOfTest } from './choose.mjs';
import { MANUAL, parts, SIMULATOR } from './parts.mjs';

const RECORD = '.ci/passed.json';
/** Tests of real clusters check their histories with this folder of the simulator. */
const HISTORY_CHECKER = 'packages/sim/src/linearizability/';

/** Those of the parts that have not passed with these files. */
export function dueParts(names, files) {
  const rows = readRows();
  return names.filter((name) => rows[name]?.hasPassed !== true || rows[name].inputs !== hashOfInputs(name, files));
}

/** A hash of each file that is committed or could be, by its path. */
export function hashFiles() {
  const paths = git(root, 'ls-files', '--cached', '--others', '--exclude-standard', '-z').split('\0').sort();
  const files = new Map();
  for (const path of paths) {
    const stat = statSync(join(root, path), { throwIfNoEntry: false });
    if (!stat?.isFile()) continue;
    const kind = (stat.mode & 0o100) === 0 ? 'plain' : 'executable';
    files.set(path, `${kind} ${sha256(readFileSync(join(root, path)))}`);
  }
  return files;
}

export function hashOfInputs(name, files) {
  return sha256(JSON.stringify([...files].filter(([path]) => isInput(path, name))));
}

/** The inputs of a part that differ between two results of {@link hashFiles}. */
export function changedInputs(name, before, after) {
  const paths = new Set([...before.keys(), ...after.keys()]);
  return [...paths].filter((path) => before.get(path) !== after.get(path) && isInput(path, name));
}

/** Replaces the row of a part, and counts its failures with these inputs. A kill leaves the old file or the new one. */
export function writeRow(name, row) {
  const rows = readRows();
  const failuresBefore = rows[name]?.inputs === row.inputs ? (rows[name].failures ?? 0) : 0;
  rows[name] = { ...row, failures: failuresBefore + (row.hasPassed ? 0 : 1) };
  const ordered = Object.fromEntries(Object.keys(parts).map((part) => [part, rows[part]]));
  const path = join(root, RECORD);
  writeFileSync(`${path}.new`, `${JSON.stringify(ordered, undefined, 2)}\n`);
  renameSync(`${path}.new`, path);
}

function isInput(path, name) {
  const { reads = [], readsTests = [] } = parts[name];
  const isIn = (starts) => starts.some((start) => path.startsWith(start));
  if (path.startsWith(RECORD)) return false;
  if (isTestFile(path)) return partOfTest(path) === name || isIn(readsTests);
  return !isIn([...MANUAL, SIMULATOR]) || isIn([HISTORY_CHECKER, ...reads]);
}

/** Without a readable file, as after a conflict in a merge, all parts are due. */
function readRows() {
  try {
    return { ...JSON.parse(readFileSync(join(root, RECORD), 'utf8')) };
  } catch {
    return {};
  }
}

function sha256(data) {
  return createHash('sha256').update(data).digest('hex');
}
