/**
 * The names of the scheduled backups that this data directory has written, in its file BACKUPS. A copy of the directory
 * gives its backups names of the same form, so only this list tells them apart.
 *
 * A backup that is not listed is never deleted. So a list that cannot be read or saved costs space, but no backup.
 */
import { DiskError } from '../env/disk.js';
import type { Log } from '../env/env.js';
import {
  ChecksummedFileError,
  decodeChecksummed,
  encodeChecksummed,
  requireFormat,
} from '../storage/checksummed-file.js';
import type { MemberData } from '../storage/directory/member-directory.js';
import type { SavedBackup } from './backup-place.js';

export const BACKUPS = 'BACKUPS';
const FORMAT = 1;
/** Listed files that are not there: a backup failed, somebody deleted it, or its disk is not mounted just now. */
export const MISSING_MAX = 1000;

export interface OwnBackupsDeps {
  readonly log: Log;
  readonly directory: Pick<MemberData, 'read' | 'write'>;
}

/** One call at a time, and {@link OwnBackups.among} first. */
export class OwnBackups {
  readonly #deps: OwnBackupsDeps;
  /** In the order of writing. */
  #names = new Set<string>();
  #isLoaded = false;

  constructor(deps: OwnBackupsDeps) {
    this.#deps = deps;
  }

  /** @param found all files with this node's id and incarnation in their name */
  async among(found: readonly SavedBackup[]): Promise<readonly SavedBackup[]> {
    if (!this.#isLoaded) await this.#load(found);
    this.#isLoaded = true;
    const present = new Set(found.flatMap(({ name }) => [name, plainName(name)]));
    const missing = [...this.#names].filter((name) => !present.has(name));
    for (const name of missing.slice(0, -MISSING_MAX)) this.#names.delete(name);
    return found.flatMap((file) => {
      if (this.#names.has(file.name)) return file;
      return this.#names.has(plainName(file.name)) ? { ...file, isArchived: true } : [];
    });
  }

  /** Call it before the file is written, so that a crash leaves no file that nobody deletes. */
  add(name: string): Promise<void> {
    this.#names.add(name);
    return this.#save();
  }

  /** The file was deleted. That is saved with the next name. */
  forget(name: string): void {
    this.#names.delete(name);
  }

  /** Without a list, an earlier version has written the files, or there are none. */
  async #load(found: readonly SavedBackup[]): Promise<void> {
    try {
      const bytes = await this.#deps.directory.read(BACKUPS);
      const adopted = found.map(({ name, isArchived }) => (isArchived ? plainName(name) : name));
      this.#names = new Set(bytes === undefined ? adopted : decodeNames(bytes));
      if (bytes === undefined) await this.#save();
    } catch (error) {
      if (!(error instanceof ChecksummedFileError || error instanceof DiskError)) throw error;
      const message = "cannot read the list of this node's backups, so it keeps the earlier ones; delete them yourself";
      this.#deps.log.warn(message, { cause: error.message });
    }
  }

  async #save(): Promise<void> {
    try {
      await this.#deps.directory.write(BACKUPS, encodeChecksummed({ format: FORMAT, names: [...this.#names] }));
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      const message = "cannot save the list of this node's backups, but backups go on; check the disk of dataDir";
      this.#deps.log.warn(message, { cause: error.message });
    }
  }
}

/** The name before the operator encrypted the file. */
function plainName(name: string): string {
  return name.replace(/\.age$/, '');
}

function decodeNames(bytes: Uint8Array): readonly string[] {
  const { format, names } = decodeChecksummed(BACKUPS, bytes);
  requireFormat(BACKUPS, format, FORMAT);
  if (Array.isArray(names) && names.every((name) => typeof name === 'string')) return names;
  throw new ChecksummedFileError(BACKUPS, 'has an invalid field');
}
