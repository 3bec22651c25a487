/** Clients in a process of their own, which do not wait for answers. `burst-calls.mjs` has their calls. */
import { fork } from 'node:child_process';
import { once } from 'node:events';

/** A node with a CPU limit answers late, so few callers would not keep it busy. */
const CALLERS = [512, 2_048];

export class Burst {
  #child;

  /**
   * @param target the `addresses` of the nodes, and with TLS and rights `ca` and `token`. With `client`, the URL of
   *   kvorum's client, the calls are those of an application; otherwise puts and gets through etcd's API.
   */
  constructor(target) {
    const execArgv = ['--max-semi-space-size=64'];
    this.#child = fork(new URL('./burst-child.mjs', import.meta.url), [JSON.stringify(target)], { execArgv });
  }

  /** Callers that wait for their answers. Resolves with the calls a second in the second half. */
  waiting(callers, seconds) {
    return this.#ask({ callers, seconds });
  }

  /** The most calls a second that waiting callers get. */
  async capacity() {
    const rates = [];
    for (const callers of CALLERS) rates.push(await this.waiting(callers, 5));
    return Math.max(...rates);
  }

  /**
   * Sends `rate` calls a second. Resolves with a row for each second: the calls that were `sent` in it and those of
   * them that were `quick`, and the calls that ended in it as `answered`, `refused` or `failed`.
   */
  send(rate, seconds) {
    return this.#ask({ rate, seconds });
  }

  close() {
    this.#child.kill('SIGKILL');
  }

  async #ask(order) {
    const over = new AbortController();
    const ended = once(this.#child, 'exit', over).then(() => Promise.reject(new Error('the load has ended')));
    this.#child.send(order);
    const [answer] = await Promise.race([once(this.#child, 'message'), ended]).finally(() => over.abort());
    return answer;
  }
}

/** The calls a second of one kind in the second half of these rows, when the queues have filled. */
export function lateRate(rows, kind) {
  const late = rows.slice(Math.floor(rows.length / 2));
  return late.reduce((sum, row) => sum + row[kind], 0) / late.length;
}

/** After how many seconds nine of ten calls were quick for good. The last second has calls that are still open. */
export function secondsToRecover(rows) {
  return rows.slice(0, -1).findLastIndex(({ sent, quick }) => quick < 0.9 * sent) + 1;
}
