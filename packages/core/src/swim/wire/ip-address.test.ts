import assert from 'node:assert/strict';
import { isIP } from 'node:net';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { ipBytes, ipText, shortestIp } from './ip-address.js';

const hex = (bytes: Uint8Array | undefined) => (bytes === undefined ? undefined : Buffer.from(bytes).toString('hex'));

test('addresses are parsed in every form and written in the shortest', () => {
  const rows: [text: string, bytes: string | undefined, shortest?: string][] = [
    ['127.0.0.1', '7f000001'],
    ['0.0.0.0', '00000000'],
    ['::', '00000000000000000000000000000000'],
    ['::1', '00000000000000000000000000000001'],
    ['2001:DB8:0:0:1:0:0:1', '20010db8000000000001000000000001', '2001:db8::1:0:0:1'],
    ['1:2:3:4:5:6:7:8', '00010002000300040005000600070008'],
    ['1:0:3:4:5:6:7:8', '00010000000300040005000600070008'],
    ['1::', '00010000000000000000000000000000'],
    ['::ffff:10.0.0.1', '0a000001', '10.0.0.1'],
    ['64:ff9b::1.2.3.4', '0064ff9b000000000000000001020304', '64:ff9b::102:304'],
  ];
  for (const [text, bytes, shortest = text] of rows) {
    assert.equal(hex(ipBytes(text)), bytes, text);
    assert.equal(shortestIp(text), shortest);
  }
  const mapped = Uint8Array.from(Buffer.from('ee00000000000000000000ffff0a000001ee', 'hex'));
  assert.equal(ipText(mapped, 1, 17), '10.0.0.1');
});

test('invalid addresses are refused', () => {
  const texts = ['', 'localhost', '1.2.3', '1.2.3.4.5', '1.2.3.256', '01.2.3.4', '1..2.3', '1.2.3.4.', 'a::b::c'];
  for (const text of [...texts, '1:2:3:4:5:6:7', ':::', '1:2:3:4:5:6:7::8', 'fe80::1%eth0', '12345::', '1.2.3.4::']) {
    assert.equal(shortestIp(text), undefined, text);
  }
});

test('text is a valid address exactly if Node says so', async () => {
  const text = fc.oneof(
    fc.ipV4(),
    fc.ipV6(),
    fc.string({ unit: fc.constantFrom('0', '1', 'f', ':', '.'), maxLength: 20 }),
  );
  await fc.assert(fc.property(text, (value) => assert.equal(ipBytes(value) !== undefined, isIP(value) !== 0, value)));
});
