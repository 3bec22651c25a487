/** Further cases of `lock.long.test.ts`. */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { test, type TestContext } from 'node:test';
import { fileURLToPath } from 'node:url';
import { connect } from '@kvorum/client';
import { startServer } from '@kvorum/server';
import { freePorts } from '@kvorum/server/internal/testing/free-ports.js';
import { startMemoryNode } from '../testing/memory-node.js';

const bin = fileURLToPath(new URL('../bin.js', import.meta.url));

/** Runs a command as its own process. Resolves with its first output. */
async function holder(context: TestContext, args: readonly string[]): Promise<ChildProcess> {
  const child = spawn(process.execPath, [bin, ...args], { stdio: ['ignore', 'pipe', 'inherit'] });
  context.after(() => child.kill('SIGKILL'));
  await once(child.stdout, 'data');
  return child;
}

test('if the holder is killed or frozen, the next one starts after the ttl, not before', async (context) => {
  const address = await startMemoryNode(context);
  const kv = await connect(address);
  context.after(() => kv.close());
  for (const signal of ['SIGKILL', 'SIGSTOP'] as const) {
    const child = await holder(context, ['lock', signal, '--ttl', '1s', '-e', address]);
    const [row] = await kv.list({ prefix: `locks/${signal}/` }).toArray();
    child.kill(signal);
    const stoppedMs = performance.now();
    const next = await kv.lock(signal);
    // Up to a third of the ttl may have passed since its last keep-alive.
    const waitedMs = performance.now() - stoppedMs;
    assert.ok(waitedMs > 600, `${signal}: ${waitedMs} ms`);
    assert.ok(next.token > (row?.createRevision ?? Infinity));
    if (signal === 'SIGSTOP') {
      child.kill('SIGCONT');
      assert.deepEqual(await once(child, 'exit'), [1, null]);
    }
    await next.release();
  }
});

test('after it was suspended for too long, lock says that it lost the lock, and kills the command', async (context) => {
  const address = await startMemoryNode(context);
  const kv = await connect(address);
  context.after(() => kv.close());
  const stubborn = "process.on('SIGTERM', () => {}); setInterval(() => {}, 1000); console.log('runs')";
  const args = [bin, 'lock', 'a', '--ttl', '1s', '-e', address, '--', process.execPath, '-e', stubborn];
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'pipe'] });
  context.after(() => child.kill('SIGKILL'));
  await once(child.stdout, 'data');
  child.kill('SIGSTOP');
  const next = await kv.lock('a');
  const said = once(child.stderr, 'data');
  child.kill('SIGCONT');
  assert.equal(String(await said), `kvorum: a was lost: stopping ${process.execPath}\n`);
  assert.deepEqual(await once(child, 'exit'), [137, null]);
  await next.release();
});

test('in a new history the lock is free, so its command is killed at once, whatever the ttl', async (context) => {
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const options = { storage: 'memory', clientAddress: address, peerAddress: '127.0.0.1:0' } as const;
  let node = await startServer(options);
  context.after(() => node.close());
  const stubborn = "process.on('SIGTERM', () => {}); setTimeout(() => {}, 30_000); console.log('runs')";
  const args = [bin, 'lock', 'a', '--ttl', '1h', '-e', address, '--', process.execPath, '-e', stubborn];
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'pipe'] });
  context.after(() => child.kill('SIGKILL'));
  await once(child.stdout, 'data');
  const [said, exit] = [once(child.stderr, 'data'), once(child, 'exit')];
  await node.close();
  node = await startServer(options);
  const why = 'because the cluster was restored, recovered or emptied';
  assert.equal(String(await said), `kvorum: a was lost, ${why}: stopping ${process.execPath}\n`);
  assert.deepEqual(await exit, [137, null]);
});
