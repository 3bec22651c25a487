import assert from 'node:assert/strict';
import { test } from 'node:test';
import { historyLimits, newClusterSettings, readSettings, showSettings, suggestSettings } from './settings.js';

test('settings are read in the forms that people write, and shown in a form that can be used again', () => {
  const cases = [
    ['10s', 10_000, '10s'],
    ['1h', 3_600_000, '1h'],
    ['90m', 5_400_000, '90m'],
    ['24h', 86_400_000, '24h'],
    ['7d', 604_800_000, '7d'],
    ['1500ms', 1_500, '1500ms'],
    ['everything', 0, 'everything'],
    ['Keep everything', 0, 'everything'],
    ['forever', 0, 'everything'],
  ] as const;
  for (const [text, historyMs, shown] of cases) {
    assert.deepEqual(readSettings({ history: text }), { historyMs });
    const { history } = showSettings({ historyMs });
    assert.equal(history, shown);
    assert.deepEqual(readSettings({ history }), { historyMs });
  }
  assert.deepEqual(readSettings({ historyBytes: '1GiB' }), { historyBytes: 2 ** 30 });
  assert.deepEqual(readSettings({}), {});
  for (const history of ['', '0', '10', '999ms', '-1h', 'soon', '11000d', 'x'.repeat(10_000)]) {
    assert.throws(() => readSettings({ history }), { code: 'INVALID_ARGUMENT', message: /allowed: a time from 1s/ });
  }
  assert.throws(() => readSettings({ historyBytes: '1KiB' }), { code: 'INVALID_ARGUMENT' });
});

test('a cluster without settings keeps everything until somebody decides, and suggests a setting', () => {
  const cases = [
    [undefined, undefined, 0],
    [{}, undefined, 1],
    [{ historyMs: 0 }, undefined, 0],
    [{ historyMs: 5_000 }, { keepMs: 5_000, keepBytes: 2 ** 26 }, 0],
    [newClusterSettings, { keepMs: 3_600_000, keepBytes: 2 ** 26 }, 0],
  ] as const;
  for (const [row, limits, suggestions] of cases) {
    assert.deepEqual(historyLimits(row), limits);
    assert.equal(suggestSettings(row).length, suggestions);
  }
});
