/** The first read of an embedded node whose process was killed. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';
import { temporaryDirectory } from '../testing/temporary-directory.js';
import { startNode } from './node.js';

const KILLED_WRITER = `
  const [module, dataDir, value] = process.argv.slice(1);
  const kv = await (await import(module)).startNode({ dataDir });
  await kv.set('k', value);
  process.kill(process.pid, 'SIGKILL');
`;

test('the first get after kill -9 has the last acknowledged write', async () => {
  const dataDir = await temporaryDirectory();
  const module = new URL('./node.js', import.meta.url).href;
  for (const value of ['first', 'second']) {
    const args = ['--input-type=module', '-e', KILLED_WRITER, module, dataDir, value];
    assert.deepEqual(await once(spawn(process.execPath, args, { stdio: 'inherit' }), 'exit'), [null, 'SIGKILL']);
    const kv = await startNode({ dataDir });
    const row = await kv.get('k').finally(() => kv.close());
    assert.equal(row?.text(), value);
  }
});
