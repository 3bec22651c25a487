import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { toBytes, toText, valueBytes } from './bytes.js';
import { KeyPrefix } from './key-prefix.js';
import { keyValueOf } from './key-value.js';

test('text is UTF-8, short or long, with or without characters beyond ASCII', async () => {
  const text = fc.oneof(fc.string({ maxLength: 100 }), fc.string({ unit: 'binary', maxLength: 100 }));
  await fc.assert(
    fc.property(text, (each) => {
      assert.deepEqual(Buffer.from(toBytes('value', each)), Buffer.from(each));
      assert.equal(toText(toBytes('value', each)), each);
    }),
  );
  assert.equal(toText(toBytes('value', '\ufeffx')), '\ufeffx');
  for (const each of ['', 'ü', '\ufeffx', 'x'.repeat(64), 'x'.repeat(65), '\ud83d\ude00']) {
    assert.deepEqual(Buffer.from(toBytes('value', each)), Buffer.from(each));
  }
});

test('values that share memory keep their bytes', () => {
  const texts = ['x', 'ü', '€', '😀'].flatMap((unit) =>
    [65, 700, 1_024, 2_048, 2_049].map((count) => unit.repeat(count)),
  );
  const values = [...texts, ...texts].map((text) => valueBytes(text));
  assert.deepEqual(values.map(toText), [...texts, ...texts]);
});

test('a value that was read does not keep the network buffer in memory', () => {
  const chunk = Buffer.alloc(65_536, 'v');
  const meta = {
    key: new Uint8Array(1),
    createRevision: 1,
    modRevision: 1,
    version: 1,
    revision: 1,

    ttlMs: 0,
  };
  const { value } = keyValueOf(meta.key, { ...meta, value: chunk.subarray(7, 17) });
  chunk.fill('x');
  assert.deepEqual([toText(value), value.buffer.byteLength], ['v'.repeat(10), 10]);
});

test('text with a lone surrogate is refused: it would be stored as U+FFFD', () => {
  for (const each of ['\ud800', 'x\udc00', '\ude00\ud83d', `${'x'.repeat(100)}\ud83d`]) {
    assert.throws(() => valueBytes(each), { code: 'INVALID_ARGUMENT', field: 'value' });
    assert.throws(() => KeyPrefix.none.key(each), { code: 'INVALID_ARGUMENT', field: 'key' });
  }
});

test('keys and values above the limits are refused with the same code as on the server', () => {
  const tooLarge = {
    code: 'KEY_TOO_LARGE',
    field: 'key',
    retryable: false,
    message: /65537 bytes; allowed: 1 to 65536 bytes/,
  };
  assert.throws(() => KeyPrefix.none.key('k'.repeat(65_537)), tooLarge);
  assert.throws(() => KeyPrefix.none.key(''), {
    code: 'INVALID_ARGUMENT',
    field: 'key',
    message: /allowed: 1 to 65536 bytes/,
  });
  const size = 10 * 1024 * 1024 + 1;
  assert.throws(() => valueBytes(new Uint8Array(size)), {
    code: 'REQUEST_TOO_LARGE',
    field: 'value',
    message: /1572864/,
  });
});
