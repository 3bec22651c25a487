import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DiskError } from '../env/disk.js';
import { failureOf } from './errors.js';
import { ChecksummedFileError } from '../storage/checksummed-file.js';

test('a damaged small file ends the node as damage, not as a bug', () => {
  const failure = failureOf(new ChecksummedFileError('/data/shards/shard-0/CURRENT', 'has a wrong checksum'));
  assert.equal(failure.kind, 'damaged');
  assert.match(failure.message, /CURRENT has a wrong checksum/);
});

test('a file that disappears while a node runs is reported as that, not as a broken disk', () => {
  const { kind, message } = failureOf(new DiskError('open', '/data/wal/0000000002.wal', 'ENOENT'));
  assert.equal(kind, 'disk');
  assert.match(message, /^\/data\/wal\/0000000002\.wal is gone: while the node ran, it was moved or deleted/);
  assert.match(failureOf(new DiskError('open', '/data/NODES.tmp', 'ENOENT')).message, /^\/data is gone: /);
});

test('a message has only the cause, because the caller adds that the node stopped', () => {
  const path = '/data/wal/0000000002.wal';
  const errors = [
    new DiskError('write', path, 'ENOSPC'),
    new DiskError('open', path, 'ENOENT'),
    new DiskError('sync', path, 'EIO'),
    new ChecksummedFileError(path, 'has a wrong checksum'),
    new Error('an invariant'),
  ];
  for (const { message } of errors.map(failureOf)) assert.doesNotMatch(message, /\bended\b/);
});
