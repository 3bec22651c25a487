/** Further cases of `audited-ports.long.test.ts`. */
import { SECRET, testEachRow } from './testing/audited-calls.js';

for (const audit of ['off', 'admin', 'writes'] as const) testEachRow(audit, 'ann');
for (const user of [undefined, SECRET]) testEachRow('all', user);
