/** A server such as etcd or Redis. It does not end with its parent by itself, so it is killed when this process exits. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

const OUTPUT_CHARACTERS_KEPT = 20_000;
const POLL_MS = 25;
const WAIT_MS_MAX = 300_000;

/** Each child, with the signal that kills it. */
const running = new Map();
const killAll = () => {
  for (const [child, signal] of running) child.kill(signal);
};
process.once('exit', killAll);

export class ServerProcess {
  #child;
  #closed;
  #output = '';

  /** Without variables, since both etcd and kvorum take options from them. */
  constructor([program, ...args], { cwd, uid, gid, killSignal = 'SIGKILL' } = {}) {
    const env = { PATH: process.env.PATH };
    const child = spawn(program, args, { cwd, uid, gid, env, stdio: ['ignore', 'pipe', 'pipe'] });
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (chunk) => (this.#output = (this.#output + chunk).slice(-OUTPUT_CHARACTERS_KEPT)));
    running.set(child, killSignal);
    this.#closed = once(child, 'close').then(() => running.delete(child));
    this.#child = child;
    this.pid = child.pid;
  }

  /** The resident set, as in `ps`: with the cached parts of mapped files. */
  get residentBytes() {
    return Number(/^VmRSS:\s+(\d+) kB/m.exec(readFileSync(`/proc/${this.pid}/status`, 'latin1'))[1]) * 1024;
  }

  /** Repeats `attempt` until it resolves. Rejects if the server ends first, or takes too long. */
  async until(attempt) {
    const endMs = performance.now() + WAIT_MS_MAX;
    for (;;) {
      try {
        return await attempt();
      } catch (cause) {
        const problem = running.has(this.#child) ? performance.now() > endMs && 'does not serve' : 'has ended';
        if (problem) throw new Error(`${this.#child.spawnargs.join(' ')} ${problem}:\n${this.#output}`, { cause });
      }
      await sleep(POLL_MS);
    }
  }

  /** Waits until the end of the output matches. Rejects like `until`. */
  untilPrinted(pattern) {
    return this.until(() => assert.match(this.#output, pattern));
  }

  async kill(signal = running.get(this.#child)) {
    this.#child.kill(signal);
    await this.#closed;
  }
}
