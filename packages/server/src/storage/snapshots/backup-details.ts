/**
 * What a backup has beside the state of its shard: a JSON object in the header of format 2 (snapshot-format.ts). Unknown
 * fields are skipped, so later versions may add some.
 */
import { QUOTA_BYTES_MAX } from '@kvorum/core/kv/meta.js';
import { STORED_RIGHTS_BYTES_MAX } from './backup-rights.js';
import { isCount, isObject } from '../checksummed-file.js';
import { SnapshotError } from './snapshot-format.js';

/** A cluster's settings, as in its registry. Without `historyMs`, all history is kept. */
export interface StoredSettings {
  readonly historyMs?: number | undefined;
  readonly historyBytes?: number | undefined;
  /** The quota of `default`. Versions without one skip it, so they can still verify the backup. */
  readonly defaultMaxBytes?: number | undefined;
}

export interface BackupDetails {
  /** The wall clock of the node that made the backup, at the key time of the state in it. */
  readonly wallClockMs: number;
  readonly settings: StoredSettings;
  /** Length of the users and rights that follow the header; missing if there are none. */
  readonly rightsBytes?: number | undefined;
}

/** What a backup takes from the system shard. */
export interface ClusterContent {
  readonly settings: StoredSettings;
  /** Encoded (backup-rights.ts). */
  readonly rights?: Uint8Array | undefined;
}

export function encodeBackupDetails({ wallClockMs, settings, rightsBytes }: BackupDetails): Uint8Array {
  const { historyMs, historyBytes, defaultMaxBytes } = settings;
  const details = { wallClockMs, settings: { historyMs, historyBytes, defaultMaxBytes }, rightsBytes };
  return new TextEncoder().encode(JSON.stringify(details));
}

/** @throws SnapshotError */
export function decodeBackupDetails(bytes: Uint8Array): BackupDetails {
  let content: unknown;
  try {
    content = JSON.parse(new TextDecoder().decode(bytes));
  } catch (error) {
    throw new SnapshotError('SNAPSHOT_DAMAGED', 'invalid header', error);
  }
  const { wallClockMs, settings: given, rightsBytes } = isObject(content) ? content : {};
  const settings = storedSettingsOf(given);
  if (!isCount(wallClockMs, 0) || settings === undefined) throw new SnapshotError('SNAPSHOT_DAMAGED', 'invalid header');
  if (rightsBytes === undefined) return { wallClockMs, settings };
  if (isCount(rightsBytes, 1) && rightsBytes <= STORED_RIGHTS_BYTES_MAX) return { wallClockMs, settings, rightsBytes };
  throw new SnapshotError('SNAPSHOT_DAMAGED', 'invalid header');
}

/** The settings in parsed JSON, without fields that are not set; undefined if they are invalid. */
export function storedSettingsOf(value: unknown): StoredSettings | undefined {
  if (!isObject(value)) return undefined;
  const settings: { historyMs?: number; historyBytes?: number } = {};
  for (const name of ['historyMs', 'historyBytes'] as const) {
    const setting = value[name];
    if (isCount(setting, 0)) settings[name] = setting;
    else if (setting !== undefined) return undefined;
  }
  const { defaultMaxBytes } = value;
  if (defaultMaxBytes === undefined) return settings;
  return isCount(defaultMaxBytes, 1) && defaultMaxBytes <= QUOTA_BYTES_MAX
    ? { ...settings, defaultMaxBytes }
    : undefined;
}
