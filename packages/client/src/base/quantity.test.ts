import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readMsWithUnit, readQuantity, showQuantity, type Unit } from './quantity.js';

const MIB = 1024 ** 2;

test('sizes and times are parsed in the formats of other tools', () => {
  const cases: [string, Unit, number | undefined][] = [
    ['64MiB', 'bytes', 64 * MIB],
    ['64 mib', 'bytes', 64 * MIB],
    ['64Mi', 'bytes', 64 * MIB],
    ['64MB', 'bytes', 64_000_000],
    ['1.5GiB', 'bytes', 1536 * MIB],
    ['4096', 'bytes', 4096],
    ['4096B', 'bytes', 4096],
    ['1e3', 'bytes', 1000],
    ['64M', 'bytes', undefined],
    ['64m', 'bytes', undefined],
    ['MiB', 'bytes', undefined],
    ['1,000', 'bytes', undefined],
    ['1KiB1B', 'bytes', undefined],
    ['250', 'ms', 250],
    ['250ms', 'ms', 250],
    ['1.1s', 'ms', 1100],
    ['30m', 'ms', 1_800_000],
    ['1h', 'ms', 3_600_000],
    ['1h30m', 'ms', 5_400_000],
    ['2d', 'ms', 172_800_000],
    ['1h30', 'ms', undefined],
    ['-5s', 'ms', -5000],
    ['12', 'count', 12],
    ['12s', 'count', undefined],
    ['', 'count', undefined],
  ];
  for (const [text, unit, expected] of cases) assert.equal(readQuantity(text, unit), expected, `${text} as ${unit}`);
});

test('sizes and times are formatted briefly, and can be parsed again', () => {
  const texts: Readonly<Partial<Record<Unit, readonly string[]>>> = {
    bytes: ['0', '1', '999', '1KB', '1KiB', '4KiB', '5001', '1MB', '64MiB', '1GB', '1.5GiB', '1TB', '1024TiB'],
    ms: ['0ms', '100ms', '1s', '1500ms', '90s', '10m', '90m', '1h', '24h', '7d'],
    count: ['0', '1000'],
  };
  const others: Readonly<Record<string, string>> = { '1.5GiB': '1536MiB' };
  for (const unit of ['bytes', 'ms', 'count'] as const) {
    for (const text of texts[unit] ?? []) {
      const value = readQuantity(text, unit) ?? assert.fail(text);
      assert.equal(showQuantity(value, unit), others[text] ?? text);
      assert.equal(readQuantity(showQuantity(value, unit), unit), value);
    }
  }
});

test('times are read as Go, Python, Java and bc print them, and one above 0 stays above 0', () => {
  const cases: [number | undefined, string][] = [
    [600_000, '599.999871s 9m59.999876543s PT9M59.999871S 9.999999999999998m 6.0E2s 6e+02s 600000000000ns +9m60s'],
    [300, '0.30000000000000004s .30000000000000000000s PT0.3S 300.4ms'],
    [93_600_000, '26h0m0s PT26H P1DT2H -PT-26H'],
    [691_200_000, '8d 1w1d P1W1D'],
    [31_536_000_000, '31536000000000000ns P365D'],
    [1, '1ns 1.5\u00b5s 1.5\u03bcs 12us 0.0003s 1e-06s 5.551115123125783e-17s 1.0E-4s PT0.000000001S 0h0m0.0000001s'],
    [0, '0 0.0 -250 0s -0.0s -1ns -1m3.5s -2562047h47m16.854775808s -1e-06s PT0S PT-1M-3.5S -PT1M'],
    [undefined, '30 0.3 1e3 P PT P1DT P1M P1Y PT1D PT1S1M 1m-3s --1s 1.s 1..5s 1e-s nans infs 1dt2h 0:10:00'],
  ];
  for (const [ms, texts] of cases) for (const text of texts.split(' ')) assert.equal(readMsWithUnit(text), ms, text);
});
