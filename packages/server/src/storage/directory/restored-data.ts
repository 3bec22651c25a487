/**
 * The file RESTORED, beside the stores that came from a backup. It stays for good, and says what the node needs from the
 * restore: the settings and keyspaces of its first registry, its first rights, and what its cluster id is made of.
 */
import { type KeyspaceSettings, keyspaceSettingsOf } from '../snapshots/backup-format.js';
import type { Disk } from '../../env/disk.js';
import { replaceFile } from '../../env/replace-file.js';
import { type StoredSettings, storedSettingsOf } from '../snapshots/backup-details.js';
import { isStoredRights, type StoredRights } from '../snapshots/backup-rights.js';
import type { DataDirectoryDeps } from './data-directory.js';
import type { Founder } from './founding-directory.js';
import {
  isCount,
  isHexId,
  isNodeIds,
  isObject,
  readChecksummed,
  requireFormat,
  encodeChecksummed,
  ChecksummedFileError,
} from '../checksummed-file.js';

const FORMAT = 1;

export interface RestoredData {
  /** Equal on all nodes that restore the same file in the same way (restored-cluster-id.ts). */
  readonly origin: string;
  /** Random: the origin of a single node, because each such restore is a separate cluster. */
  readonly ownOrigin: string;
  /** Set if the restore was given several peers. Then the node cannot start alone or with others by mistake. */
  readonly founder: Founder | undefined;
  readonly settings: StoredSettings;
  /** Those of the backup beside `default`. They are `restoring` in the first registry. */
  readonly keyspaces: readonly KeyspaceSettings[];
  readonly rights?: StoredRights | undefined;
}

/** Durable when it resolves. */
export function writeRestored(deps: DataDirectoryDeps, path: string, restored: RestoredData): Promise<void> {
  return replaceFile(deps, fileIn(path), encodeChecksummed({ format: FORMAT, ...restored }), 'identity');
}

/** Undefined if the data in `path` was not restored. Fails with ChecksummedFileError or DiskError. */
export async function readRestored(disk: Disk, path: string): Promise<RestoredData | undefined> {
  const file = fileIn(path);
  const content = await readChecksummed(disk, file);
  if (content === undefined) return undefined;
  const { format, origin, ownOrigin, founder, rights } = content;
  requireFormat(file, format, FORMAT);
  const settings = storedSettingsOf(content['settings']);
  const keyspaces = keyspaceSettingsOf(content['keyspaces'] ?? []);
  const isWhole = isHexId(origin) && isHexId(ownOrigin) && keyspaces !== undefined;
  if (!isWhole || settings === undefined || !(founder === undefined || isFounder(founder))) {
    throw new ChecksummedFileError(file, 'has an invalid field');
  }
  if (rights === undefined) return { origin, ownOrigin, founder, settings, keyspaces };
  if (!isStoredRights(rights)) throw new ChecksummedFileError(file, 'has an invalid field');
  return { origin, ownOrigin, founder, settings, keyspaces, rights };
}

function fileIn(path: string): string {
  return `${path}/shards/RESTORED`;
}

function isFounder(value: unknown): value is Founder {
  return isObject(value) && isCount(value['nodeId'], 1) && isHexId(value['clusterId']) && isNodeIds(value['voters']);
}
