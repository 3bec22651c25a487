/** The S3 client with storage that fails in many ways. test/off-site has real servers. */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import type { BucketError } from './bucket.js';
import { RealBucket } from './real-bucket.js';
import { parseCredentials } from './s3-credentials.js';
import { type Answer, type Fault, s3Error } from './testing/mock-s3.js';
import { MIB, setUp, small } from './testing/bucket-rig.js';

test('files with any name are uploaded, listed over pages, read and deleted', async (t) => {
  const { s3, bucket, upload, read } = await setUp(t);
  s3.pageSize = 2;
  const keys = ['a b+c', "<&'>(!)*", '%20?#=', 'é😀', 'plain'].map((name) => `p &+/${name}`);
  for (const key of [...keys, 'p &+/deeper/one', 'other']) await upload(key);
  const listed = await bucket.list('p &+/');
  assert.deepEqual(
    listed,
    keys.toSorted().map((key) => ({ key, bytes: 1000, wallMs: Date.UTC(2027, 0) })),
  );
  for (const key of keys) assert.deepEqual(await read(key), small);
  for (const key of [...keys, 'missing']) await bucket.remove(key);
  assert.deepEqual(await bucket.list('p &+/'), []);
});

test('an upload that fails is aborted, and leaves no file', async (t) => {
  const { s3, upload } = await setUp(t);
  const shorten: Fault = (work) => {
    const answer = work();
    s3.files.set('a', small.subarray(1));
    return answer;
  };
  for (const [faults, message] of [
    [{ part: () => s3Error(403, 'AccessDenied') }, /refuses to write/],
    [{ part: () => s3Error(404, 'NoSuchUpload') }, /no longer knows the upload/],
    [{ complete: () => s3Error(200, 'InternalError') }, /has failed \(HTTP 200, InternalError\)/],
    [{ complete: () => ({ body: '  ' }) }, /incomplete/],
    [{ complete: () => ({ body: '</CompleteMultipartUploadResult>' }) }, /does not list/],
    [{ complete: shorten }, /kept 999 of 1000 bytes/],
  ] as const) {
    s3.faults = faults;
    await assert.rejects(upload('a'), message);
    assert.deepEqual([s3.files.size, s3.uploads.size], [0, 0]);
  }
  s3.faults = {};
  function* damaged() {
    yield small;
    throw new Error('damaged');
  }
  await assert.rejects(upload('a', damaged()), /^Error: damaged/);
  assert.deepEqual([s3.files.size, s3.uploads.size], [0, 0]);
});

test('parts that were left while the storage was down are deleted by the next upload', async (t) => {
  const { s3, upload } = await setUp(t);
  s3.faults = { part: () => ({ status: 502 }), abort: () => ({ status: 502 }) };
  await assert.rejects(upload('a'), { code: 'BUCKET_UNAVAILABLE' });
  assert.equal(s3.uploads.size, 1);
  s3.faults = {};
  await upload('b');
  assert.equal(s3.uploads.size, 0);
});

test('storage that stalls before or within an answer fails the call, and a signal ends it at once', async (t) => {
  const { s3, bucket, read } = await setUp(t, 30);
  const stalls: Fault[] = [() => undefined, (_work, response) => void response.writeHead(200).write('<List')];
  for (const stall of stalls) {
    s3.faults = { list: stall, get: stall };
    await assert.rejects(bucket.list(''), /did not answer within/);
    await assert.rejects(read('a'), /did not answer within/);
  }
  const patient = await setUp(t);
  const stop = new AbortController();
  patient.s3.faults.part = () => {
    stop.abort();
    return undefined;
  };
  await assert.rejects(patient.upload('a', [small], 0, stop.signal));
  assert.deepEqual(patient.s3.steps, ['begin', 'part', 'abort']);
});

test('a download goes on after a broken connection, but only at the right byte', async (t) => {
  const { s3, bucket } = await setUp(t);
  s3.files.set('a', small);
  const readBroken = async (next: Fault) => {
    let cut = (): void => undefined;
    s3.faults.get = (work, response) => {
      response.writeHead(200, { ...work().headers, 'content-length': 1000 }).write(small.subarray(0, 400));
      cut = () => void response.destroy();
      s3.faults.get = next;
      return undefined;
    };
    const chunks: Uint8Array[] = [];
    for await (const chunk of (await bucket.download('a')).chunks) if (chunks.push(chunk) === 1) cut();
    return Buffer.concat(chunks);
  };
  assert.deepEqual(await readBroken((work) => work()), small);
  await assert.rejects(
    readBroken(() => ({ body: small })),
    { code: 'BUCKET_UNAVAILABLE' },
  );
});

