import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { MockS3, s3Error } from '@kvorum/server/internal/env/testing/mock-s3.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { run } from '../testing/run.js';

const OLDER = 'prod-20270101T020000Z-node2-5f3a-9.backup.age';
const NEWER = 'a-20270131T020000Z-node1-07b2-10.backup';
const names = [NEWER, OLDER, `${NEWER}.part`, 'notes.txt'];

test('backup list shows the finished backups of a bucket or a folder, oldest first', async (t) => {
  const folder = await temporaryDirectory();
  const s3 = await MockS3.start(t, folder);
  for (const name of names) {
    s3.files.set(`prod/${name}`, Buffer.alloc(2048));
    await writeFile(join(folder, name), 'abc');
  }
  const env = { KVORUM_BACKUP_ENDPOINT: s3.endpoint, KVORUM_BACKUP_CREDENTIALS_FILE: s3.credentialsFile };
  assert.deepEqual((await run(['backup', 'list', 's3://saved/prod'], { env })).out.split('\n'), [
    `TIME                  SIZE     BACKUP${' '.repeat(OLDER.length + 12)}DATA-DIR-ID`,
    `2027-01-01T02:00:00Z  2.0 KiB  s3://saved/prod/${OLDER}  5f3a`,
    `2027-01-31T02:00:00Z  2.0 KiB  s3://saved/prod/${NEWER.padEnd(OLDER.length)}  07b2`,
    '',
  ]);
  const empty = await run(['backup', 'list', 's3://saved'], { env });
  assert.deepEqual(empty, { code: 0, out: '', err: 'no backups directly in s3://saved\n' });
  assert.deepEqual(JSON.parse((await run(['backup', 'list', folder, '--json'])).out).backups, [
    {
      source: join(folder, OLDER),
      time: '2027-01-01T02:00:00Z',
      bytes: 3,
      encrypted: true,
      cluster: 'prod',
      nodeId: 2,
      dataDirId: '5f3a',
    },
    {
      source: join(folder, NEWER),
      time: '2027-01-31T02:00:00Z',
      bytes: 3,
      encrypted: false,
      cluster: 'a',
      nodeId: 1,
      dataDirId: '07b2',
    },
  ]);
});

test('backup list says why it fails, with the names of its flags', async (t) => {
  const folder = await temporaryDirectory();
  const s3 = await MockS3.start(t, folder);
  const list = async (place: string, ...flags: string[]) => {
    const { code, err } = await run(['backup', 'list', place, '--backup-endpoint', s3.endpoint, ...flags]);
    return `${code} ${err}`;
  };
  const keys = ['--backup-credentials-file', s3.credentialsFile];
  assert.match(await list('s3://a:secret@saved', ...keys), /^2 (?!.*secret).*allowed: s3:\/\/BUCKET/);
  assert.match(await list('s3://saved', ...keys, '--backup-region', 'a/b'), /^2 kvorum: --backup-region is invalid/);
  assert.match(
    await list('s3://other', ...keys),
    /^1 kvorum: s3:\/\/other: the bucket does not exist.*\n {2}Create it/,
  );
  assert.match(await list(join(folder, 'no')), /^1 kvorum: cannot list .*: no such file/);
  for (const [flag, advice] of [
    ['--endpoint', 'use --backup-endpoint'],
    ['--ca', 'use --backup-ca'],
    ['--token-file', 'use --backup-credentials-file'],
    ['--keyspace', 'backup list --help'],
  ] as const)
    assert.match(await list('s3://saved', ...keys, flag, 'x'), new RegExp(`^2 .*does not take ${flag}\n.*${advice}`));
  s3.faults.list = () => s3Error(403, 'SignatureDoesNotMatch');
  assert.match(await list('s3://saved', ...keys), /^9 .*secret key is wrong.*\n.*Check aws_secret_access_key\.\n$/);
});
