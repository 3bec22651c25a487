import assert from 'node:assert/strict';
import { Writable } from 'node:stream';
import { test } from 'node:test';
import { LossyOutput } from './lossy-output.js';

/** A stream whose writes complete as the test says. Like `process.stderr`, it continues after errors. */
class Taker extends Writable {
  readonly taken: string[] = [];
  #write: { readonly text: string; readonly done: (error?: Error) => void } | undefined;

  constructor() {
    super({ decodeStrings: false, autoDestroy: false });
  }

  override _write(text: string, _encoding: string, done: (error?: Error) => void): void {
    this.#write = { text, done };
  }

  /** Completes the current write and those that wait behind it. */
  async settle(error?: Error): Promise<void> {
    while (this.#write !== undefined) {
      const { text, done } = this.#write;
      this.#write = undefined;
      if (error === undefined) this.taken.push(text);
      done(error);
      await new Promise((resolve) => setImmediate(resolve));
    }
  }
}

function lossy() {
  const taker = new Taker();
  const losses: number[] = [];
  const output = new LossyOutput(taker, (lines) => {
    losses.push(lines);
    output.write(`${lines} lost\n`);
  });
  return { taker, losses, output };
}

test('the buffer for a slow reader is limited, and the log then has one gap with the number of lost lines', async () => {
  const { taker, losses, output } = lossy();
  const line = `${'x'.repeat(1023)}\n`;
  for (let count = 0; count < 3000; count += 1) output.write(line);
  assert.equal(taker.writableLength, 1025 * 1024);
  await taker.settle();
  assert.deepEqual([taker.taken.length, taker.taken.at(-1), losses], [1026, '1975 lost\n', [1975]]);
  output.write('more\n');
  await taker.settle();
  assert.deepEqual([taker.taken.at(-1), output.lostLines], ['more\n', 1975]);
});

test('audit lines have a limited buffer of their own, and never cause the loss of other lines', async () => {
  const { taker, losses, output } = lossy();
  const batch = `${'x'.repeat(1023)}\n`.repeat(512);
  for (let count = 0; count < 20; count += 1) output.writeAudit(batch, 512, false);
  output.writeAudit('large delete\n', 1, true);
  for (let count = 0; count < 20; count += 1) output.writeAudit(batch, 512, true);
  output.write('other\n');
  await taker.settle();
  assert.deepEqual(taker.taken.slice(9), ['large delete\n', batch, 'other\n']);
  assert.deepEqual([output.lostAuditLines, output.lostLines, losses], [30 * 512, 0, []]);
  output.writeAudit('one\ntwo\n', 2, false);
  await taker.settle(new Error('the disk is full'));
  assert.equal(output.lostAuditLines, 30 * 512 + 2);
});
