/** Storage of a node's ring of gossip keys: a file in its data directory that only its user can read. */
import type { Disk } from '../../env/disk.js';
import type { MemberData } from '../../storage/directory/member-directory.js';
import type { RingStore } from './gossip-keys.js';

const FILE = 'GOSSIP_KEYS';

/** A node that joins anew beside old data uses the ring of that data until it has its own. */
export function ringOf(
  { disk }: { readonly disk: Disk },
  data: Pick<MemberData, 'read' | 'write' | 'hasOldData'>,
  dataDir: string,
): RingStore {
  const old = `${dataDir}/${FILE}`;
  return {
    read: async () => {
      const own = await data.read(FILE);
      if (own !== undefined || !data.hasOldData) return own;
      return (await disk.exists(old)) ? disk.readFile(old) : undefined;
    },
    write: (content) => data.write(FILE, content),
  };
}
