/**
 * The id of a cluster that was restored from a backup. It depends on the cluster's name, its voters and the backup. So
 * the handshake refuses nodes of the old cluster, nodes that were not restored, and nodes restored from another file.
 * All nodes that restore the same file with the same name and voters get the same id without contact.
 */
import { hash } from 'node:crypto';

/**
 * @param configuredId the id from the cluster's name and voters, 16 hex digits
 * @param origin the restored backup's {@link backupOrigin}
 */
export function restoredClusterId(configuredId: string, origin: string): string {
  return digest(`kvorum restored cluster 1\n${configuredId}\n${origin}\n`);
}

/** Identifies a backup by its meta row, which has its position, revision and hashes, and its details: 16 hex digits. */
export function backupOrigin(meta: Uint8Array, details: Uint8Array): string {
  return digest(Buffer.concat([meta, details]));
}

function digest(content: string | Uint8Array): string {
  return hash('sha256', content).slice(0, 16);
}
