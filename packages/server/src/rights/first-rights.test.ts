import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk } from '../env/testing/memory-disk.js';
import { readRootPassword } from './first-rights.js';

async function read(content: string | Uint8Array): Promise<string> {
  const disk = new MemoryDisk();
  await disk.placeFile('root.txt', Buffer.from(content));
  return readRootPassword({ disk }, 'root.txt');
}

test('the password file can be saved by any editor', async () => {
  const saved = [' sé cret', ' sé cret\n', '\uFEFF sé cret\r\n\r\n', Buffer.from('\uFEFF sé cret\r\n', 'utf16le')];
  for (const content of saved) assert.equal(await read(content), ' sé cret');
});

test('a file that is not one line of text is refused, and not quoted', async () => {
  const problems = [
    ['\r\n', 'it is empty'],
    ['secret\nsecret', 'it has several lines'],
    ['s'.repeat(1025), 'it has more than 1024 bytes'],
  ] as const;
  for (const [content, problem] of problems) {
    const message = `option rootPasswordFile: cannot use root.txt: ${problem}; write the password as its only line`;
    await assert.rejects(read(content), { name: 'OptionError', message });
  }
  await assert.rejects(read(Uint8Array.of(0x73, 0xe9, 0x63)), /root.txt: line 1 is not UTF-8; save it as UTF-8$/);
  await assert.rejects(read(Buffer.from('secret', 'utf16le')), /root.txt: this looks like UTF-16; save it as UTF-8$/);
  await assert.rejects(readRootPassword({ disk: new MemoryDisk() }, 'gone'), { message: /: cannot read gone \(/ });
});
