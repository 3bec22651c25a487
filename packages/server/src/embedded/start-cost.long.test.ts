/** Parts of Node.js that cost time and memory when they are first used, and that a node does not need. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';

test('a node starts and answers without undici, HTTP/2 of Node.js and Intl', () => {
  const program = `
    delete globalThis.Intl;
    const { startNode } = await import(${JSON.stringify(import.meta.resolve('./index.js'))});
    await using node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0' });
    await node.set('key', 'value');
    console.log(process.moduleLoadList.filter((name) => /undici|Module http2?$/.test(name)).join());`;
  const loaded = execFileSync(process.execPath, ['--input-type=module', '--eval', program], { encoding: 'utf8' });
  assert.equal(loaded, 'NativeModule http\n');
});
