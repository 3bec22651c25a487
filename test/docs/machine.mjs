/**
 * A machine on which lines of the docs run unchanged. It has its own address and its own root, where an ordinary user
 * can write only to /data. Only for inside.mjs, whose end also ends all processes here.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { chownSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { root } from '../../scripts/lib/root.mjs';
import { runStep } from './steps.mjs';

/** All that the PATH has, beside `kvorum`, `node` and `esbuild`. */
export const PROGRAMS = 'bash cat cp curl fish grep hostname ln mkdir mv nohup openssl sh zsh'.split(' ');

const USER = 1000;
/** Folders that the docs write to. They lead into /data. */
const WRITABLE = ['etc/kvorum', 'var/lib', 'var/log', 'mnt/backups', 'mnt/new'];
const LINKS = [
  ...PROGRAMS.map((name) => [`opt/bin/${name}`, `/bin/${name}`]),
  ...WRITABLE.map((path) => [path, `/data/${path}`]),
  ['opt/bin/esbuild', '/app/node_modules/esbuild/bin/esbuild'],
  ['dev/fd', '/proc/self/fd'],
];
const POLL_MS = 400;
/** The exit code for "no node answered; nothing was changed", which a busy host can cause at any time. */
const NO_ANSWER = 7;
const WRONG_USAGE = 2;

export class Machine {
  /** The environment of its commands. */
  env = { PATH: '/opt/bin', HOME: '/data', TMPDIR: '/data/tmp' };
  #pid;

  /** @param place its place in a `Network` */
  static async start(place, folder) {
    const [top, data, files] = ['top', 'data', 'files'].map((name) => join(folder, name));
    for (const path of [top, data, join(files, 'etc')]) mkdirSync(path, { recursive: true });
    chownSync(data, USER, USER);
    writeFileSync(join(files, 'etc/hosts'), '127.0.0.1 localhost\n');
    for (const [path, target] of LINKS) {
      mkdirSync(dirname(join(files, path)), { recursive: true });
      symlinkSync(target, join(files, path));
    }
    const container = [join(root, 'test/deploy/lib/container.sh'), top, root, data, files, `${USER}:${USER}`];
    const hold = ['sh', '-c', `cd /data && mkdir -p tmp ${WRITABLE.join(' ')} && echo up && exec cat`];
    const holder = new Process(place.host, [...place.prefix, 'unshare', '--mount', 'sh', ...container, ...hold]);
    await holder.prints(/^up$/m);
    return new Machine(place.host, data, holder.pid);
  }

  /** @param data where this process sees the machine's /data, the folder in which commands run */
  constructor(host, data, pid) {
    this.host = host;
    this.data = data;
    this.#pid = pid;
  }

  /** Creates a file, by default one that can also be run. */
  write(name, text, mode = 0o755) {
    writeFileSync(join(this.data, name), text, { mode });
    chownSync(join(this.data, name), USER, USER);
  }

  /** Starts a line, as in a terminal of its own. */
  start(line, shell = 'bash') {
    const enter = ['nsenter', `--target=${this.#pid}`, '--net', '--mount', '--root', '--wd', `-S${USER}`, `-G${USER}`];
    const env = Object.entries(this.env).map(([name, value]) => `${name}=${value}`);
    return new Process(`${this.host}$ ${line}`, [...enter, '/usr/bin/env', '-i', ...env, shell, '-c', line]);
  }

  /** Runs a line that must end with `code`. Resolves with its output. */
  run(line, { code = 0, shell } = {}) {
    return runStep(`${this.host}$ ${line}`, async () => {
      for (;;) {
        const started = this.start(line, shell);
        if ((await started.ended) !== NO_ANSWER) return started.endsWith(code);
      }
    });
  }

  /** Starts a line that runs until Ctrl-C, and resolves with its process when it has printed `pattern`. */
  open(line, pattern) {
    return runStep(`${this.host}$ ${line}, until it prints ${pattern}`, async () => {
      for (;;) {
        const started = this.start(line);
        try {
          await started.prints(pattern);
          return started;
        } catch (error) {
          if ((await started.ended) !== NO_ANSWER) throw error;
        }
      }
    });
  }

  /** Repeats a line until it ends with `code` and prints `pattern`. Resolves with its output. */
  until(line, pattern = /^/, { code = 0 } = {}) {
    return runStep(`${this.host}$ ${line}, until it ends with ${code} and prints ${pattern}`, async () => {
      for (;;) {
        const started = this.start(line);
        const ended = await started.ended;
        assert.notEqual(ended, WRONG_USAGE, line);
        if (ended === code && pattern.test(started.output)) return started.output;
        await pause(POLL_MS);
      }
    });
  }
}

/** A command and its output. Both also go to stderr, which the test shows if a scene fails. */
class Process {
  output = '';
  pid = 0;
  #title;
  #input;
  #isOver = false;
  #changes = new EventEmitter();

  constructor(title, [program, ...args]) {
    console.error(`\n${title}`);
    const child = spawn(program, args, { detached: true });
    this.#title = title;
    this.#input = child.stdin;
    this.pid = Number(child.pid);
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding('utf8').on('data', (text) => {
        process.stderr.write(text);
        this.output += text;
        this.#changes.emit('change');
      });
    }
    this.ended = once(child, 'close').then(([code, signal]) => {
      this.#isOver = true;
      this.#changes.emit('change');
      return code ?? signal;
    });
  }

  /** Rejects if it ends without having printed `pattern`. */
  prints(pattern) {
    return runStep(`${this.#title}, until it prints ${pattern}`, async () => {
      while (!pattern.test(this.output) && !this.#isOver) await once(this.#changes, 'change');
      assert.match(this.output, pattern, `${this.#title}\nended without printing ${pattern}`);
    });
  }

  /** Resolves with its output. */
  async endsWith(code) {
    const ended = await runStep(`${this.#title}, until it ends`, () => this.ended);
    assert.equal(ended, code, `${this.#title}\nended with ${ended} instead of ${code}`);
    return this.output.trimEnd();
  }

  pressEnter() {
    this.#input.write('\n');
  }

  /** Presses Ctrl-C, which must end it without an error. Resolves with its output. */
  stop() {
    process.kill(-this.pid, 'SIGINT');
    return this.endsWith(0);
  }
}
