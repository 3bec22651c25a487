/** Further cases of `locked-command.long.test.ts`. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { rightsOf } from '@kvorum/client/internal/testing/guarded-node.js';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { PROCESS_WAIT } from '../testing/demo-process.js';
import { CommandProcesses } from './command-processes.js';
import { codeOf, listFromPs, rowFromProc } from './process-table.js';
import { family, FAMILY, isRunning, LOCK, setUp, skip, works } from '../testing/lock-rig.js';

const services = ['service', 'silent', 'of-node', 'from-sh', 'after-and'];
/** Node.js stops ignoring SIGHUP, and so does its child. The script goes on when all run. */
const SERVICES = `
nohup ./worker service >log 2>&1 &
nohup ./worker silent >/dev/null &
bash -c 'nohup "$0" -e "$1" >log 2>&1 &' '${process.execPath}' 'child_process.spawn("env", ["_=", "./worker", "of-node"])'
echo 'require("child_process").spawn("./worker", [process.argv[2]])' >app.cjs
nohup '${process.execPath}' app.cjs from-sh >log 2>&1 &
bash -c 'cd . && nohup ./worker after-and >log 2>&1 &'
for name in ${services.join(' ')}; do until [ -e $name ]; do sleep .1; done; done`;

const inContainer = ['--user', '--map-root-user', '--pid', '--kill-child', '--mount-proc'];
const noNamespaces = works('unshare', ...inContainer, 'true') ? false : 'needs user namespaces';

