import assert from 'node:assert/strict';
import { test } from 'node:test';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { checkFiles } from '../node/check-files.js';
import { optionWarnings } from './option-warnings.js';
import { checkOptions, resolveForStart, resolveOptions, toNodeOptions } from './resolve-options.js';

const identity = await generateX25519Identity();
const recipient = await identityToRecipient(identity);

test('wrong options for backups are refused, and no secret is repeated', async () => {
  const bucket = { backupDir: 's3://saved', backupEndpoint: 'http://127.0.0.1:1', backupCredentialsFile: 'keys' };
  for (const [change, expected] of [
    [{ backupRecipients: identity }, /backupRecipients: .* is a secret key/],
    [{ backupRecipients: [recipient, recipient.slice(0, -1)] }, /not a complete and correct public key/],
    [{ backupRecipients: '' }, /backupRecipients/],
    [{ backupRecipients: [''] }, /backupRecipients/],
    [{ backupRecipients: null }, /backupRecipients/],
    [{ backupRecipients: Array(33).fill(recipient) }, /up to 32/],
    [{ backupDir: `s3://a:${identity}@saved` }, /address of the bucket is invalid/],
    [{ backupDir: `s3://saved/${'a'.repeat(801)}` }, /at most 800 bytes/],
    [{ backupEndpoint: `http://a:${identity}@127.0.0.1` }, /must have no credentials/],
  ] as const) {
    const said = checkOptions({ ...bucket, ...change }).problems.map(({ message }) => message);
    assert.match(said.join(), expected);
    assert.doesNotMatch(said.join(), /AGE-SECRET/);
  }
  const { options = assert.fail() } = checkOptions({ ...bucket, backupRecipients: recipient, backupKeep: 'all' });
  assert.deepEqual(checkOptions({ ...toNodeOptions(options) }).options, options);
  assert.deepEqual(optionWarnings(options), []);
  assert.match(
    (await checkFiles({ ...options, storage: 'memory' })).warnings.join(),
    /cannot read backupCredentialsFile/,
  );
  assert.match(optionWarnings({ ...options, backupDir: 'saved' }).join(), /begin backupDir with s3:/);
  assert.match(optionWarnings(resolveOptions({ backupRecipients: recipient })).join(), /set the option backupDir/);
});

test('any option for a bucket causes a warning beside a folder, also with its default value, and also through the command', () => {
  for (const [given, isBucket] of [
    [{}, false],
    [{ backupKeep: 7, backupInstanceRole: false }, false],
    [{ backupRegion: 'us-east-1' }, true],
    [{ backupRegion: 'auto' }, true],
    [{ backupInstanceRole: true }, true],
    [{ backupEndpoint: 'http://127.0.0.1:1' }, true],
  ] as const) {
    const options = resolveForStart({ backupDir: '/saved', ...given });
    assert.deepEqual(resolveForStart(toNodeOptions(options)), options);
    assert.deepEqual([optionWarnings(options).length > 0, options.backupKeep], [isBucket, 7], JSON.stringify(given));
  }
});
