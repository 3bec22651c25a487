/** Names the data that repairs have set aside on this node, and the way to its keys. */
import { listed } from '../cluster/health/words.js';
import { type Warning, warn } from '../env/warnings.js';
import { shellWord } from '../options/shell-word.js';
import type { KeptData } from '../storage/directory/kept-data.js';

/** Folders with a warning of their own. The others share one. */
const WARNINGS_MAX = 3;
const NAMES_MAX = 20;

/** @param lacksRoom whether the disk has no room for a replica */
export function keptDataWarnings(kept: readonly KeptData[], dataDir: string, lacksRoom: boolean): readonly Warning[] {
  const further = kept.slice(WARNINGS_MAX);
  const more = `this node has also set aside ${namesOf(further)} in ${dataDir}. Get the keys of each in the same way`;
  return [
    ...kept.slice(0, WARNINGS_MAX).flatMap((one) => warn('DATA_KEPT', describe(one, dataDir))),
    ...warn('DATA_KEPT', further.length > 0 ? more : undefined),
    ...warn('KEPT_DATA_TAKES_ROOM', lacksRoom && kept.length > 0 ? describeLack(kept, dataDir) : undefined),
  ];
}

function describeLack(kept: readonly KeptData[], dataDir: string): string {
  const problem = 'the disk has no room for replicas, so repairs on this node wait';
  const folders = kept.filter(({ folder }) => folder !== undefined);
  if (folders.length === 0) return `${problem}. Its old data takes room, but is still needed: enlarge the disk`;
  return `${problem}. In ${dataDir}, save ${namesOf(folders)} with kvorum recover --save to another disk, then delete what you have saved`;
}

function namesOf(kept: readonly KeptData[]): string {
  const names = kept.slice(0, NAMES_MAX).map(({ folder = 'its old data' }) => folder);
  return listed([...names, ...(kept.length > NAMES_MAX ? [`${kept.length - NAMES_MAX} more`] : [])], 'and');
}

function describe({ folder, keyspaces }: KeptData, dataDir: string): string {
  const what = keyspaces.length === 0 ? 'its old data' : `replicas of ${keyspaces.join(', ')}`;
  const problem = `this node has set aside ${what}, which may have writes that the other nodes lack`;
  if (folder === undefined)
    return `${problem}. Do not delete it. When the cluster has replaced the node's old id, this warning says how to read it`;
  const path = shellWord(`${dataDir}/${folder}`);
  return `${problem}. To get the keys, run this on its machine, while it runs: kvorum recover --save FILE --data-dir ${path}. Then delete that folder`;
}