describe('the command of kvorum lock', { skip, concurrency: 3 }, () => {
  test('after SIGTERM, a process that is left behind and ignores it is killed', async (t) => {
    const rig = await setUp(t, `./worker stubborn 'trap "" TERM' & wait`);
    const lock = rig.plain(`${LOCK} -- ./job`);
    const stoppedMs = performance.now();
    assert.deepEqual(await rig.runningBesideNext(['stubborn'], () => lock.child.kill('SIGTERM')), []);
    const waitedMs = performance.now() - stoppedMs;
    // The worker would end by itself after a minute.
    assert.ok(waitedMs > 10_000 && waitedMs < 50_000, `${waitedMs} ms`);
  });

  for (const place of ['plain', 'inTerminal'] as const) {
    test(`${place}: services run on after the command, and are named`, async (t) => {
      const rig = await setUp(t, `${SERVICES}\nexit 7`);
      const lock = rig[place](`sh -c '${LOCK} -- ./job; echo "code $?"; ./worker shell'`);
      assert.deepEqual(await rig.runningBesideNext(services, () => lock.printed('code 7')), services);
      await lock.printed(
        `kvorum: process ${await rig.pidOf('service')} was started with nohup, and runs on without the lock a;`,
      );
    });
  }

  for (const [line, signal, running] of [
    [`${LOCK} --`, 'SIGTERM', services],
    [`${LOCK} --ttl 3s --`, 'SIGKILL', services],
    [`env _=/usr/bin/nohup nohup ${LOCK} --`, 'SIGTERM', services],
    [`${LOCK} --wait-for-all --`, 'SIGTERM', []],
    [`${LOCK} -- nohup`, 'SIGTERM', []],
  ] as const) {
    test(`${line} waits for what is no service, and ${signal} then leaves ${running.length} running`, async (t) => {
      const rig = await setUp(
        t,
        `nohup ./worker same-output &\nnohup ./worker piped | cat &\n./worker no-nohup >log 2>&1 &${SERVICES}
'${process.execPath}' app.cjs plain-node >log 2>&1 &`,
      );
      const lock = rig.plain(`${line} ./job`);
      await lock.printed(' has ended, but left ');
      const names = ['same-output', 'piped', 'no-nohup', 'plain-node', ...services];
      assert.deepEqual(await rig.runningBesideNext(names, () => lock.child.kill(signal)), running);
    });
  }

  test('a command that is killed leaves no service', async (t) => {
    const rig = await setUp(t, `${SERVICES}\nkill -KILL $$`);
    const lock = rig.plain(`${LOCK} -- ./job`);
    assert.deepEqual(await rig.runningBesideNext(services, () => lock.code), []);
  });

  for (const [place, line] of [
    ['plain', `${LOCK} --ttl 3s -- ./job`],
    ['plain', `kvorum elect a me --ttl 3s -- ./job`],
    ['plain', `${LOCK} --ttl 3s -- kvorum lock b --ttl 60s -- ./job`],
    // The terminal stays open, because closing it would end the workers.
    [
      'inTerminal',
      `(until [ -e child ]; do sleep .1; done; ./worker sibling &) & ${LOCK} --ttl 3s -- ./job | ./worker reader`,
    ],
  ] as const) {
    test(`${place}: without a node, all its processes are ended, and no others: ${line}`, async (t) => {
      const rig = await setUp(t, `${FAMILY}\nwait`);
      const lock = rig[place](line);
      const others = ['detached', ...(place === 'plain' ? [] : ['sibling', 'reader'])];
      const names = [...family, ...others];
      const pids = await Promise.all(names.map(rig.pidOf));
      const kvorum = place === 'plain' ? (lock.child.pid ?? 0) : await rig.pidOf('kvorum.pid');
      await rig.node.close();
      await lock.printed('kvorum: a is about to expire: stopping ');
      await waitFor(() => !pids.slice(0, family.length).some(isRunning), 'the end of the command', PROCESS_WAIT);
      assert.deepEqual(
        names.filter((_, at) => isRunning(pids[at] ?? 0)),
        others,
      );
      // It would go on trying to release the lock.
      process.kill(kvorum, 'SIGKILL');
    });
  }

  test('if its key is deleted, the command is stopped', async (t) => {
    const rig = await setUp(t, './worker first');
    const lock = rig.plain(`${LOCK} --ttl 3s -- ./job`);
    await rig.pidOf('first');
    await rig.kv.deletePrefix('locks/a/');
    await lock.printed('kvorum: a was lost: stopping ./job');
    assert.notEqual(await lock.code, 0);
  });

  test('if its token is revoked, it says so', async (t) => {
    const rig = await setUp(t, './worker first');
    const rights = rightsOf(t, rig.node.clientAddress);
    await rights.enable();
    const { token } = await rights.addUser('cron', [{ access: 'readwrite', prefix: 'lock' }]);
    const lock = rig.plain(`env KVORUM_AUTH_TOKEN=${token} ${LOCK} --ttl 3s -- ./job`);
    await rig.pidOf('first');
    await rights.remove('tokens/cron');
    await lock.printed('kvorum: a cannot be renewed (the token');
    assert.notEqual(await lock.code, 0);
  });

  test('every signal is passed on, and ends neither kvorum nor the lock', async (t) => {
    const names = [
      'INT',
      'TERM',
      'QUIT',
      'USR1',
      'USR2',
      'ALRM',
      'VTALRM',
      'PROF',
      'XCPU',
      'ABRT',
      'TRAP',
      'SYS',
      'IO',
    ];
    const traps = names.map((name) => `trap "echo got ${name}." ${name}`).join(';');
    const rig = await setUp(t, `ulimit -c 0; exec ./worker first '${traps}'`);
    const lock = rig.plain(`${LOCK} -- ./job`);
    await rig.pidOf('first');
    for (const name of ['SIGHUP', 'SIGPIPE', 'SIGXFSZ', 'SIGTSTP', 'SIGTTIN', 'SIGTTOU'] as const)
      lock.child.kill(name);
    for (const name of names) {
      process.kill(lock.child.pid ?? assert.fail(), `SIG${name}`);
      await lock.printed(`got ${name}.`);
    }
    assert.ok(await rig.isHeld());
    rig.write('end');
    assert.equal(await lock.code, 0);
  });

  test('after SIGTERM, a worker can finish under the lock although its script has ended', async (t) => {
    const rig = await setUp(t, `./worker slow 'trap "echo finishing" TERM'; echo never`);
    const lock = rig.plain(`${LOCK} -- ./job`);
    const stop = async (): Promise<void> => {
      lock.child.kill('SIGTERM');
      await lock.printed('kvorum: ./job has ended, but left ');
      await lock.printed('finishing');
      rig.write('end');
    };
    assert.deepEqual(await rig.runningBesideNext(['slow'], stop), []);
    assert.equal(await lock.code, 143);
  });

  test('in a terminal, SIGINT from a program that collects the output reaches the command', async (t) => {
    const rig = await setUp(t, `exec ./worker first 'trap "exit 5" INT'`);
    const lock = rig.inTerminal(`${LOCK} -- ./job 2>log`);
    await rig.pidOf('first');
    process.kill(await rig.pidOf('kvorum.pid'), 'SIGINT');
    assert.equal(await lock.code, 5);
  });

  test('if kvorum is killed, so is the command', async (t) => {
    const rig = await setUp(t, `./worker child 'trap "" TERM' & wait`);
    const lock = rig.plain(`${LOCK} --ttl 2s -- ./job`);
    // The command can run a moment before kvorum learns its id. An answer to a signal comes after that.
    await rig.pidOf('child');
    lock.child.kill('SIGTSTP');
    await lock.printed('cannot be suspended');
    assert.deepEqual(await rig.runningBesideNext(['child'], () => lock.child.kill('SIGKILL')), []);
  });

  test('a full stderr does not keep kvorum from stopping the command', async (t) => {
    const rig = await setUp(t, 'yes >&2 & ./worker child');
    rig.start('sh', '-c', `${LOCK} --ttl 2s -- ./job 2>&1 | ./worker reader`);
    const [pid, kvorum] = [await rig.pidOf('child'), await rig.pidOf('kvorum.pid')];
    await rig.node.close();
    await waitFor(() => !isRunning(pid), 'the end of the command', PROCESS_WAIT);
    process.kill(kvorum, 'SIGKILL');
  });

  for (const redirection of ['', '</dev/null >/dev/null 2>&1']) {
    test(`it can prompt on the terminal ${redirection}`, async (t) => {
      const rig = await setUp(t, 'echo "name?" >/dev/tty; read name </dev/tty; echo "hello $name" >/dev/tty');
      const lock = rig.inTerminal(`${LOCK} -- ./job ${redirection}`);
      await lock.printed('name?');
      lock.child.stdin.write('ann\n');
      await lock.printed('hello ann');
      assert.equal(await lock.code, 0);
    });
  }

  test('Ctrl-Z suspends nothing, and Ctrl-C also ends the background processes, which ignore it', async (t) => {
    const rig = await setUp(t, './worker child & while read line; do echo "got $line"; done');
    const shell = rig.inTerminal('bash --norc -i');
    shell.child.stdin.write(`${LOCK} -- ./job | cat\n`);
    await rig.pidOf('child');
    shell.child.stdin.write('\x1a');
    await shell.printed('kvorum: ./job cannot be suspended while it holds a');
    shell.child.stdin.write('more\n');
    await shell.printed('got more');
    assert.deepEqual(await rig.runningBesideNext(['child'], () => shell.child.stdin.write('\x03')), []);
  });

  test('a closed terminal ends the command, then the lock', async (t) => {
    const rig = await setUp(t, `./worker child 'trap "" HUP' & wait`);
    const lock = rig.inTerminal(`exec ${LOCK} --ttl 60s -- ./job`);
    assert.deepEqual(await rig.runningBesideNext(['child'], () => lock.child.kill('SIGKILL')), []);
  });

  test('under nohup, the command has no terminal that could close', async (t) => {
    const rig = await setUp(t, 'exec ./worker first');
    rig.write('outer', `#!/bin/sh\n${LOCK} -- ./job; true`);
    rig.inTerminal('nohup ./outer');
    const pid = await rig.pidOf('first');
    assert.equal(rowFromProc(pid)?.session, pid);
  });

  test('as the first process of a container, kvorum does not wait for zombies', { skip: noNamespaces }, async (t) => {
    const rig = await setUp(t, '(true &); exit 7');
    assert.equal(await rig.start('unshare', ...inContainer, ...`${LOCK} -- ./job`.split(' ')).code, 7);
  });

  test('without /proc, ps finds the processes', {
    skip: unlessLate(listFromPs) === undefined && 'needs ps',
  }, async (t) => {
    const rig = await setUp(
      t,
      `bash -c 'set -m; ./worker other-group & wait' & setsid ./worker detached & ./worker child`,
    );
    const processes = new CommandProcesses(['sh', '-c', `cd '${rig.cwd}'; ./job 2>/dev/null`], process.env, {
      list: listFromPs,
    });
    t.after(() => processes.close());
    const pids = await Promise.all(['child', 'other-group', 'detached'].map(rig.pidOf));
    await waitFor(() => unlessLate(() => processes.look()), 'a list of processes', PROCESS_WAIT);
    processes.signal('SIGKILL');
    await waitFor(() => unlessLate(() => processes.look().length === 0), 'the end of the command', PROCESS_WAIT);
    assert.deepEqual(pids.map(isRunning), [false, false, true]);
  });
});

/** False if `ps` ran out of time. It reads the memory of every process, so any of them can delay it; kvorum tries again. */
function unlessLate<T>(list: () => T): T | false {
  try {
    return list();
  } catch (error) {
    if (codeOf(error) === 'ETIMEDOUT') return false;
    throw error;
  }
}
