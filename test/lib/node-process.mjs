/** One node as a real process: `kvorum serve` with its own data directory, killed without warning and started again. */
import { spawn } from 'node:child_process';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../scripts/lib/root.mjs';

/** The `kvorum` command as users get it. `preparePackage` builds it. */
export const SCRIPT = join(root, 'lib/bin.js');
/** The words that run it. Tests can replace them with another build, another Node.js or a single executable. */
export const COMMAND = [process.execPath, SCRIPT];
const LOG_TAIL_LINES = 6;
/** Longer than a node waits for active requests. */
const STOP_MS = 15_000;

/** This process's environment without variables that would configure a node, and with these `variables`. */
export function nodeEnvironment(variables) {
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('KVORUM_'));
  return { ...Object.fromEntries(inherited), ...variables };
}

export class NodeProcess {
  #options;
  #child;
  #exited = Promise.resolve();
  #address;

  /**
   * `args`: flags of `serve`. `onEnded(text)`: the process ended unexpectedly. `command` replaces `COMMAND`.
   * `prefix`: a program with arguments that runs the command, for example in a network namespace.
   */
  constructor(options) {
    this.#options = options;
  }

  get id() {
    return this.#options.id;
  }

  get isRunning() {
    return this.#child !== undefined;
  }

  /** Address for clients, `host:port`; undefined while the node does not listen. */
  get address() {
    return this.#address;
  }

  /** The client port; undefined while the node does not listen. */
  get port() {
    return this.#address === undefined ? undefined : Number(this.#address.split(':').at(-1));
  }

  /** The process id; undefined while it does not run. */
  get pid() {
    return this.#child?.pid;
  }

  /** Changes options of the constructor for the next start. */
  change(options) {
    this.#options = { ...this.#options, ...options };
  }

  /** Starts the process; resolves with true when it listens, or with false when it has ended. */
  start() {
    const { args, logPath, env = nodeEnvironment(), command = COMMAND, prefix = [] } = this.#options;
    const log = openSync(logPath, 'a');
    // The channel ends the node when this process ends, for whatever reason.
    const [program, ...rest] = [...prefix, ...command, 'serve', ...args, '--supervised'];
    const child = spawn(program, rest, { env, stdio: ['ignore', log, log, 'ipc'] });
    closeSync(log);
    this.#child = child;
    this.#exited = new Promise((resolve) => child.once('exit', resolve));
    child.once('exit', (code, signal) => this.#ended(child, code, signal));
    return Promise.race([this.#listening(child), this.#exited.then(() => false)]);
  }

  /** Sends a message to a `command` that answers with one of the same `type`; resolves with that. */
  ask(question) {
    const child = this.#child;
    return new Promise((resolve) => {
      const receive = (message) => {
        if (message.type !== question.type) return;
        child.off('message', receive);
        resolve(message);
      };
      child.on('message', receive).send(question);
    });
  }

  /** Sends SIGKILL; resolves when the process has ended. */
  kill() {
    return this.#end('SIGKILL');
  }

  /** Stops the process normally; resolves with its exit code, or with null if it took too long and was killed. */
  async stop() {
    const child = this.#child;
    const timer = setTimeout(() => child?.kill('SIGKILL'), STOP_MS);
    const exitCode = await this.#end('SIGTERM');
    clearTimeout(timer);
    return exitCode;
  }

  #end(signal) {
    const child = this.#child;
    this.#child = undefined;
    this.#address = undefined;
    child?.kill(signal);
    return this.#exited;
  }

  #listening(child) {
    return new Promise((resolve) => {
      child.on('message', (message) => {
        if (message.type !== 'ready' || this.#child !== child) return;
        this.#address = message.clientAddress;
        resolve(true);
      });
    });
  }

  #ended(child, code, signal) {
    if (this.#child !== child) return;
    this.#child = undefined;
    this.#address = undefined;
    const how = signal === null ? `exit code ${code}` : `signal ${signal}`;
    this.#options.onEnded(`node ${this.id} ended by itself with ${how}:\n${this.#logTail()}`);
  }

  #logTail() {
    const lines = readFileSync(this.#options.logPath, 'utf8').trimEnd().split('\n');
    return lines
      .slice(-LOG_TAIL_LINES)
      .map((line) => `      ${line}`)
      .join('\n');
  }
}
