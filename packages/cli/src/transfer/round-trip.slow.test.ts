/** Further cases of `round-trip.long.test.ts`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { exportFormats } from './export-formats.js';
import { emptyNode, testRoundTrip } from '../testing/round-trip.js';

for (const format of Object.keys(exportFormats)) if (format !== 'jsonl') testRoundTrip(format);

for (const format of Object.keys(exportFormats)) {
  test(`${format}: a cut anywhere after the first line is refused or noted`, async (t) => {
    const { node, kvorum } = await emptyNode(t);
    assert.equal(
      (await kvorum(`import - --format ${format}`, (await kvorum(`export --format ${format}`)).out)).err,
      '',
    );
    await node.setMany({ a: '1', b: '"', c: '=' });
    const { out } = await kvorum(`export --format ${format}`);
    for (let end = out.indexOf('\n'); end < out.length - 1; end += 1) {
      const { code, err } = await kvorum('import -', out.slice(0, end));
      assert.ok(code === 2 || err.includes('the export is incomplete'), out.slice(0, end));
    }
    assert.equal((await kvorum('import -', out.replaceAll('\n', '\r\n'))).err, '');
  });
}
