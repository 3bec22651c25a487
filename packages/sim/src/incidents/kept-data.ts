/** What the operator does with data that a repair has set aside: as `health` advises, it saves it, and deletes it. */
import { saveRecoverable } from '@kvorum/server/internal/recovery/recover.js';
import { isKeptFolder } from '@kvorum/server/internal/storage/directory/kept-data.js';
import type { Machine } from '../machine/machine.js';
import type { Incident } from './incident.js';

const SAVED = '/saved.backup';

/** Lets the cluster settle. Resolves with the files that `kvorum recover --save` has written meanwhile. */
export async function settleAndSave(incident: Incident): Promise<readonly Buffer[]> {
  const { members, deps } = incident;
  const files: Buffer[] = [];
  // Two leaders of one term leave logs that look alike, so only a comparison of the states shows the difference.
  await incident.sleep(2 * deps.knobs.compareMs);
  await deps.settle(async () => {
    const { nodes = [] } = (await deps.signals.health()) ?? {};
    const named = nodes.filter(({ problems }) => problems.some(({ code }) => code === 'DATA_KEPT'));
    const unnamed = members.find((machine) => keptFolders(machine).length > 0);
    for (const machine of members.filter(({ nodeId }) => named.some((node) => node.nodeId === nodeId)))
      for (const folder of keptFolders(machine)) files.push(await saveAndDelete(incident, machine, folder));
    return unnamed && `health does not name the data that ${unnamed.name} has set aside`;
  });
  return files;
}

/** It reads a copy of the disk, so that the node can go on. */
async function saveAndDelete(incident: Incident, machine: Machine, folder: string): Promise<Buffer> {
  const { counts, random } = incident.deps;
  incident.log(`the operator saves and deletes ${folder} of`, [machine]);
  counts.add('folders set aside');
  const reader = incident.addMachine();
  reader.putBack({ ...machine.snapshot(random), disk: machine.disk });
  const saved = filesIn(machine, folder);
  const file = await reader.runTool(async (deps) => {
    await saveRecoverable({ dataDirs: [folder], file: SAVED }, deps);
    return (await deps.env.disk.exists(SAVED)) ? deps.env.disk.readFile(SAVED) : [];
  });
  // A repair may have added a replica meanwhile.
  if (filesIn(machine, folder) === saved) {
    const disk = machine.disk.afterProcess();
    await disk.remove(folder);
    await disk.syncDir('/data');
  }
  return Buffer.from(file);
}

function filesIn({ disk }: Machine, folder: string): number {
  return disk.files().filter(({ path }) => path.startsWith(`${folder}/`)).length;
}

/** Only those with a replica: a repair may still be filling another one. */
function keptFolders({ disk }: Machine): readonly string[] {
  const folders = disk.files().flatMap(({ path }) => /^(\/data\/[^/]+)\/shards\//.exec(path)?.[1] ?? []);
  return [...new Set(folders)].filter(isKeptFolder);
}
