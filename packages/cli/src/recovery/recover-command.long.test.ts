import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { startServer } from '@kvorum/server';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { exitCodes } from '../exit-codes.js';
import { run } from '../testing/run.js';

const options = { diskReserveBytes: 0, walSegmentBytes: 1 << 20, clientAddress: 'off' } as const;

/** Creates the data directory of a stopped node with ten keys. */
async function stopped(): Promise<string> {
  const dataDir = join(await temporaryDirectory(), 'data');
  const node = await startServer({ ...options, dataDir });
  await node.ready();
  for (let i = 0; i < 10; i += 1) await node.put(`key-${i}`, 'x');
  await node.close();
  return dataDir;
}

test('recover: shows a damaged single node, recovers it, and shows it again', async () => {
  const dataDir = await stopped();
  const whole = await run(['recover', '--plan', '--data-dir', dataDir]);
  assert.equal(whole.code, 0, whole.err);
  assert.match(whole.out, /^ {2}default +\d+ +1 +\d+ +\d+ +11 +10 +1 +-$/m);
  assert.match(whole.out, /no recovery is needed\. Start the node with the data in \S+data\.\n$/);

  const segment = join(dataDir, 'wal', '0000000001.wal');
  const log = await readFile(segment);
  log[200] = (log[200] ?? 0) ^ 1;
  await writeFile(segment, log);
  const plan = await run(['recover', '--plan', '--data-dir', dataDir]);
  assert.match(plan.out, /Some data is missing here, because the write-ahead log is damaged at offset /);
  assert.ok(plan.out.endsWith(`To recover: kvorum recover --apply --data-dir ${dataDir}\n`), plan.out);

  const applied = await run(['recover', '--apply', '--data-dir', `${dataDir}/`, '--bump-revision', '1000']);
  assert.equal(applied.code, 0, applied.err);
  assert.match(
    applied.out,
    /^ok: the recovered cluster begins with node 1, which has 10 keys at revision 1011 in the keyspace "default"\nThe old data is in /,
  );
  const again = await run(['recover', '--apply', '--data-dir', dataDir, '--json']);
  const reported: Record<string, unknown> = JSON.parse(again.out);
  assert.deepEqual([reported['epoch'], reported['revision'], reported['wasRecovered']], [100_001, 1011, true]);
});

test('recover: errors say what to do', async (t) => {
  const folder = await temporaryDirectory();
  const cases: readonly (readonly [readonly string[], keyof typeof exitCodes, RegExp])[] = [
    [['--data-dir', folder], 'usage', /either --plan or --apply\n {2}Start with --plan/],
    [['--plan', '--apply', '--data-dir', folder], 'usage', /either --plan or --apply/],
    [['--plan'], 'usage', /--data-dir/],
    [['--apply', '--data-dir', folder, '--bump-revision', '0'], 'usage', /1 to 50000000000000/],
    [['--plan', '--data-dir', folder], 'failed', /no node data in \S+\n {2}Use the --data-dir of a node/],
    [['--plan', '--data-dir', join(folder, 'none')], 'failed', /no such directory/],
  ];
  for (const [flags, exit, message] of cases) {
    const { code, err } = await run(['recover', ...flags]);
    assert.equal(code, exitCodes[exit].code, err);
    assert.match(err, message);
  }
  const dataDir = await stopped();
  const node = await startServer({ ...options, dataDir });
  t.after(() => node.close());
  const { code, err } = await run(['recover', '--plan', '--data-dir', dataDir]);
  assert.equal(code, exitCodes.cannotStart.code);
  assert.match(err, /in use by another process\n {2}Stop the node first/);
});
