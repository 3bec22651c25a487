import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeText } from './decode-text.js';

const TEXT = 'zone: Zürich\npeers: none\n';

test('a text file is read however an editor saved it', () => {
  const bigEndian = Buffer.from(`\ufeff${TEXT}`, 'utf16le').swap16();
  const forms = {
    plain: Buffer.from(TEXT),
    'byte order mark': Buffer.from(`\ufeff${TEXT}`),
    'Windows line ends': Buffer.from(TEXT.replaceAll('\n', '\r\n')),
    'old Mac line ends': Buffer.from(TEXT.replaceAll('\n', '\r')),
    'UTF-16 little endian': Buffer.from(`\ufeff${TEXT}`, 'utf16le'),
    'UTF-16 big endian': bigEndian,
    'UTF-16 little endian without a mark': Buffer.from(TEXT, 'utf16le'),
    'UTF-16 big endian without a mark': bigEndian.subarray(2),
  };
  for (const [name, bytes] of Object.entries(forms)) assert.equal(decodeText(bytes), TEXT, name);
});

test('other bytes are not text', () => {
  assert.equal(decodeText(Buffer.from(TEXT, 'latin1')), undefined);
  assert.equal(decodeText(Uint8Array.of(0x30, 0x82, 0x01, 0xff)), undefined);
});
