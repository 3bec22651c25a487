import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { LAST_RELEASE } from '../test/cluster/lib/old-version.mjs';
import { root } from './lib/root.mjs';

test('the last release has its data fixtures', () => {
  for (const folder of ['versions', 'applications']) {
    const path = `test/fixtures/${folder}/${LAST_RELEASE}.json.gz`;
    assert.ok(existsSync(join(root, path)), `${path} is missing: see test/fixtures/README.md`);
  }
});
