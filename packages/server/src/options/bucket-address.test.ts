import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bucketUrl, endpointKind, parseBucketAddress } from './bucket-address.js';

test('an address has a bucket, and a key without slashes at its ends', () => {
  for (const [text, key] of [
    ['s3://saved', ''],
    ['S3://saved/', ''],
    ['s3://saved/a b/é/', 'a b/é'],
  ] as const)
    assert.deepEqual(parseBucketAddress(text), { bucket: 'saved', key });
  for (const rest of ['', 'ab', 'a:b@saved', 'saved//a', 'saved/a/../b', 'saved/\n', `saved/${'é'.repeat(513)}`])
    assert.equal(parseBucketAddress(`s3://${rest}`), undefined, rest);
});

test('the bucket is in the host name for Amazon or on request, and otherwise in the path', () => {
  assert.equal(bucketUrl('saved', undefined, 'eu-west-1'), 'https://saved.s3.eu-west-1.amazonaws.com');
  assert.equal(bucketUrl('a.b', undefined, 'cn-north-1'), 'https://s3.cn-north-1.amazonaws.com.cn/a.b');
  const urlOf = (endpoint: string) => bucketUrl('saved', endpointKind().read(endpoint)?.value, 'auto');
  assert.equal(urlOf('http://[::1]:9000/'), 'http://[::1]:9000/saved');
  assert.equal(urlOf('https://{bucket}.example.com'), 'https://saved.example.com');
  for (const endpoint of ['', 'example.com', 'https://example.com/saved', 'https://a:b@example.com', 'http://a:99999'])
    assert.equal(endpointKind().read(endpoint), undefined, endpoint);
});
