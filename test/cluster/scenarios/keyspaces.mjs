/** Plain keyspaces that move while they serve, and come back from a backup. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { kvorum, printedCommands } from '../lib/commands.mjs';
import { requireBalance } from '../lib/placement.mjs';
import { addressFlags } from '../../lib/places.mjs';
import { resize, startWithData } from '../lib/resize.mjs';
import { seconds } from '../lib/words.mjs';

const NAMES = Array.from({ length: 12 }, (_, at) => `tenant-${at + 1}`);

export const keyspaces = {
  name: 'keyspaces',
  about: `${NAMES.length} keyspaces on 3, 6, then 4 nodes, under load and with a kill; then all disks are lost`,
  needs: [],
  limitMs: 600_000,
  async run(lab, _versions, { megabytes }) {
    const load = await startWithData(lab, { size: 3, names: NAMES, megabytes });
    const resized = await resize(lab, load);
    const backup = join(lab.root, 'all.backup');
    await kvorum(['backup', backup], { endpoint: lab.anyAddress() });
    const startedMs = performance.now();
    await restoreOnEmptyDisks(lab, backup);
    const tookMs = performance.now() - startedMs;
    await load.requireData(await lab.client());
    await requireBalance(lab);
    await lab.requireEqualReplicas();
    return `${megabytes} MB; ${resized}; all restored in ${seconds(tookMs)}`;
  },
};

/** Types `restore`, and then what it prints. */
async function restoreOnEmptyDisks(lab, backup) {
  const places = lab.cluster.ids.map((id) => lab.place(id));
  for (const id of lab.cluster.ids) await lab.destroy(id);
  const [first, ...others] = places;
  const node = lab.addNode({ id: 11, place: first, flags: [] });
  const flags = ['--bootstrap', '--data-dir', lab.dataDir(node.id), ...addressFlags(first, { gossips: true })];
  const output = await kvorum(['restore', backup, ...flags]);
  const [[, ...args]] = printedCommands(output, 'serve');
  node.change({ args });
  assert.ok(await node.start(), 'the restored node starts');
  await Promise.all(others.map((place, at) => lab.join({ id: 12 + at, place, by: first })));
  for (const words of printedCommands(output, 'keyspace restore')) await kvorum(words);
}
