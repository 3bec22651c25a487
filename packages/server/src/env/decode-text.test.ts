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
  };
  for (const [name, bytes] of Object.entries(forms)) assert.equal(decodeText(bytes, Error), TEXT, name);
});

test('other bytes are refused, with the cause', () => {
  for (const [bytes, message] of [
    [Buffer.from(`a: 1\r\n${TEXT}`, 'latin1'), 'line 2 is not UTF-8; save it as UTF-8'],
    [Uint8Array.of(0x30, 0x82, 0x01, 0xff), 'line 1 is not UTF-8; save it as UTF-8'],
    [Uint8Array.of(0xff, 0xfe, 0x61), 'line 1 is not UTF-16LE; save it as UTF-8'],
    [Buffer.from('secret', 'utf16le'), 'this looks like UTF-16; save it as UTF-8'],
    [Buffer.from(TEXT, 'utf16le'), 'this looks like UTF-16; save it as UTF-8'],
    [Buffer.from(TEXT, 'utf16le').swap16(), 'this looks like UTF-16; save it as UTF-8'],
  ] as const)
    assert.throws(() => decodeText(bytes, Error), { message });
});
