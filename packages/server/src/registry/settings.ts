/**
 * Cluster-wide settings: fields of the cluster's registry row, in human-readable form. New clusters get
 * {@link newClusterSettings}; a cluster without settings keeps all history, as earlier versions did. Pure.
 */
import { adviceForTime, type TemporalDuration, timeAsText } from '@kvorum/client/internal/base/quantity.js';
import type { Quota } from '@kvorum/core/kv/meta.js';
import { KvorumError } from '@kvorum/protocol';
import { integer, type OptionKind } from '../options/option-kinds.js';
import type { ClusterRow } from './registry.js';

/** The fields of the cluster's row with settings. */
export type SettingFields = Pick<ClusterRow, 'historyMs' | 'historyBytes' | 'defaultMaxBytes'>;

/** How much history is kept. */
export interface HistoryLimits {
  readonly keepMs: number;
  /**
   * History is allowed this many bytes, or `HISTORY_PER_LIVE_BYTE` per live byte if that is more. Above that, the
   * oldest history is removed early.
   */
  readonly keepBytes: number;
}

/** Each setting as text, in the form in which it can be changed. */
export interface ClusterSettings {
  /** How long history is kept: `1h`, or `everything`. */
  readonly history: string;
  /** Size that history may always have, whatever its age: `64MiB`. */
  readonly historyBytes: string;
}

/** The settings to change. */
export interface SettingsChange {
  /** How long history is kept, or `everything`. */
  readonly history?: string | TemporalDuration;
  /** Size that history may always have, whatever its age: `64MiB`. */
  readonly historyBytes?: string;
}

const HOUR_MS = 3_600_000;
const MIB = 2 ** 20;

/** Settings of a new cluster. */
export const newClusterSettings = { historyMs: HOUR_MS, historyBytes: 64 * MIB } as const;

/** Means no limit. */
const EVERYTHING = 'everything';
const wordsForEverything = /^((keep )?(everything|all)|forever|unlimited)$/i;

const historyKind = integer(1_000, 10 * 365 * 24 * HOUR_MS, 'ms');
const historyBytesKind = integer(MIB, 2 ** 50, 'bytes');

/** Undefined if everything is kept. */
export function historyLimits(cluster: SettingFields | undefined): HistoryLimits | undefined {
  const { historyMs = 0, historyBytes = newClusterSettings.historyBytes } = cluster ?? {};
  return historyMs === 0 ? undefined : { keepMs: historyMs, keepBytes: historyBytes };
}

/** The quota of the keyspace `default`, which never evicts. */
export function defaultQuota(cluster: SettingFields | undefined): Quota | undefined {
  const maxBytes = cluster?.defaultMaxBytes;
  return maxBytes === undefined ? undefined : { maxBytes, whenFull: 'refuse' };
}

export function showSettings({ historyMs = 0, historyBytes }: SettingFields): ClusterSettings {
  return {
    history: historyMs === 0 ? EVERYTHING : historyKind.show(historyMs),
    historyBytes: historyBytesKind.show(historyBytes ?? newClusterSettings.historyBytes),
  };
}

/** Suggestions for better settings. */
export function suggestSettings(cluster: SettingFields | undefined): readonly string[] {
  return cluster === undefined || cluster.historyMs !== undefined ? [] : [DECIDE_HISTORY];
}

const DECIDE_HISTORY =
  'old versions of keys are kept forever, so the data grows with every write. To keep them for an hour: kvorum settings history 1h. To keep them all and hide this suggestion: kvorum settings history everything';

/**
 * Converts the given settings for the row. Fails with INVALID_ARGUMENT, which names the setting and what is allowed.
 */
export function readSettings({ history, historyBytes }: SettingsChange): SettingFields {
  return {
    ...(history === undefined ? {} : { historyMs: readHistory(history) }),
    ...(historyBytes === undefined
      ? {}
      : { historyBytes: read('historyBytes', historyBytes, historyBytesKind, 'a size from 1MiB to 1024TiB') }),
  };
}

function readHistory(given: string | TemporalDuration): number {
  const text = String(timeAsText(given));
  if (wordsForEverything.test(text.trim())) return 0;
  return read(
    'history',
    text,
    historyKind,
    `a time from 1s to 3650d, such as 10m or 1h; or "${EVERYTHING}"${adviceForTime(given)}`,
  );
}

function read(field: keyof ClusterSettings, text: string, kind: OptionKind<number>, allowed: string): number {
  const found = kind.read(text);
  if (found !== undefined) return found.value;
  const message = `${field} is ${JSON.stringify(text.slice(0, 64))}; allowed: ${allowed}`;
  throw new KvorumError('INVALID_ARGUMENT', message, { field, allowed, mayHaveHappened: false });
}
