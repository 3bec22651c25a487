// Skipped tests in continuous integration: with `--no-skips`, one that lacks a program fails. The others are recorded.
import { appendFileSync } from 'node:fs';

/** The variable in which `.ci/run` names a file that gets a line for each skipped test. */
export const SKIPS_FILE = 'KVORUM_CI_SKIPS';
const skipsFile = process.env[SKIPS_FILE];

/** What no installation brings: rights, features of the kernel, addresses, and the public files of other projects. */
const NOT_INSTALLABLE =
  /needs root|by root alone|the right to|namespaces|fails here|control groups|network of its own|IPv6|no address but|KVORUM_SHARED|^this Node /;

/** Whether a test may be skipped for this reason in spite of `--no-skips`. */
export function isAllowedSkip(reason) {
  return NOT_INSTALLABLE.test(reason);
}

/** Tells `.ci/run` of a skipped test, for its record. Does nothing outside such a run. */
export function noteSkip(name, reason) {
  if (skipsFile !== undefined) appendFileSync(skipsFile, `${`${name}: ${reason}`.replaceAll('\n', ' ')}\n`);
}