test('each refusal names its cause and what to do, and a failed list is never an empty one', async (t) => {
  const { s3, bucket, patience } = await setUp(t);
  const explained = (error: BucketError) => `${error.code}: ${error.message}; ${error.advice}`;
  const moved = { location: `${s3.endpoint}/saved`, 'x-amz-bucket-region': 'eu-west-1' };
  const answers: readonly (readonly [Answer, RegExp])[] = [
    [s3Error(403, 'InvalidAccessKeyId'), /^BUCKET_WRONG_CREDENTIALS.*check aws_access_key_id/],
    [s3Error(403, 'SignatureDoesNotMatch'), /^BUCKET_WRONG_CREDENTIALS.*check aws_secret_access_key/],
    [s3Error(400, 'ExpiredToken'), /^BUCKET_WRONG_CREDENTIALS.*has expired/],
    [s3Error(403, 'AccessDenied'), /^BUCKET_ACCESS_DENIED.*refuses to list files [^;]*; see the storage's own reason/],
    [s3Error(403, 'InvalidObjectState'), /InvalidObjectState\); see the storage's own reason/],
    [s3Error(400, 'KMS.DisabledException'), /^BUCKET_REFUSED.*DisabledException\); see the storage's own reason/],
    [s3Error(400, 'InvalidToken'), /not accept the session token [^;]*; see the storage's own reason/],
    [s3Error(400, 'IllegalLocationConstraintException'), /^BUCKET_WRONG_REGION.*check backupRegion/],
    [s3Error(404, 'NoSuchBucket'), /^BUCKET_NOT_FOUND.*create it/],
    [s3Error(403, 'RequestTimeTooSkewed'), /^BUCKET_WRONG_CLOCK.*NTP/],
    [s3Error(400, 'AuthorizationHeaderMalformed', '<Region>fra</Region>'), /set backupRegion to fra$/],
    [{ status: 301, headers: moved }, /^BUCKET_WRONG_REGION.*set backupRegion to eu-west-1$/],
    [{ status: 307, headers: { location: moved.location } }, /check backupRegion and backupEndpoint$/],
    [s3Error(507, 'XMinioStorageFull'), /is full/],
    [{ body: '<html>Sign in</html>' }, /^BUCKET_WRONG_ENDPOINT/],
    [{ status: 404, body: 'not found' }, /^BUCKET_WRONG_ENDPOINT/],
    [{ body: ' '.repeat(9 * MIB) }, /too long/],
    [{ body: '<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>' }, /no next page/],
  ];
  for (const [answer, expected] of answers) {
    s3.steps.length = 0;
    s3.faults.list = () => answer;
    assert.match(await bucket.list('').then(String, explained), expected);
    assert.deepEqual(s3.steps, ['list']);
  }
  s3.faults.list = () => ({ body: '<ListBucketResult><Contents>' });
  await assert.rejects(bucket.list(''), /incomplete/);
  s3.faults.list = () => s3Error(400, 'Odd', '<Message>a\u001b[2J&#10;b</Message>');
  await assert.rejects(bucket.list(''), { detail: 'a [2J b' });
  await assert.rejects(bucket.download('missing'), { code: 'BUCKET_FILE_NOT_FOUND' });
  for (const [change, expected] of [
    [{ url: s3.place.url.replace('http', 'https') }, /^BUCKET_WRONG_ENDPOINT/],
    [{ credentialsFile: `${s3.credentialsFile}.no` }, /cannot read backupCredentialsFile \(no such file/],
  ] as const)
    assert.match(await new RealBucket({ ...s3.place, ...change }, patience).list('').then(String, explained), expected);
});

test('credentials come from the file alone, and are read for each request', async (t) => {
  const { s3, bucket } = await setUp(t);
  process.env['AWS_SESSION_TOKEN'] = 'of-the-environment';
  t.after(() => delete process.env['AWS_SESSION_TOKEN']);
  const seen: unknown[] = [];
  s3.faults.list = (work, _response, { headers }) => {
    seen.push(/Credential=(\w+)/.exec(headers.authorization ?? '')?.[1], headers['x-amz-security-token']);
    return work();
  };
  await bucket.list('');
  await writeFile(s3.credentialsFile, 'AWS_ACCESS_KEY_ID=next\nAWS_SECRET_ACCESS_KEY=b\nAWS_SESSION_TOKEN=t=');
  await bucket.list('');
  assert.deepEqual(seen, ['dummy', undefined, 'next', 't=']);
});

test('a file with credentials can be that of the aws command, or have variables', () => {
  const keys = (id: string) => `aws_access_key_id = ${id}\r\naws_secret_access_key = b/+=\r\n`;
  for (const text of [
    `\uFEFF[default]\r\n${keys('a')}[other]\n${keys('x')}aws_session_token = x`,
    ...[' # comment', '; see [default]', '#'].map((end) => `[default]${end}\n${keys('a')}[other]${end}\n${keys('x')}`),
    `[other]\n${keys('x')}[default] # comment\n${keys('a # comment')}`,
    `[only]\n# aws_access_key_id = x\n${keys('a')}`,
    `export AWS_ACCESS_KEY_ID="a"\nexport AWS_SECRET_ACCESS_KEY='b/+='`,
  ])
    assert.deepEqual(parseCredentials(text), { accessKeyId: 'a', secretAccessKey: 'b/+=' });
  for (const text of ['', 'a:secret', 'aws_access_key_id=a', `[one]\n${keys('a')}[two]\n${keys('a')}`])
    assert.throws(() => parseCredentials(text), { code: 'BUCKET_BAD_FILE' });
});

test('a file that was replaced is not deleted because the list shows another size', async (t) => {
  const { s3, bucket } = await setUp(t);
  s3.files.set('a', Buffer.from('old'));
  s3.faults.complete = () => ({ body: '</CompleteMultipartUploadResult>' });
  const options = { bytesExpected: () => 0, replaces: true };
  await assert.rejects(bucket.upload('a', Readable.from([small]), options), /lists the file with 3 of 1000 bytes/);
  assert.ok(s3.files.has('a'));
});
