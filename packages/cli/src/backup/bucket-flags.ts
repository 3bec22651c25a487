/** The flags of commands that use a bucket. They have the names and variables of the node's options. */
import {
  BUCKET_ADDRESS_ALLOWED,
  type BucketAddress,
  bucketUrl,
  endpointKind,
  parseBucketAddress,
  REGION_DEFAULT,
  regionKind,
} from '@kvorum/server/options/bucket-address.js';
import { fileOrNone } from '@kvorum/server/options/file-content.js';
import { boolean, type OptionKind } from '@kvorum/server/options/option-kinds.js';
import { type Bucket, BucketError, type BucketErrorCode } from '@kvorum/server/internal/env/bucket.js';
import type { Command } from 'commander';
import { CommandError, usageError } from '../command-error.js';
import { readVariable } from '../config/variables.js';
import type { ExitName } from '../exit-codes.js';
import { printLines } from '../output.js';
import type { Terminal } from '../terminal.js';

export interface BucketFlags {
  readonly backupEndpoint?: string;
  readonly backupRegion?: string;
  readonly backupCredentialsFile?: string;
  readonly backupInstanceRole?: boolean;
  readonly backupCa?: string;
}

export function addBucketFlags(command: Command): Command {
  return command
    .option('--backup-endpoint <url>', "address of the storage's S3 API (KVORUM_BACKUP_ENDPOINT; default: amazon)")
    .option('--backup-region <name>', `region of the bucket (KVORUM_BACKUP_REGION; default: ${REGION_DEFAULT})`)
    .option(
      '--backup-credentials-file <file>',
      'file with aws_access_key_id=… and aws_secret_access_key=… (KVORUM_BACKUP_CREDENTIALS_FILE; default: the variables, profile or role of the aws command)',
    )
    .option(
      '--backup-instance-role',
      'without other credentials, use the role of this EC2 instance (KVORUM_BACKUP_INSTANCE_ROLE)',
    )
    .option('--backup-ca <file>', "PEM file with the CA of the storage's certificate (KVORUM_BACKUP_CA)");
}

/** Flags for a node, and their like for a bucket. */
const bucketFlagFor: Readonly<Record<string, string>> = {
  '--endpoint': '--backup-endpoint',
  '--endpoints': '--backup-endpoint',
  '--ca': '--backup-ca',
  '--key': '--backup-credentials-file',
  '--user': '--backup-credentials-file',
  '--password-file': '--backup-credentials-file',
  '--token-file': '--backup-credentials-file',
};

/**
 * commander gives `kvorum backup` all flags that it knows, also those that mean nothing to its subcommand. With
 * `--endpoint` ignored, the request would go to Amazon.
 */
export function refuseFlagsOfParent(command: Command): void {
  const { parent, options } = command;
  const given = parent?.options.filter((option) => option.attributeName() in parent.opts()) ?? [];
  const flag = given.find(({ long }) => !options.some((own) => own.long === long))?.long;
  if (flag === undefined) return;
  const [name, like] = [command.name(), bucketFlagFor[flag]];
  const hasLike = options.some(({ long }) => long === like);
  const hint = hasLike ? `It asks no node. For a bucket, use ${like}.` : `See kvorum backup ${name} --help.`;
  throw usageError(`backup ${name} does not take ${flag}`, hint);
}

/** The bucket of an address that begins with `s3://`. Sends nothing yet. */
export async function openBucket(
  text: string,
  flags: BucketFlags,
  { env, stderr }: Terminal,
): Promise<{ readonly bucket: Bucket; readonly address: BucketAddress }> {
  const address = parseBucketAddress(text);
  if (address === undefined)
    throw usageError(`the address of the bucket is invalid; allowed: ${BUCKET_ADDRESS_ALLOWED}`);
  const read = <T>(name: keyof BucketFlags, kind: OptionKind<T>): T | undefined => {
    const variable = `KVORUM_${name.replaceAll(/[A-Z]/g, '_$&').toUpperCase()}`;
    const given = flags[name] ?? readVariable(env, variable);
    if (given === undefined) return undefined;
    const result = kind.read(given);
    if (result !== undefined) return result.value;
    throw usageError(`${flags[name] === undefined ? variable : withFlags(name)} is invalid; allowed: ${kind.allowed}`);
  };
  const region = read('backupRegion', regionKind()) ?? REGION_DEFAULT;
  const url = bucketUrl(address.bucket, read('backupEndpoint', endpointKind()), region);
  const credentialsFile = read('backupCredentialsFile', fileOrNone());
  const usesInstanceRole = read('backupInstanceRole', boolean());
  const caFile = read('backupCa', fileOrNone());
  const warn = (message: string): void => printLines(stderr, [`warning: ${message}`]);
  const { RealBucket } = await import('@kvorum/server/internal/env/real-bucket.js');
  return {
    bucket: new RealBucket({ url, region, credentialsFile, usesInstanceRole, caFile, variables: env, warn }),
    address,
  };
}

const exits: Partial<Record<BucketErrorCode, ExitName>> = {
  BUCKET_BAD_FILE: 'usage',
  BUCKET_NO_CREDENTIALS: 'usage',
  BUCKET_WRONG_CREDENTIALS: 'denied',
  BUCKET_ACCESS_DENIED: 'denied',
  BUCKET_UNAVAILABLE: 'unavailable',
};

/** Explains an error of the bucket at that address; others are returned unchanged. */
export function explainBucketFailure(error: unknown, address: string): unknown {
  if (!(error instanceof BucketError)) return error;
  const { code, message, detail } = error;
  const advice = withFlags(error.advice);
  const lines = [`${address}: ${withFlags(message)}`, ...(detail === undefined ? [] : [`Details: ${detail}`])];
  const hint = `${advice.charAt(0).toUpperCase()}${advice.slice(1)}.`;
  return new CommandError(exits[code] ?? 'failed', lines.join('\n'), { code, hint, cause: error });
}

function withFlags(text: string): string {
  return text.replaceAll(/\bbackup[A-Z]\w+/g, (name) => `--${name.replaceAll(/[A-Z]/g, '-$&').toLowerCase()}`);
}
