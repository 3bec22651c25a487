// A reporter for node:test that writes JSON lines to file descriptor 3: `{ name, state, reason?, error? }` per finished
// test, `{ note }` per `t.diagnostic`, and `{ isEnd, cpuSeconds }` at the end of a file. Leaves out suites, and tests that
// failed only because of a subtest. `{ begun }` names a test that begins, and `{ isProgress }` is from `noteProgress`.
import { channel } from 'node:diagnostics_channel';
import { readFileSync, writeSync } from 'node:fs';
import { inspect } from 'node:util';

/** The name of the test that `run-test-files.mjs` adds after those of each file. */
export const endOfFile = '\u0000 end of the file';

/** Writes synchronously, so that nothing is lost if the process ends at once. */
export function report(found) {
  writeSync(3, `${JSON.stringify(found)}\n`);
}

const progress = channel('kvorum:test-progress');

/** For a test with many steps: starts its time limit again. Does nothing without this reporter. */
export function noteProgress() {
  progress.publish(undefined);
}

/** CPU time that this process has used so far; on Linux with that of the processes that it started and that have ended. */
function cpuSeconds() {
  const { user, system } = process.cpuUsage();
  let ticks = 0;
  if (process.platform === 'linux') {
    // After the name in brackets, fields 13 and 14 are the ended children's user and system time, 100 ticks a second.
    const fields = readFileSync('/proc/self/stat', 'latin1').split(') ').at(-1).split(' ');
    ticks = Number(fields[13]) + Number(fields[14]);
  }
  return (user + system) / 1e6 + ticks / 100;
}

/** The runner's own summary has no place, or the start of the first file. */
function note({ data: { message, line = 1, column = 1 } }) {
  return line === 1 && column === 1 ? undefined : { note: message };
}

function outcome({ type, data }) {
  if (type === 'test:dequeue' && data.name !== endOfFile) return { begun: data.name };
  if (type !== 'test:pass' && type !== 'test:fail') return undefined;
  const { name, skip, todo, details } = data;
  if (name === endOfFile) return type === 'test:pass' ? { isEnd: true, cpuSeconds: cpuSeconds() } : undefined;
  if (details.type === 'suite' && details.error?.failureType !== 'hookFailed') return undefined;
  if (type === 'test:fail' && !todo) {
    const { error } = details;
    if (error?.failureType === 'subtestsFailed') return undefined;
    return { name, state: 'failed', error: inspect(error?.cause ?? error, { depth: 5 }) };
  }
  const reason = skip ?? todo;
  if (reason === undefined || reason === false) return { name, state: 'passed' };
  return { name, state: 'skipped', reason: typeof reason === 'string' && reason !== '' ? reason : 'no reason given' };
}

/** The reporter: an async generator over the runner's events, which prints nothing. `--test-reporter` needs the default. */
// oxlint-disable-next-line import/no-default-export, require-yield
export default async function* lines(events) {
  progress.subscribe(() => report({ isProgress: true }));
  for await (const event of events) {
    const found = event.type === 'test:diagnostic' ? note(event) : outcome(event);
    if (found !== undefined) report(found);
  }
}
