/** The options of scheduled backups: their rows of the table, the kinds of their values, and the rules between them. */
import { problemAmong } from './age-keys.js';
import {
  BUCKET_ADDRESS_ALLOWED,
  endpointKind,
  isBucketAddress,
  parseBucketAddress,
  REGION_DEFAULT,
  REGION_NOT_SET,
  regionKind,
} from './bucket-address.js';
import { fileOrNone } from './file-content.js';
import { readList } from './list-kinds.js';
import type { BrokenRule } from './membership-rules.js';
import { boolean, integer, type OptionKind, pathOrNone } from './option-kinds.js';
import { option } from './option-row.js';

/** Leaves room for the name of a backup in the 1024 bytes of a key. */
const PREFIX_BYTES_MAX = 800;
const RECIPIENTS_MAX = 32;
const KEEP_DEFAULT = 7;
const HOUR_MS = 3_600_000;

export const backupOptions = {
  /** Undefined: no scheduled backups. */
  backupDir: option({
    group: 'Storage',
    kind: pathOrNone(),
    default: undefined,
    description:
      'where this node writes verified backups of the whole cluster: a directory, which is created if missing, or s3://BUCKET/PREFIX',
  }),
  /** In milliseconds. */
  backupEvery: option({
    group: 'Storage',
    kind: integer(1000, 365 * 24 * HOUR_MS, 'ms'),
    default: 24 * HOUR_MS,
    description: 'time between backups into backupDir',
  }),
  /** Infinity: all. */
  backupKeep: option({
    group: 'Storage',
    kind: keptBackups(10_000),
    default: KEEP_DEFAULT,
    defaultWords: 'auto: 7, and one for each of the last seven days',
    description: 'how many of its backups this node keeps in backupDir',
  }),
  /** Empty: not encrypted. */
  backupRecipients: option({
    group: 'Storage',
    kind: recipients(RECIPIENTS_MAX),
    default: [],
    description: 'encrypts the backups in backupDir, so that the identity of any of these keys opens them',
  }),
  /** Undefined: Amazon's for the region. */
  backupEndpoint: option({
    group: 'Storage',
    kind: endpointKind(),
    default: undefined,
    description: 'address of the S3 API that has the bucket of backupDir',
  }),
  backupRegion: option({
    group: 'Storage',
    kind: regionKind(),
    default: REGION_DEFAULT,
    description: 'region of the bucket of backupDir',
  }),
  backupCredentialsFile: option({
    group: 'Storage',
    kind: fileOrNone(),
    default: undefined,
    description:
      'file with aws_access_key_id=… and aws_secret_access_key=… for the bucket of backupDir; read again for each request. Without it: the variables, profile or role that the aws command would use',
  }),
  backupInstanceRole: option({
    group: 'Storage',
    kind: boolean(),
    default: false,
    description: 'ask the metadata service of this EC2 instance for credentials, if the bucket has no others',
  }),
  backupCa: option({
    group: 'Storage',
    kind: fileOrNone(),
    default: undefined,
    description: "PEM file with the CA of backupEndpoint's certificate, if Node.js does not trust it",
  }),
};

/** A number, or "all", which is stored as infinity. "auto" is the same as no value. */
function keptBackups(max: number): OptionKind<number> {
  const kind = integer(1, max, 'count');
  const all = Number.POSITIVE_INFINITY;
  return {
    ...kind,
    allowed: `${kind.allowed}, "all" or "auto"`,
    placeholder: `${kind.placeholder}|all`,
    read: (given) => (given === 'all' ? { value: all } : kind.read(given === 'auto' ? KEEP_DEFAULT : given)),
    show: (value) => (value === all ? 'all' : kind.show(value)),
  };
}

/** Public keys of age. An empty text is refused: a forgotten variable must not turn encryption off. */
function recipients(countMax: number): OptionKind<readonly string[]> {
  const read = (given: unknown) => {
    const keys = readList(given);
    if (keys?.join() === 'none' || (Array.isArray(given) && given.length === 0)) return { value: [] };
    if (keys === undefined || keys.length === 0 || keys.length > countMax) return undefined;
    return keys.every((key) => problemAmong(key, keys) === undefined) ? { value: keys } : undefined;
  };
  const allowed = `up to ${countMax} public keys of age; or "none"`;
  return {
    name: 'list',
    allowed,
    placeholder: 'age1…,…',
    read,
    refusal(given) {
      const problem = readList(given)
        ?.map((key, _at, keys) => problemAmong(key, keys))
        .find(Boolean);
      return `a value (not shown) ${problem ?? `is invalid; allowed: ${allowed}`}`;
    },
    show: (value) => (value.length === 0 ? 'none' : value.join(',')),
  };
}

/** These travel with the resolved options, but are not in their type, whose names are all those of options. */
export interface GivenBackupOptions {
  /** `backupKeep` was given, so no daily backups are kept beside that number. */
  readonly isBackupKeepSet?: true;
  /** `backupRegion` was given. */
  readonly isBackupRegionSet?: true;
}

export interface BucketOptions extends GivenBackupOptions {
  readonly backupDir: string | undefined;
  readonly backupEndpoint: string | undefined;
  readonly backupRegion: string;
  readonly backupInstanceRole: boolean;
  readonly backupCredentialsFile: string | undefined;
  readonly backupCa: string | undefined;
}

export function hasBucketOptions(options: BucketOptions): boolean {
  const { backupEndpoint, isBackupRegionSet, backupCredentialsFile, backupCa, backupInstanceRole } = options;
  return (backupEndpoint ?? backupCredentialsFile ?? backupCa ?? isBackupRegionSet) !== undefined || backupInstanceRole;
}

/** Two options have an effect just by being given, even with the value of their default. */
export function givenBackupOptions(input: Readonly<Record<string, unknown>>): GivenBackupOptions {
  const { backupKeep = 'auto', backupRegion = REGION_NOT_SET } = input;
  return {
    ...(backupKeep !== 'auto' && { isBackupKeepSet: true as const }),
    ...(backupRegion !== REGION_NOT_SET && { isBackupRegionSet: true as const }),
  };
}

/** What to show for those two, if a copy of the default value into a configuration would change what the node does. */
export function showUnset(options: BucketOptions, name: string): string | undefined {
  if (name === 'backupKeep' && options.isBackupKeepSet !== true) return 'auto';
  return name === 'backupRegion' && !hasBucketOptions(options) ? REGION_NOT_SET : undefined;
}

export function brokenBackupRules(options: BucketOptions): readonly BrokenRule[] {
  const { backupDir } = options;
  if (backupDir === undefined || !isBucketAddress(backupDir)) return [];
  const key = parseBucketAddress(backupDir)?.key;
  if (key !== undefined && Buffer.byteLength(key) <= PREFIX_BYTES_MAX) return [];
  const allowed = key === undefined ? BUCKET_ADDRESS_ALLOWED : `a prefix of at most ${PREFIX_BYTES_MAX} bytes`;
  const message = `option backupDir: the address of the bucket is invalid; allowed: ${allowed}`;
  return [{ option: 'backupDir', allowed, message }];
}
