import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { childRecord, droppedRecord, manifestRecord, missingRecord, shardRecord } from './backup-format.js';
import { SECTION_HEADER_BYTES, SNAPSHOT_MAGIC } from './snapshot-format.js';
import { verifyBackup } from './verify-backup.js';

const file = await readFile(new URL('../../../../../test/fixtures/backups/keyspaces.backup', import.meta.url));

async function* inPieces(bytes: Uint8Array, size = bytes.length): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

const content = await verifyBackup(inPieces(file));

test('a backup says which keyspaces it has and lacks, however it is cut into chunks', async () => {
  assert.deepEqual(
    content.keyspaces.map(({ name, replicas, revision, records }) => [name, replicas, revision, records]),
    [
      ['default', 0, 2, 1],
      ['orders', 3, 4, 3],
    ],
  );
  assert.deepEqual([content.keyspace, content.revision, content.records], ['default', 2, 1]);
  assert.deepEqual(
    content.missing.map(({ name, replicas }) => [name, replicas]),
    [['waiting', 1]],
  );
  for (const size of [1, 7, 16, 33]) assert.deepEqual(await verifyBackup(inPieces(file, size)), content);
});

test('a backup that is cut anywhere, also between two keyspaces, is incomplete', async () => {
  for (let length = 0; length < file.length; length += 1)
    await assert.rejects(
      verifyBackup(inPieces(file.subarray(0, length))),
      { code: 'SNAPSHOT_INCOMPLETE' },
      `${length}`,
    );
});

test('every changed byte is found', async () => {
  for (const [at, byte] of file.entries()) {
    const changed = Uint8Array.from(file).with(at, byte ^ 2);
    await assert.rejects(verifyBackup(inPieces(changed)), { name: 'SnapshotError' }, `${at}`);
  }
});

test('parts must be those of the manifest, in its order', async () => {
  const [first, second] = content.keyspaces;
  assert.ok(first !== undefined && second !== undefined);
  const [one, two] = [...first.shards, ...second.shards].map(({ offset, bytes }) =>
    file.subarray(offset, offset + bytes),
  );
  assert.ok(one !== undefined && two !== undefined);
  const verify = (...parts: Uint8Array[]) => verifyBackup(inPieces(Buffer.concat(parts)));
  const both = manifestRecord([first, second]);
  await assert.rejects(verify(both, two, one), { message: 'the keyspace "default" is not in its place' });
  await assert.rejects(verify(both, one, two, two), { message: 'there is data after the end' });
  await assert.rejects(verify(manifestRecord([second, second]), two, two), { message: 'invalid list of keyspaces' });
  await assert.rejects(verify(manifestRecord([{ name: '$(x)', replicas: 1 }])), {
    message: 'invalid list of keyspaces',
  });
  const { keyspaces, missing, revision } = await verify(both, droppedRecord('default'), two);
  assert.deepEqual([keyspaces.map(({ name }) => name), missing, revision], [['orders'], [], 0]);
});

test('the parts of a sharded keyspace cover every slot exactly once', async () => {
  const { shard, offset, bytes } = content.keyspaces[1]?.shards[0] ?? assert.fail();
  const stream = file.subarray(offset + shardRecord('orders', shard).length, offset + bytes);
  const keyspace = { name: 'a', replicas: 3, isSharded: true } as const;
  const data = (first: number, end: number) => Buffer.concat([shardRecord('a', shard, [first, end]), stream]);
  const gap = (first: number, end: number) => missingRecord({ ...keyspace, problem: 'down' }, [first, end]);
  const verify = (...parts: Uint8Array[]) =>
    verifyBackup(inPieces(Buffer.concat([manifestRecord([keyspace]), ...parts])));
  const refused = [
    [[data(0, 4096), data(8192, 16_384)], 'the keyspace "a" lacks slots 4096-8191'],
    [[data(0, 8192), data(4096, 16_384)], 'the keyspace "a" repeats slots 4096-8191'],
    [[data(0, 8192), data(0, 8192)], 'the keyspace "a" repeats slots 0-8191'],
    [[data(0, 8192)], 'the end is missing'],
    [[data(0, 16_384), data(8192, 16_384)], 'there is data after the end'],
    [[data(0, 16_385)], 'invalid slots in the keyspace "a"'],
  ] as const;
  for (const [parts, message] of refused) await assert.rejects(verify(...parts), { message });
  const [found] = (await verify(data(0, 4096), gap(4096, 8192), data(8192, 16_384))).keyspaces;
  assert.deepEqual([found?.records, found?.missingSlots], [6, [{ slots: [4096, 8192], problem: 'down' }]]);
  const dropped = await verify(data(0, 4096), droppedRecord('a'));
  assert.deepEqual([dropped.keyspaces, dropped.missing], [[], []]);
});

test('shards of unequal width need format 3, also without settings of splits', () => {
  const formatOf = (record: Uint8Array) => record[SNAPSHOT_MAGIC.length + SECTION_HEADER_BYTES];
  const shardsOf = (name: string, ...ends: number[]) =>
    ends.map((end, at) => ({ name, replicas: 3, isSharded: true, slots: [ends[at - 1] ?? 0, end] }) as const);
  const records = [
    manifestRecord([...shardsOf('a', 16_384), ...shardsOf('b', 8_192, 16_384)]),
    manifestRecord(shardsOf('a', 4_096, 8_192, 16_384)),
    manifestRecord(shardsOf('a', 8_192, 12_288, 16_384)),
    childRecord('a', 5, [0, 4_096]),
  ];
  assert.deepEqual(records.map(formatOf), [2, 3, 3, 3]);
});
