// The comparison with replicated peers, on real servers.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdtempDisposableSync, readdirSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { Redis } from 'ioredis';
import { requireSoon } from '../../test/lib/until.mjs';
import { postgresVersion } from './postgres.mjs';
import { bullQueues } from './queues.mjs';
import { redisVersion } from './redis-server.mjs';
import { inScratch } from './scratch.mjs';
import { startValkey } from './valkey.mjs';

const BENCH = join(import.meta.dirname, '..', 'replicated.mjs');
const withValkey = { skip: redisVersion('valkey-server') === undefined && 'valkey-server is not installed' };
const withBoth = { skip: withValkey.skip || (postgresVersion() === undefined && 'PostgreSQL is not installed') };
const until = (what, probe) => requireSoon(probe, what, { timeoutMs: 60_000 });

function start(t, args, env) {
  const child = spawn(process.execPath, [BENCH, ...args], {
    env: { ...process.env, ...env },
    stdio: ['ignore', 'pipe', 'inherit'],
    signal: t.signal,
  });
  return {
    child,
    ended: Promise.all([text(child.stdout), once(child, 'exit')]).then(([out, [code]]) => ({ out, code })),
  };
}

test('an absent peer is skipped with one line', async (t) => {
  assert.deepEqual(await start(t, [], { PATH: import.meta.dirname }).ended, {
    out: `       Valkey and BullMQ are skipped: valkey-server is not on the PATH
       pg-boss is skipped: PostgreSQL's initdb is not on the PATH\n`,
    code: 0,
  });
});

test('a quick run prints a rate of each peer for each load', withBoth, async (t) => {
  const { out, code } = await start(t, ['--rounds', '1', '--ms', '100', '--keys', '100']).ended;
  const loadsWith = (cells) => [...out.matchAll(new RegExp(`^\\| ([^|]+) \\|${cells}$`, 'gm'))].map(([, load]) => load);
  const rate = ' [\\d,.]+ / [\\d,.]+ = \\*\\*[\\d.]+\\*\\* \\|';
  const inFlight = (title) => [`${title}, 1 in flight`, `${title}, 50 in flight`];
  assert.deepEqual(loadsWith(`${rate}(?:[^|\\n]+\\|){3}`), ['sets', 'gets', 'free locks'].flatMap(inFlight));
  const workers = [1, 50, 500].map((concurrency) => `one worker, concurrency ${concurrency}`);
  assert.deepEqual(loadsWith(rate + rate), [...inFlight('adds'), ...workers]);
  assert.equal(code, 0);
});

test('SIGINT ends all servers, and removes their data', withBoth, async (t) => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'kvorum-'));
  // Root runs PostgreSQL as another user.
  chmodSync(folder.path, 0o711);
  const { child, ended } = start(t, ['--only', 'jobs'], { KVORUM_BENCH_DIR: folder.path });
  const pids = await until('all servers', () => {
    const children = readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, 'latin1').match(/\d+/g);
    return children?.length === 3 + 3 + 2 && children;
  });
  child.kill('SIGINT');
  assert.equal((await ended).code, 130);
  await until('the end of all servers', () => !pids.some(isRunning));
  assert.deepEqual(readdirSync(folder.path), []);
});

test('a set and an add of BullMQ wait for a replica of Valkey', withValkey, () =>
  inScratch(async (folder) => {
    await using stack = new AsyncDisposableStack();
    const { redis, servers } = await startValkey(folder, stack);
    const plain = stack.adopt(new Redis(redis.options), (client) => client.disconnect());
    const queue = stack.adopt(bullQueues(redis)('jobs'), ({ close }) => close());
    await queue.add({});
    for (const write of [() => redis.set('key', 'value'), () => queue.add({})]) {
      for (const { pid } of servers.slice(1)) process.kill(pid, 'SIGSTOP');
      const written = write();
      const blocked = until('a blocked WAIT', async () => /blocked_clients:1\b/.test(await plain.info('clients')));
      assert.equal(await Promise.race([written.then(() => 'written'), blocked.then(() => 'blocked')]), 'blocked');
      process.kill(servers[1].pid, 'SIGCONT');
      await written;
    }
  }),
);

/** A process that has ended stays as a zombie until its new parent waits for it. */
function isRunning(pid) {
  try {
    return !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'latin1'));
  } catch {
    return false;
  }
}
