/** The demo's directory: the state that is kept between runs, and what `--fresh` deletes. */
import { readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { CommandError } from '../command-error.js';
import { parseJson } from '../parse-json.js';

/** The ports of node 1 and of the dashboard. Missing in files of older versions. */
const ports = {
  port: z.number().int().optional(),
  peerPort: z.number().int().optional(),
  gossipPort: z.number().int().optional(),
  dashboardPort: z.number().int().min(0).max(65_535).optional(),
};
const saved = z.discriminatedUnion('format', [
  /** Older versions had a fixed set of nodes. */
  z.object({ format: z.literal(1), nodes: z.number().int(), ...ports }),
  /**
   * `isFounded`: the cluster exists, so no node may create another. `nodeIds`: the node at each place, 0 if it was
   * removed; missing in files of older versions.
   */
  z.object({
    format: z.literal(2),
    nodes: z.number().int(),
    isFounded: z.boolean(),
    nodeIds: z.array(z.number().int()).optional(),
    ...ports,
  }),
]);
export type SavedDemo = z.infer<typeof saved>;

/** The state of the last run. Undefined if there is none, or if it can't be read and will be deleted anyway. */
export async function readSavedDemo(dir: string, isFresh: boolean): Promise<SavedDemo | undefined> {
  let text: string;
  try {
    text = await readFile(join(dir, 'demo.json'), 'utf8');
  } catch {
    return undefined;
  }
  const parsed = saved.safeParse(parseJson(text));
  if (parsed.success) return parsed.data;
  if (isFresh) return undefined;
  throw new CommandError('cannotStart', `${join(dir, 'demo.json')} is damaged, or not a file of kvorum demo`, {
    code: 'DEMO_DIR_UNKNOWN',
    hint: "Start over with --fresh, which deletes the demo's data, or choose another --dir.",
  });
}

/** Saves the state. */
export async function saveDemo(dir: string, demo: SavedDemo): Promise<void> {
  const path = join(dir, 'demo.json');
  // Keeps the old file if the disk is full, because the data is useless without it.
  await writeFile(`${path}.tmp`, `${JSON.stringify(demo)}\n`);
  await rename(`${path}.tmp`, path);
}

/** Deletes only the nodes' data and logs. */
export async function removeDemoData(dir: string): Promise<void> {
  const names = await readdir(dir);
  const ours = names.filter((name) => /^node-\d+(\.log)?$/.test(name) || name.startsWith('demo.json'));
  for (const name of ours) await rm(join(dir, name), { recursive: true, force: true });
}
