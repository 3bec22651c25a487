import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { generateHybridIdentity, generateX25519Identity, identityToRecipient } from 'age-encryption';
import { decrypt, encrypt } from '../env/real-age.js';
import { isIdentity, recipientProblem } from '../options/age-keys.js';
import { resolveOptions } from '../options/resolve-options.js';
import { encryptBackup } from './backup-encryption.js';

const backup = readFileSync(new URL('../../../../test/fixtures/backups/keyspaces.backup', import.meta.url));
const [identity, hybrid] = [await generateX25519Identity(), await generateHybridIdentity()];
const [recipient, hybridRecipient] = [await identityToRecipient(identity), await identityToRecipient(hybrid)];
const PIECE = Buffer.alloc(64 * 1024);

function streamOf(bytes: Buffer, size = 100): Readable {
  const length = Math.ceil(bytes.length / size);
  return Readable.from(Array.from({ length }, (_, at) => bytes.subarray(at * size, (at + 1) * size)));
}

test('a public key that has a correct checksum and cannot be used gives an error with a message', async () => {
  const zero = `age1${'q'.repeat(52)}5cu47z`;
  await assert.rejects(buffer(encrypt([zero], streamOf(backup))), { message: /^cannot encrypt \(\w*Error: / });
});

test('keys of age-keygen are accepted, and none with a wrong or missing character', () => {
  for (const key of [recipient, hybridRecipient]) assert.equal(recipientProblem(key), undefined);
  for (const key of [identity, hybrid]) assert.ok(isIdentity(key));
  const mistyped = (key: string, letters: string): string[] =>
    Array.from(key, (old, at) =>
      ['', letters.replace(old, '').charAt(0)].map((letter) => key.slice(0, at) + letter + key.slice(at + 1)),
    ).flat();
  for (const key of mistyped(recipient, 'qp')) assert.notEqual(recipientProblem(key), undefined, key);
  for (const key of mistyped(identity, 'QP')) assert.equal(isIdentity(key), false, key);
});

test('a secret key is refused as a recipient, and never repeated', () => {
  for (const text of [identity, hybrid, identity.toLowerCase(), `# created: today\n${identity}\n`])
    assert.match(recipientProblem(text) ?? '', /^is a secret key/);
  for (const text of [identity, identity.slice(1), identity.slice(16), `age1${identity.slice(16)}`])
    assert.equal(recipientProblem(text)?.includes(identity.slice(20, 30)), false);
});

test('each recipient can decrypt a backup, and nobody else', async () => {
  for (const generate of [generateX25519Identity, generateHybridIdentity]) {
    const keys = [await generate(), await generate()];
    const recipients = await Promise.all(keys.map((key) => identityToRecipient(key)));
    const names: string[] = [];
    const file = await buffer(
      encryptBackup({ encrypt }, recipients, streamOf(backup), ({ keyspaces }) =>
        names.push(...keyspaces.map(({ name }) => name)),
      ),
    );
    assert.ok(names.includes('default'));
    for (const key of keys) assert.deepEqual(await buffer(decrypt([key], streamOf(file))), backup);
    await assert.rejects(buffer(decrypt([await generate()], streamOf(file))), { failure: 'identity' });
  }
});

test('keys of both kinds are refused with the options, and not only when a backup is due', () => {
  const options = { storage: 'memory', backupDir: 'saved', backupRecipients: [hybridRecipient, recipient] } as const;
  assert.throws(() => resolveOptions(options), /backupRecipients.* is no post-quantum key.*only one kind/);
});

test('a backup that is cut, is damaged or breaks off is not encrypted to an end', async () => {
  const attempt = (chunks: AsyncIterable<Uint8Array>) => buffer(encryptBackup({ encrypt }, [recipient], chunks));
  await assert.rejects(attempt(streamOf(backup.subarray(0, -1))), { code: 'SNAPSHOT_INCOMPLETE' });
  await assert.rejects(attempt(streamOf(Buffer.from(backup).fill(7, 300, 310))), { code: 'SNAPSHOT_DAMAGED' });
  await assert.rejects(attempt(streamOf(backup).map(() => assert.fail('gone'))), { message: 'gone' });
});

test('the source is read only a few chunks ahead, and is closed when the reader leaves', async () => {
  let [given, taken, isClosed] = [0, 0, false];
  async function* endless(): AsyncGenerator<Uint8Array> {
    try {
      for (; ; given += 1) yield PIECE;
    } finally {
      isClosed = true;
    }
  }
  for await (const _ of encrypt([recipient], endless())) {
    assert.ok(given < taken + 10, `${given} chunks were read for ${taken}`);
    if (++taken === 50) break;
  }
  assert.ok(isClosed);
});
