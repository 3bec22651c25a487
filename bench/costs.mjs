/**
 * The work for a put, a get and an idle second, beside that of the newest release. A few percent more CPU are lost in
 * the noise of a machine, so this counts instead, in a way that does not depend on timing (`lib/lockstep.mjs`).
 * `npm run bench -- costs [--against FOLDER]`; needs Linux.
 *
 * Each count is the sum for three nodes and the client, with a little for the bench itself. Bytes are those of V8's
 * heap with its optimizer off, without the contents of buffers. System calls are those that Linux counts as reads and
 * writes: no syncs, polls or datagrams. Frames are those between nodes. Work that a node puts off beyond the end of
 * a load is left out, such as the flush of lone sets to the store.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { basename } from 'node:path';
import { root } from '../scripts/lib/root.mjs';
import { LAST_RELEASE, prepareOldVersion } from '../test/cluster/lib/old-version.mjs';
import { AGAINST, quotient, readCounts, table } from './lib/comparison.mjs';
import { figure } from './lib/report.mjs';
import { inScratch } from './lib/scratch.mjs';

const COUNTS = { bytes: 'heap bytes', promises: 'promises', systemCalls: 'system calls', frames: 'frames' };
/** Two runs of the same code differ by less. */
const RATIO_MAX = 1.02;
/** Which objects the optimizer saves changes from run to run. A collection in a task would add system calls. */
const V8_FLAGS = [
  '--predictable',
  '--no-opt',
  '--no-maglev',
  '--no-incremental-marking',
  '--expose-gc',
  '--min-semi-space-size=16',
  '--no-flush-bytecode',
  '--no-minor-gc-task',
];

const other = await findOther(readCounts({}, { against: AGAINST }).against);
if (other.problem === undefined) print(await count(root), await count(other.folder), basename(other.folder));
else console.log(`       skipped: ${other.problem}`);

async function findOther(folder) {
  if (!existsSync('/proc/self/io')) return { problem: 'this system has no /proc/self/io' };
  return folder === undefined ? prepareOldVersion(LAST_RELEASE) : { folder };
}

function count(checkout) {
  return inScratch(async (folder) => {
    const child = fork(new URL('./lib/costs-child.mjs', import.meta.url), [checkout, folder], { execArgv: V8_FLAGS });
    let counts;
    child.once('message', (message) => (counts = message));
    const [code, signal] = await once(child, 'close');
    if (code !== 0) throw new Error(`the nodes of ${checkout} ended with ${code ?? signal}`);
    return counts;
  });
}

function print(ours, theirs, name) {
  const fields = Object.keys(COUNTS);
  const loads = Object.keys(ours);
  const rows = loads.map((load) => [
    load,
    ...fields.map((field) => quotient(ours[load][field], theirs[load][field], 3)),
  ]);
  console.log(`\nkvorum / ${name}:\n\n${table(['work', ...Object.values(COUNTS)], rows)}\n`);
  for (const load of loads) {
    const ratio = (field) => (ours[load][field] === theirs[load][field] ? 1 : ours[load][field] / theirs[load][field]);
    const [worst] = fields.toSorted((a, b) => ratio(b) - ratio(a));
    figure(`${load}: the highest ratio, ${COUNTS[worst]}`, ratio(worst), '×', { most: RATIO_MAX });
  }
}
