/** Names the data that repairs have set aside on this node, and the way to its keys. */
import { type Warning, warn } from '../env/warnings.js';
import { shellWord } from '../options/shell-word.js';
import type { KeptData } from '../storage/directory/kept-data.js';

/** Further folders show when these are deleted. */
const WARNINGS_MAX = 3;

/** @param lacksRoom whether the disk has no room for a replica */
export function keptDataWarnings(kept: readonly KeptData[], dataDir: string, lacksRoom: boolean): readonly Warning[] {
  const shown = kept.slice(0, WARNINGS_MAX);
  const paths = shown.flatMap(({ folder }) => (folder === undefined ? [] : `${dataDir}/${folder}`));
  const room = `the disk has no room for replicas, so repairs on this node wait; move ${paths.join(', ')} to another disk, under the same name`;
  return [
    ...shown.flatMap((one) => warn('DATA_KEPT', describe(one, dataDir))),
    ...warn('KEPT_DATA_TAKES_ROOM', lacksRoom && paths.length > 0 ? room : undefined),
  ];
}

function describe({ folder, keyspaces }: KeptData, dataDir: string): string {
  const what = keyspaces.length === 0 ? 'its old data' : `replicas of ${keyspaces.join(', ')}`;
  const problem = `this node has set aside ${what}, which may have writes that the other nodes lack`;
  if (folder === undefined)
    return `${problem}. Do not delete it. When the cluster has replaced the node's old id, this warning says how to read it`;
  const path = shellWord(`${dataDir}/${folder}`);
  return `${problem}. To get the keys, run this on its machine, while it runs: kvorum recover --save FILE --data-dir ${path}. Then delete that folder`;
}
