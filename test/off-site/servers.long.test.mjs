// The S3 client, an embedded node and the commands with real servers, and with the real age.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { startNode } from '@kvorum/server/internal/embedded/node.js';
import { RealBucket } from '@kvorum/server/internal/env/real-bucket.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { makeCertificateFolder } from '../../packages/cli/dist/testing/tls-node.js';
import { mustRun } from '../../scripts/lib/run.mjs';
import { kvorum } from '../cluster/lib/commands.mjs';
import { until } from '../lib/until.mjs';
import { BUCKET, makeIdentity, program, REGION, SERVERS, Storage, storageProblem } from './storage.mjs';

const WAIT_MS = 60_000;

async function setUp(t, server, tls) {
  const folder = await temporaryDirectory();
  const storage = await Storage.start(server, folder, tls);
  t.after(() => storage.kill());
  await storage.createBucket();
  const bucket = new RealBucket(storage.place);
  const upload = (key, bytes) => bucket.upload(key, Readable.from([bytes]), { bytesExpected: () => 0 });
  const read = async (key) => buffer(Readable.from((await bucket.download(key)).chunks));
  return { folder, storage, bucket, upload, read };
}

for (const server of SERVERS) {
  const skip = storageProblem(server);

  test(`${server}: files with odd names and several parts come back whole`, { skip }, async (t) => {
    const { bucket, upload, read } = await setUp(t, server);
    const files = { 'a b+c': 1, "<&'>(!)*": 8 << 20, '%20?#=é': (17 << 20) + 1 };
    for (const [name, bytes] of Object.entries(files)) {
      const [key, content] = [`p &+/${name}`, randomBytes(bytes)];
      await upload(key, content);
      assert.ok(content.equals(await read(key)), name);
    }
    const listed = await bucket.list('p &+/');
    assert.deepEqual(Object.fromEntries(listed.map(({ key, bytes }) => [key.slice(5), bytes])), files);
    for (const { key } of [...listed, { key: 'missing' }]) await bucket.remove(key);
    assert.deepEqual(await bucket.list('p &+/'), []);
  });

  test(`${server}: an embedded node keeps encrypted backups, and each mistake gets its message`, {
    skip,
  }, async (t) => {
    const { folder, storage, bucket, upload, read } = await setUp(t, server);
    const at = (name) => join(folder, name);
    const [right, wrong] = [await makeIdentity(at('right.key')), await makeIdentity(at('wrong.key'))];
    const node = await startNode({
      ...{ dataDir: at('node'), clientAddress: 'off', peerAddress: '127.0.0.1:0' },
      ...{ backupDir: `s3://${BUCKET}/prod`, backupEvery: '1s', backupKeep: 1, backupRecipients: right.recipient },
      ...{ backupEndpoint: storage.endpoint, backupRegion: REGION, backupCredentialsFile: storage.credentialsFile },
    });
    t.after(() => node.close());
    const onlyLater = async () => {
      const keys = (await bucket.list('prod/')).map(({ key }) => key);
      return (keys.length === 1 && !keys[0].endsWith('-1.backup.age')) || undefined;
    };
    assert.ok(await until(WAIT_MS, onlyLater), node.status().warnings.join());
    await node.close();

    const type = (words, code = 0, more = []) => kvorum(['backup', ...words, ...storage.flags, ...more], { code });
    const { source } = JSON.parse(await type(['list', `s3://${BUCKET}/prod`, '--json'])).backups.at(-1);
    await type(['fetch', source, at('fetched'), '--identity', right.file]);
    const encrypted = await read(source.slice(`s3://${BUCKET}/`.length));
    writeFileSync(at('encrypted'), encrypted);
    await mustRun(program('age'), ['-d', '-i', right.file, '-o', at('opened'), at('encrypted')]);
    assert.deepEqual(readFileSync(at('opened')), readFileSync(at('fetched')));

    const fetch = (address, identity, code, more) =>
      type(['fetch', address, at('no'), '--identity', identity.file], code, more);
    assert.match(await fetch(source, wrong, 9), /identity/);
    await upload('cut.backup.age', encrypted.subarray(0, -1));
    assert.match(await fetch(`s3://${BUCKET}/cut.backup.age`, right, 6), /incomplete|cut/);
    assert.match(await fetch(`s3://${BUCKET}/missing`, right, 1), /has no such file/);
    assert.match(await type(['list', 's3://missing'], 1), /the bucket does not exist/);
    for (const [text, expected] of [
      ['dummy-key', /does not know the access key/],
      ['dummy/secret', /secret key is wrong/],
    ]) {
      writeFileSync(at('other'), readFileSync(storage.credentialsFile, 'utf8').replace(text, 'something-else'));
      assert.match(await fetch(source, right, 9, ['--backup-credentials-file', at('other')]), expected);
    }
  });
}

test('minio: a wrong authority, scheme, region or clock is named', { skip: storageProblem('minio') }, async (t) => {
  const { ca, node } = await makeCertificateFolder('127.0.0.1');
  const { storage, bucket } = await setUp(t, 'minio', { ca, ...node });
  const list = (change) => new RealBucket({ ...storage.place, ...change }).list('');
  assert.deepEqual(await list({}), []);
  await assert.rejects(list({ caFile: undefined }), { code: 'BUCKET_UNTRUSTED', advice: /set backupCa/ });
  await assert.rejects(list({ url: storage.place.url.replace('https', 'http') }), { code: 'BUCKET_WRONG_ENDPOINT' });
  await assert.rejects(list({ region: 'us-west-2' }), { advice: `set backupRegion to ${REGION}` });
  t.mock.timers.enable({ apis: ['Date'], now: Date.now() - 3_600_000 });
  await assert.rejects(bucket.list(''), { code: 'BUCKET_WRONG_CLOCK' });
});
