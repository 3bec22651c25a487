/** Real nodes with filled keyspaces, and the commands that kvorum prints for them. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { type Server, type StartOptions, startServer } from '@kvorum/server';
import { run } from './run.js';

const options = { diskReserveBytes: 0, walSegmentBytes: 1 << 20, heartbeatMs: 20, electionTimeoutMs: 500 } as const;

export async function serve(t: TestContext, more: StartOptions): Promise<Server> {
  const node = await startServer({ ...options, clientAddress: '127.0.0.1:0', ...more });
  t.after(() => node.close());
  return node;
}

/** Runs a line whose words need no quotes, and resolves with its output. */
export async function type(line: string, exitCode = 0, env: Record<string, string> = {}): Promise<string> {
  const { code, out, err } = await run(line.replace(/^kvorum /, '').split(' '), { env });
  assert.equal(code, exitCode, `${line}: ${out}${err}`);
  return exitCode === 0 ? out : err;
}

export const lineIn = (output: string, pattern: RegExp): string => pattern.exec(output)?.[1] ?? assert.fail(output);

/** Key `number` of a keyspace has a value of 20 kB that begins with the keyspace's name. */
export async function fill(node: Server, name: string, from: number, to: number): Promise<void> {
  const numbers = Array.from({ length: to - from }, (_, at) => from + at);
  const value = Buffer.from(name.padEnd(20_000));
  await Promise.all(numbers.map((number) => node.keyspace(name).put(Buffer.from(`${number}`), value)));
}

export async function contentOf(node: Server, name: string): Promise<readonly unknown[]> {
  const { count, revision } = await node.keyspace(name).count();
  const { kv } = await node.keyspace(name).get(Buffer.from('0'));
  return [
    count,
    revision,
    Buffer.from(kv?.value ?? [])
      .toString()
      .trim(),
  ];
}
