/** Calls that move many keys. Each has default options, and what it has moved is compared afterwards. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { seconds } from '../lib/words.mjs';
import { KEYSPACE } from './site.mjs';

export const BULK_BYTES = 4_000_000;
const TRAFFIC_RATIO_MAX = 2;

/** `count` pairs of key and value in key order, with `BULK_BYTES` in all. */
export function bulkEntries(prefix, count) {
  return Array.from({ length: count }, (_, n) => {
    const key = `${prefix}${String(n).padStart(6, '0')}`;
    const length = BULK_BYTES / count - key.length;
    return [key, randomBytes(length).toString('base64url').slice(0, length)];
  });
}

/** Writes and reads `count` keys with the application's client, and as many with the command. */
export async function bulkCalls(site, count, carriedBytes) {
  const { kv, lab, phase } = site;
  const [own, imported] = ['set', 'import'].map((name) => bulkEntries(`${phase}/${name}/`, count));
  const [input, output] = ['in', 'out'].map((name) => join(lab.root, `${phase}-${name}.jsonl`));
  writeFileSync(input, imported.map(([key, value]) => `${JSON.stringify({ key, value })}\n`).join(''));
  const calls = {
    setMany: () => kv.setMany(own),
    async getMany() {
      const rows = await kv.getMany(own.map(([key]) => key));
      requireEntries(
        rows.map((row) => [row?.keyText(), row?.text()]),
        own,
      );
      assert.ok(
        rows.every(({ version }) => version === 1),
        'each key was written once',
      );
    },
    import: () => site.type(`import --keyspace ${KEYSPACE} --skip-existing`, input),
    async export() {
      await site.type(`export ${phase}/import/ --keyspace ${KEYSPACE} --output`, output);
      const rows = readFileSync(output, 'utf8')
        .split('\n')
        .slice(0, -1)
        .map((line) => JSON.parse(line));
      requireEntries(
        rows.map(({ key, value }) => [key, value]),
        imported,
      );
    },
  };
  const results = [];
  for (const [name, call] of Object.entries(calls)) results.push(await measure(site, name, carriedBytes, call));
  return results.join(', ');
}

/** Reports if `work` fails, or if `carriedBytes()` grows by twice `BULK_BYTES`. All other traffic counts, too. */
export async function measure(site, name, carriedBytes, work) {
  const [before, startedMs] = [await carriedBytes(), performance.now()];
  await site.attempt(name, work);
  const ratio = ((await carriedBytes()) - before) / BULK_BYTES;
  // Much less than the size shows that the data has taken another way than the one that is measured.
  if (ratio >= TRAFFIC_RATIO_MAX || ratio < 0.1) site.report(`${name} sent ${ratio.toFixed(1)} times its size`);
  return `${name} ${seconds(performance.now() - startedMs)} and ${ratio.toFixed(1)} ×`;
}

function requireEntries(found, wanted) {
  const right = wanted.filter(([key, value], at) => found[at]?.[0] === key && found[at][1] === value).length;
  assert.ok(right === wanted.length && found.length === right, `${right} of ${wanted.length} keys are right`);
}
