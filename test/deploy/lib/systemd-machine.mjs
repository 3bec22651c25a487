/**
 * A machine with systemd as process 1 and kvorum in /usr/local/bin: a container of runc with its own namespaces and
 * control group. All that it has of the host is read-only: /usr, the repository, /sys and /proc/sys.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { on, once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { root } from '../../../scripts/lib/root.mjs';
import { run } from '../../../scripts/lib/run.mjs';
import { makeScratch } from '../../cluster/lib/scratch.mjs';
import { containerProblem } from './run-check.mjs';

const SYSTEMD = '/usr/lib/systemd/systemd';
/** What the host's packages start at boot. It is hidden, so that only the journal starts. */
const AT_BOOT = ['sysinit', 'local-fs', 'sockets', 'timers', 'multi-user']
  .map((target) => `/usr/lib/systemd/system/${target}.target.wants`)
  .concat('/usr/lib/systemd/system-generators');
/** None for devices, modules, the clock or the kernel's log. `ProtectSystem` needs SYS_ADMIN and SYS_CHROOT. */
const CAPABILITIES = 'CHOWN DAC_OVERRIDE FOWNER KILL NET_ADMIN SETGID SETPCAP SETUID SYS_ADMIN SYS_CHROOT SYS_PTRACE'
  .split(' ')
  .map((name) => `CAP_${name}`);
const WAIT_MS = 60_000;
const FILES = {
  'etc/passwd': 'root:x:0:0::/root:/bin/sh\n',
  'etc/group': 'root:x:0:\n',
  'etc/hosts': '127.0.0.1 localhost\n',
  'etc/login.defs': 'USERGROUPS_ENAB yes\n',
  'etc/os-release': 'ID=linux\n',
  // Without this file, systemd enables all units, as after an installation.
  'etc/machine-id': '',
  'etc/systemd/system/sysinit.target.d/journal.conf': '[Unit]\nWants=systemd-journald.service\n',
};
/** The input ends with the test's process, even if that is killed. Then runc removes processes and control groups. */
const HOLD = 'runc --root state run --detach "$1" </dev/null && echo up && cat; runc --root state delete --force "$1"';

/** Why this machine cannot run the container; undefined if it can. */
export async function systemdProblem() {
  const problem = await containerProblem();
  if (problem !== undefined) return problem;
  if (!existsSync(SYSTEMD) || (await run('runc', ['--version'])).code !== 0) return 'needs systemd and runc';
  // Otherwise runc makes no group of version 2, and systemd would get the host's.
  const hasGroups = / \/sys\/fs\/cgroup(\/unified)? cgroup2 /.test(readFileSync('/proc/mounts', 'utf8'));
  return hasGroups ? undefined : 'needs control groups of version 2';
}

export class SystemdMachine {
  #folder = makeScratch();
  #name = basename(this.#folder);
  #holder;
  #closed;

  /**
   * Resolves when it has booted.
   * @param executable the file that is its `kvorum`, in place of the package and Node.js
   */
  async start(executable) {
    const top = join(this.#folder, 'root');
    for (const [path, text] of Object.entries(FILES)) {
      mkdirSync(dirname(join(top, path)), { recursive: true });
      writeFileSync(join(top, path), text);
    }
    for (const name of ['bin', 'sbin', 'lib', 'lib64']) symlinkSync(`usr/${name}`, join(top, name));
    writeFileSync(join(this.#folder, 'config.json'), JSON.stringify(configuration(this.#name, executable)));
    this.#holder = spawn('sh', ['-c', `exec 2>&1; ${HOLD}`, 'sh', this.#name], { cwd: this.#folder, detached: true });
    this.#closed = once(this.#holder, 'close');
    assert.equal(String(await once(this.#holder.stdout, 'data')), 'up\n');
    await this.run(`ln -s /repository/${executable ? 'kvorum' : 'lib/bin.js'} /usr/local/bin/kvorum`);
    await this.until('systemctl is-system-running --wait', /^running$/);
  }

  /** Runs a line as root, in the repository. It must succeed. Resolves with its output. */
  async run(line) {
    const { code, output } = await run('runc', this.#exec(line));
    assert.equal(code, 0, `${line}\n${output}`);
    return output.trimEnd();
  }

  /** Repeats a line until it prints `pattern`. Resolves with its output. */
  async until(line, pattern) {
    const endMs = performance.now() + WAIT_MS;
    for (;;) {
      const output = (await run('runc', this.#exec(line))).output.trimEnd();
      if (pattern.test(output)) return output;
      assert.ok(performance.now() < endMs, `${line}\ndoes not print ${pattern}:\n${output}`);
    }
  }

  /** Starts a line that runs until the machine ends. Returns a function that waits for `pattern` in its new output. */
  follow(line) {
    const { stdout } = spawn('runc', this.#exec(line), { stdio: ['ignore', 'pipe', 'inherit'] });
    const lines = on(createInterface({ input: stdout }), 'line', { signal: AbortSignal.timeout(WAIT_MS) });
    return async (pattern) => {
      for (;;) {
        const [text] = (await lines.next()).value;
        console.log(text);
        if (pattern.test(text)) return;
      }
    };
  }

  async close() {
    this.#holder?.stdin.end();
    await this.#closed;
    rmSync(this.#folder, { recursive: true });
  }

  #exec(line) {
    return ['--root', join(this.#folder, 'state'), 'exec', '--cwd', '/repository', this.#name, 'sh', '-c', line];
  }
}

/** The container, in the format of the OCI runtime specification. */
function configuration(name, executable) {
  const own = (destination, type, ...options) => ({ destination, type, source: type, options });
  const shared = (destination, source) => ({ destination, source, options: ['bind', 'ro'] });
  return {
    ociVersion: '1.0.2',
    hostname: 'server',
    root: { path: 'root' },
    process: {
      args: [SYSTEMD, '--unit=multi-user.target'],
      cwd: '/',
      env: ['container=runc', 'PATH=/usr/local/bin:/usr/sbin:/usr/bin'],
      capabilities: { bounding: CAPABILITIES, effective: CAPABILITIES, permitted: CAPABILITIES },
    },
    mounts: [
      own('/proc', 'proc'),
      own('/sys', 'sysfs', 'ro'),
      own('/sys/fs/cgroup', 'cgroup2'),
      shared('/usr', '/usr'),
      ...['/dev', '/run', '/tmp', '/var', '/usr/local/bin'].map((path) => own(path, 'tmpfs', 'mode=755')),
      own('/dev/pts', 'devpts', 'newinstance'),
      executable ? shared('/repository/kvorum', executable) : shared('/usr/local/bin/node', process.execPath),
      ...['deploy', 'lib', 'node_modules', 'package.json'].map((path) =>
        shared(`/repository/${path}`, join(root, path)),
      ),
    ],
    linux: {
      namespaces: ['pid', 'mount', 'network', 'uts', 'ipc', 'cgroup'].map((type) => ({ type })),
      cgroupsPath: name,
      resources: { devices: [{ allow: false, access: 'rwm' }] },
      readonlyPaths: ['/proc/sys', '/proc/sysrq-trigger', '/proc/irq', '/proc/bus'],
      maskedPaths: AT_BOOT,
    },
  };
}
