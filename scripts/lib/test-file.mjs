// Runs test files in a separate process and returns the result of each test. With `node --test`, a hanging file
// looks like a slow one, and each file loads and compiles everything again.
import { spawn } from 'node:child_process';
import { availableParallelism, loadavg } from 'node:os';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';

const REPORTER = new URL('line-reporter.mjs', import.meta.url).href;
const RUNNER = fileURLToPath(new URL('run-test-files.mjs', import.meta.url));

/** Kills a process that takes too long, with all that it has started if the platform has process groups. */
function end(child) {
  try {
    if (process.platform === 'win32') child.kill('SIGKILL');
    else process.kill(-child.pid, 'SIGKILL');
  } catch {
    child.kill('SIGKILL'); // The group has just ended.
  }
}

/** On a busy machine a test's time limit is extended up to this factor, since it is probably slow and not hanging. */
const TIMES_MAX = 3;

/** The test suite itself keeps about as many processes busy as there are cores. */
function isCrowded() {
  return (loadavg()[0] ?? 0) > 2 * availableParallelism();
}

/**
 * The results of the files, as the process reports them. A file's result is complete when the next file begins, or at
 * the end.
 */
class Results {
  /** Number of finished files. Starts at -1, because a marker test ends before the first file. */
  ended = -1;
  /** Names of the tests of this file that have begun, and not ended. */
  running = new Set();
  #hasFailed = false;
  #paths;
  #onFile;
  #startedMs = performance.now();
  /** CPU time of the process at the end of the last reported file, and at the end of the current one. */
  #cpuBefore = 0;
  #cpuNow = 0;
  #file = { tests: [], notes: [], output: '' };

  constructor(paths, onFile) {
    this.#paths = paths;
    this.#onFile = onFile;
  }

  print(text) {
    this.#file.output += text;
  }

  take({ isEnd = false, isProgress = false, begun, cpuSeconds, note, ...test }) {
    if (isProgress) return;
    if (begun !== undefined) this.running.add(begun);
    else if (note !== undefined) this.#file.notes.push(note);
    else if (!isEnd) {
      this.running.delete(test.name);
      this.#file.tests.push(test);
    } else {
      this.running.clear();
      this.ended += 1;
      this.#cpuNow = cpuSeconds;
      // The last file is complete when its process has ended: it may have left something running.
      if (this.ended > 0 && this.ended < this.#paths.length) this.#report(this.ended - 1);
    }
  }

  /** The process has ended. Returns the files that it has not run. */
  close(how) {
    const isWhole = this.ended === this.#paths.length;
    const at = isWhole ? this.ended - 1 : Math.max(0, this.ended);
    const { tests } = this.#file;
    const isReported = tests.some(({ state }) => state === 'failed') || (isWhole && this.#hasFailed);
    if (how !== undefined && !isReported) tests.push({ name: 'the file itself', state: 'failed', error: how });
    this.#report(at);
    return this.#paths.slice(at + 1);
  }

  #report(at) {
    const seconds = (performance.now() - this.#startedMs) / 1000;
    this.#hasFailed ||= this.#file.tests.some(({ state }) => state === 'failed');
    this.#onFile({ path: this.#paths[at], ...this.#file, seconds, cpuSeconds: this.#cpuNow - this.#cpuBefore });
    this.#cpuBefore = this.#cpuNow;
    this.#file = { tests: [], notes: [], output: '' };
    this.#startedMs = performance.now();
  }
}

/** Runs one process. Resolves with the files that it has not run. */
function runProcess(paths, { timeoutMs, tmpdir, onFile }) {
  const { NODE_TEST_CONTEXT: _nested, ...env } = process.env;
  if (tmpdir !== undefined) env.TMPDIR = tmpdir;
  return new Promise((resolve) => {
    const child = spawn(process.execPath, ['--enable-source-maps', `--test-reporter=${REPORTER}`, RUNNER, ...paths], {
      env,
      stdio: ['ignore', 'pipe', 'pipe', 'pipe'],
      detached: process.platform !== 'win32',
    });
    const results = new Results(paths, onFile);
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding('utf8').on('data', (text) => results.print(text));
    }
    let timedOut = false;
    let times = 0;
    const timer = setInterval(() => {
      if (timedOut) return;
      times += 1;
      if (times < TIMES_MAX && isCrowded()) return;
      timedOut = true;
      end(child);
    }, timeoutMs);
    createInterface({ input: child.stdio[3] }).on('line', (line) => {
      results.take(JSON.parse(line));
      if (timedOut) return;
      times = 0;
      timer.refresh();
    });
    const stop = () => end(child);
    process.once('exit', stop);
    child.on('close', (code, signal) => {
      clearInterval(timer);
      process.off('exit', stop);
      const hung = [...results.running].at(-1);
      const where = hung === undefined ? '' : `; it hung in "${hung}"`;
      if (timedOut) resolve(results.close(`did not end within ${(times * timeoutMs) / 1000} s${where}`));
      else resolve(results.close(code === 0 ? undefined : `ended with ${signal ?? `exit code ${code}`}`));
    });
  });
}

/**
 * Runs the files one after the other in one process. If one of them ends the process, the rest run in another.
 * @param {{ timeoutMs: number, tmpdir?: string, onFile: (result: { path: string, tests: { name: string, state: string,
 *   reason?: string, error?: string }[], notes: string[], output: string, seconds: number, cpuSeconds: number }) =>
 *   void }} options
 *   `timeoutMs` is the time limit per test or `noteProgress`, `tmpdir` the folder for temporary files. A file that fails without a failed
 *   test counts as one failed test.
 * @returns {Promise<void>} never rejects
 */
export async function runTestFiles(paths, options) {
  for (let rest = paths; rest.length > 0;) rest = await runProcess(rest, options);
}
