/** The resident memory of the command as a real process. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '@kvorum/client';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { script } from './testing/demo-process.js';

const CALLERS = 1_000;
const CALLS_EACH = 40;
/** A node notices rest within ten seconds. The rest is for a busy machine. */
const WAIT_SECONDS_MAX = 45;

test('a node gives memory back when its load has ended', async (context) => {
  const flags = ['--data-dir', await temporaryDirectory(), '--client-address', '127.0.0.1:0'];
  const args = [script, 'dev', '--json', '--log-level', 'error', ...flags];
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  try {
    const address = await addressOf(child.stdout);
    const empty = await residentMb(address);
    await load(address);
    const loaded = await residentMb(address);
    // The keys, the store's pages, compiled code and what `malloc` keeps all stay.
    const wanted = loaded - (loaded - empty) / 4;
    let resting = loaded;
    // Seldom, because the answers are work, too.
    for (let seconds = 0; resting > wanted && seconds < WAIT_SECONDS_MAX; seconds += 1) {
      await sleep(1_000);
      resting = await residentMb(address);
    }
    const figures = `${empty} MB empty, ${loaded} MB after the load, ${resting} MB at rest`;
    context.diagnostic(figures);
    assert.ok(loaded > empty && resting <= wanted, figures);
  } finally {
    child.kill('SIGKILL');
  }
});

async function addressOf(output: NodeJS.ReadableStream): Promise<string> {
  for await (const line of createInterface({ input: output })) {
    const [, address] = /"event":"ready".*"clientAddress":"([^"]+)"/.exec(line) ?? [];
    if (address !== undefined) return address;
  }
  throw new Error('the node ended');
}

async function load(address: string): Promise<void> {
  const client = await connect([address], { connectTimeoutMs: 60_000, timeoutMs: 60_000 });
  const value = new Uint8Array(256);
  const call = async (_: unknown, caller: number): Promise<void> => {
    for (let count = 0; count < CALLS_EACH; count += 1) await client.set(`key-${caller}`, value);
  };
  try {
    await Promise.all(Array.from({ length: CALLERS }, call));
  } finally {
    await client.close();
  }
}

async function residentMb(address: string): Promise<number> {
  const metrics = await (await fetch(`http://${address}/metrics`)).text();
  return Math.round(Number(/^kvorum_process_resident_memory_bytes (\S+)$/m.exec(metrics)?.[1]) / 1e6);
}
