/** Starts the processes of `queue-worker.mjs`, and reads what they have noted. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

/** This clock is the same in all processes. */
export const nowMs = () => Number(process.hrtime.bigint()) / 1e6;

/** Adds the worker to `all`, and returns it. `old`: the last release, if it is to run that one's client. */
export function forkWorker(lab, all, old, task) {
  const library = old === undefined ? '@kvorum/client' : pathToFileURL(old.client).href;
  const path = join(lab.root, `worker-${all.length}.jsonl`);
  writeFileSync(path, '');
  const child = fork(new URL('./queue-worker.mjs', import.meta.url), [JSON.stringify({ ...task, library, path })]);
  all.push({ child, path, isOld: old !== undefined, ended: once(child, 'exit') });
  return all.at(-1);
}

/** The events of these workers, in the order of their times. */
export function eventsOf(workers) {
  const read = ({ path, isOld }) =>
    readFileSync(path, 'utf8')
      .split('\n')
      .slice(0, -1)
      .map((line) => ({ ...JSON.parse(line), isOld }));
  return workers.flatMap(read).sort((a, b) => a.ms - b.ms);
}
