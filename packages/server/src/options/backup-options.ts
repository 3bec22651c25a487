/** The options of scheduled backups: kinds of their values, and the rules between them. */
import { recipientProblem } from './age-keys.js';
import { BUCKET_ADDRESS_ALLOWED, isBucketAddress, parseBucketAddress, REGION_DEFAULT } from './bucket-address.js';
import { readList } from './list-kinds.js';
import type { BrokenRule } from './membership-rules.js';
import { integer, type OptionKind } from './option-kinds.js';

/** Leaves room for the name of a backup in the 1024 bytes of a key. */
const PREFIX_BYTES_MAX = 800;

/** A number, or "all", which is stored as infinity. */
export function countOrAll(max: number): OptionKind<number> {
  const kind = integer(1, max, 'count');
  const all = Number.POSITIVE_INFINITY;
  return {
    ...kind,
    allowed: `${kind.allowed}, or "all"`,
    placeholder: `${kind.placeholder}|all`,
    read: (given) => (given === 'all' ? { value: all } : kind.read(given)),
    show: (value) => (value === all ? 'all' : kind.show(value)),
  };
}

/** Public keys of age. An empty text is refused: a forgotten variable must not turn encryption off. */
export function recipients(countMax: number): OptionKind<readonly string[]> {
  const read = (given: unknown) => {
    const keys = readList(given);
    if (keys?.join() === 'none' || (Array.isArray(given) && given.length === 0)) return { value: [] };
    if (keys === undefined || keys.length === 0 || keys.length > countMax) return undefined;
    return keys.every((key) => recipientProblem(key) === undefined) ? { value: keys } : undefined;
  };
  const allowed = `up to ${countMax} public keys of age; or "none"`;
  return {
    name: 'list',
    allowed,
    placeholder: 'age1…,…',
    read,
    refusal(given) {
      const problem = readList(given)?.map(recipientProblem).find(Boolean);
      return `a value (not shown) ${problem ?? `is invalid; allowed: ${allowed}`}`;
    },
    show: (value) => (value.length === 0 ? 'none' : value.join(',')),
  };
}

export interface BucketOptions {
  readonly backupDir: string | undefined;
  readonly backupEndpoint: string | undefined;
  readonly backupRegion: string;
  readonly backupCredentialsFile: string | undefined;
  readonly backupCa: string | undefined;
}

/** Up to 0.2.0, `s3://…` named a local folder. Without the options for a bucket, it still does. */
export function usesBucket(options: BucketOptions): boolean {
  const { backupEndpoint, backupRegion, backupCredentialsFile, backupCa } = options;
  return (backupEndpoint ?? backupCredentialsFile ?? backupCa) !== undefined || backupRegion !== REGION_DEFAULT;
}

export const NOT_IN_BUCKET =
  'the backups do not go to the bucket, but into a local folder named "s3:"; set backupCredentialsFile, and backupEndpoint unless the bucket is at Amazon';

export function brokenBackupRules(options: BucketOptions): readonly BrokenRule[] {
  const { backupDir, backupCredentialsFile } = options;
  if (backupDir === undefined || !isBucketAddress(backupDir) || !usesBucket(options)) return [];
  const broken: BrokenRule[] = [];
  const key = parseBucketAddress(backupDir)?.key;
  if (key === undefined || Buffer.byteLength(key) > PREFIX_BYTES_MAX) {
    const allowed = key === undefined ? BUCKET_ADDRESS_ALLOWED : `a prefix of at most ${PREFIX_BYTES_MAX} bytes`;
    const message = `option backupDir: the address of the bucket is invalid; allowed: ${allowed}`;
    broken.push({ option: 'backupDir', allowed, message });
  }
  if (backupCredentialsFile === undefined) {
    const allowed = 'a file with the lines aws_access_key_id=… and aws_secret_access_key=…';
    const message = `option backupCredentialsFile is missing: a bucket needs ${allowed}`;
    broken.push({ option: 'backupCredentialsFile', allowed, message });
  }
  return broken;
}
