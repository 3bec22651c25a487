/** A real node, and a file for its backup. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import type { TestContext } from 'node:test';
import { verifyBackup } from '@kvorum/server';
import { startNode } from '@kvorum/server/internal/embedded/index.js';
import { shardRecord } from '@kvorum/server/internal/storage/snapshots/backup-format.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { run } from './run.js';

export async function setUp(t: TestContext) {
  const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  const file = join(await temporaryDirectory(), 'monday.backup');
  const kvorum = (line: string) => run([...line.split(' '), '-e', node.clientAddress ?? '']);
  const json = async (line: string) => {
    const { code, out, err } = await kvorum(`${line} --json`);
    assert.equal(code, 0, out + err);
    return JSON.parse(out);
  };
  const pairs = async (keyspace: string, prefix = 'a/') =>
    (await node.keyspace(keyspace).prefix(prefix).list().toArray()).map(
      (one) => `${Buffer.from(one.key)}=${one.text()}`,
    );
  return { node, file, kvorum, json, pairs };
}

/** The first shard of a backup, as a part of the keyspace `wide` with any slots. */
export async function partsOf(file: string | URL) {
  const whole = await readFile(file);
  const { keyspaces } = await verifyBackup(Readable.from([whole]));
  const { shard, offset, dataOffset, bytes } = keyspaces[0]?.shards[0] ?? assert.fail();
  const data = whole.subarray(dataOffset, offset + bytes);
  return (first: number, end: number) => [shardRecord('wide', shard, [first, end], true), data];
}
