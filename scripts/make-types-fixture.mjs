/**
 * Writes a file of test/fixtures/types: the declarations of all entry points of a release. Run it once for each.
 *
 * node scripts/make-types-fixture.mjs COMMIT
 */
import { realpathSync } from 'node:fs';
import { join } from 'node:path';
import { prepareOldVersion } from '../test/cluster/lib/old-version.mjs';
import { writeFixture } from './lib/fixtures.mjs';
import { ensureInstalled } from './lib/prepare.mjs';

const [commit] = process.argv.slice(2);
if (commit === undefined) throw new Error('usage: node scripts/make-types-fixture.mjs COMMIT');
const { folder, problem } = await prepareOldVersion(commit);
if (problem !== undefined) throw new Error(problem);
await ensureInstalled(join(import.meta.dirname, 'reference'));
const { readPublicTypes } = await import('./reference/public-types.mjs');
writeFixture(join('types', commit), readPublicTypes(realpathSync(folder)));
