/** Checks the files that options name, and the peer port, as a start would, but starts nothing. For `kvorum config check`. */
import { keysProblem, readConfiguredKeys } from '../membership/gossip-keys/configured-keys.js';
import { BucketError } from '../env/bucket.js';
import type { Disk } from '../env/disk.js';
import { resourceErrorOf } from '../env/resource-error.js';
import { createRealEnv } from '../env/real-env.js';
import { parseCredentials, readOptionFile } from '../env/s3-credentials.js';
import { silentLog } from '../env/silent-log.js';
import { NodeSecurity } from './security.js';
import type { ResolvedNodeOptions } from '../options/node-options.js';
import { needsRights, refuseOpenPeerPort } from '../options/open-ports.js';
import { OptionError, type OptionProblem } from '../options/option-error.js';
import { readRootPassword } from '../rights/first-rights.js';
import { requireAccess } from '../storage/directory/directory-access.js';
import { GossipKeyError } from '../transport/gossip/key-ring.js';

/** What a node with these files would report. */
export interface FilesCheck {
  /** Each of them prevents a start. */
  readonly problems: readonly OptionProblem[];
  /** Sentences with what to do. */
  readonly warnings: readonly string[];
}

/** Reads the certificates, keys and gossip keys that the options name, and checks whether this user may use the data directory. */
export async function checkFiles(options: ResolvedNodeOptions): Promise<FilesCheck> {
  const env = createRealEnv({ log: silentLog });
  const problems: OptionProblem[] = [];
  const warnings: string[] = [];
  const note = (error: unknown): undefined => {
    if (!(error instanceof OptionError)) throw error;
    problems.push(...error.problems);
  };
  warnings.push(
    ...((await NodeSecurity.open(env, options).catch(note))?.warnings() ?? []).map(({ message }) => message),
  );
  if (options.rootPasswordFile !== undefined) await readRootPassword(env, options.rootPasswordFile).catch(note);
  else if (needsRights(options))
    warnings.push('without rootPasswordFile or trustNetwork, this node starts only if rights are on');
  if (options.storage === 'disk') warnings.push(...(await accessWarnings(env.disk, options.dataDir)));
  warnings.push(...(await bucketWarnings(options)));
  if (options.gossipAddress !== undefined || options.peers.size > 1)
    await (async () => refuseOpenPeerPort(options))().catch(note);
  if (options.gossipAddress === undefined) return { problems, warnings };
  try {
    await readConfiguredKeys(env.disk, options);
  } catch (error) {
    if (!(error instanceof GossipKeyError)) throw error;
    problems.push(keysProblem(options, error));
  }
  return { problems, warnings };
}

/** Not a problem, because the node starts anyway. */
async function bucketWarnings({ backupCredentialsFile, backupCa }: ResolvedNodeOptions): Promise<readonly string[]> {
  try {
    if (backupCredentialsFile !== undefined)
      parseCredentials(await readOptionFile('backupCredentialsFile', backupCredentialsFile));
    if (backupCa !== undefined) await readOptionFile('backupCa', backupCa);
    return [];
  } catch (error) {
    if (!(error instanceof BucketError)) throw error;
    return [`backups would fail: ${error.message}; ${error.advice}`];
  }
}

/** A warning, not a problem: the service may run as another user. */
async function accessWarnings(disk: Disk, dataDir: string): Promise<readonly string[]> {
  try {
    await requireAccess(disk, dataDir);
    return [];
  } catch (error) {
    const resourceError = resourceErrorOf(error);
    if (resourceError === undefined) throw error;
    return [`a node started by this user cannot use its data directory: ${resourceError.message}`];
  }
}
