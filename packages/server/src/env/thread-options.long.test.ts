import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';

const ALL_THREADS = `
import { buffer } from 'node:stream/consumers';
import { encrypt } from './real-age.js';
import { matchesBcrypt } from './real-bcrypt.js';
import { openRealLogWriter } from './real-log-writer.js';
import { FoundCredentials } from './s3-found-credentials.js';

const writer = await openRealLogWriter();
const variables = { AWS_ACCESS_KEY_ID: 'made-up', AWS_SECRET_ACCESS_KEY: 'made-up' };
await Promise.all([
  buffer(encrypt(['age1glh5d47rz982cmeqw9tzh5fyun9fcrml5kur7yte529egdex2fjqnfdskw'], ReadableStream.from([new Uint8Array(1)]))),
  matchesBcrypt('password', ''),
  new FoundCredentials({ region: 'us-east-1', variables }, 60_000).get(),
]);
await writer.close();
console.log('done');
`;

const skip = process.platform !== 'linux' && 'only Linux counts reserved memory for ulimit -d';

test('all threads run at once under a ulimit that has no room for a second 510 MiB, and print nothing', {
  skip,
}, () => {
  const script = `ulimit -c 0 && ulimit -d ${1_040 * 1024} && exec "$0" --input-type=module -e "$1" 2>&1`;
  const said = execFileSync('sh', ['-c', script, process.execPath, ALL_THREADS], { cwd: import.meta.dirname });
  assert.equal(String(said), 'done\n');
});
