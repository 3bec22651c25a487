import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { decodeUtf8, encodeUtf8 } from './utf8.js';

test('text comes back as it was, also with a byte order mark', async () => {
  await fc.assert(
    fc.property(fc.string({ unit: 'binary' }), (text) => {
      for (const each of [text, `\ufeff${text}`]) assert.equal(decodeUtf8(encodeUtf8(each)), each);
    }),
  );
  assert.deepEqual(encodeUtf8('\ud800'), Uint8Array.of(0xef, 0xbf, 0xbd));
});

test('invalid UTF-8 decodes without an error, each bad byte to a replacement character', () => {
  assert.equal(
    decodeUtf8(Uint8Array.of(0x61, 0xff, 0xc0, 0x80, 0xed, 0xa0, 0x80, 0x62)),
    'a\ufffd\ufffd\ufffd\ufffd\ufffd\ufffdb',
  );
});
