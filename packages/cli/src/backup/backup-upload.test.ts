import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { MockS3, s3Error } from '@kvorum/server/internal/env/testing/mock-s3.js';
import { RECIPIENT, setUp } from '../testing/encrypted-backups.js';
import { start } from '../testing/run.js';
import { createTestTerminal } from '../testing/test-terminal.js';

async function withBucket(t: TestContext) {
  const rig = await setUp(t);
  const s3 = await MockS3.start(t, rig.folder);
  Object.assign(rig.env, { KVORUM_BACKUP_ENDPOINT: s3.endpoint, KVORUM_BACKUP_CREDENTIALS_FILE: s3.credentialsFile });
  await rig.node.set('a', 'b');
  return { ...rig, s3 };
}

test("a backup into a prefix gets a name, is encrypted like the node's, and can be listed and fetched", async (t) => {
  const { env, kvorum } = await withBucket(t);
  env['KVORUM_BACKUP_RECIPIENTS'] = RECIPIENT;
  const said = await kvorum('backup s3://saved/prod');
  const [, file] =
    /^0 ok, (s3:\/\/saved\/prod\/manual-\d{8}T\d{6}Z-\w{6}\.backup\.age): .*backup fetch/s.exec(said) ??
    assert.fail(said);
  assert.ok((await kvorum('backup list s3://saved/prod')).endsWith(`${file}  -\n`));
  assert.match(await kvorum(`backup fetch ${file} @b --identity @key`), /^0 ok, b: revision 2,/);
  assert.match(await kvorum('backup @local'), /^0 (?!.*encrypted)/s);
  assert.match(await kvorum('backup s3://saved/x.backup'), /^2 .*Name it s3:\/\/saved\/x.backup.age/s);
  env['KVORUM_BACKUP_RECIPIENTS'] = '';
  assert.match(await kvorum('backup s3://saved/prod'), /^2 .*KVORUM_BACKUP_RECIPIENTS is invalid/);
  delete env['KVORUM_BACKUP_RECIPIENTS'];
  assert.match(await kvorum('backup s3://saved/prod/ --backup-region fra'), /^2 .*other backups there are encrypted/s);
  env['KVORUM_BACKUP_RECIPIENTS'] = 'none';
  assert.match(await kvorum('backup s3://saved/prod/ --keyspace default'), /^0 ok, \S+\/manual-partial-\S+\.backup:/);
  assert.match(await kvorum('backup @c --backup-region fra'), /^2 .*flags are for a bucket/);
});

test('a named backup replaces a file only with --force, and never by a failure', async (t) => {
  const { s3, kvorum } = await withBucket(t);
  s3.files.set('a.backup', Buffer.from('precious'));
  assert.match(await kvorum('backup s3://saved/a.backup'), /^1 .*already exists/);
  for (const step of ['list', 'begin', 'part', 'complete'] as const) {
    s3.once(step, () => s3Error(403, 'AccessDenied', '<Message>no kms:GenerateDataKey</Message>'));
    assert.match(await kvorum('backup s3://saved/a.backup --force'), /^9 .*Details: no kms:GenerateDataKey/s, step);
    assert.deepEqual([String(s3.files.get('a.backup')), s3.uploads.size], ['precious', 0]);
  }
  assert.match(await kvorum('backup s3://saved/a.backup --force --json'), /^0 {"file":"s3:\/\/saved\/a.backup"/);
  assert.match(await kvorum('backup fetch s3://saved/a.backup @b'), /^0 ok, b: revision 2,/);
});

test('a signal leaves no parts in the bucket', async (t) => {
  const { s3, env } = await withBucket(t);
  const terminal = createTestTerminal({ env });
  s3.faults.part = () => {
    terminal.signal('SIGINT');
    return undefined;
  };
  assert.deepEqual([await start(['backup', 's3://saved'], terminal), s3.files.size, s3.uploads.size], [130, 0, 0]);
});
