/** Parts of the sentences in health reports. */
import type { ClusterMember } from '../../membership/cluster-service.js';

/** Further keyspaces are only counted. */
const NAMES_MAX = 3;

export function nameOf({ nodeId, peerAddress }: ClusterMember): string {
  return `node ${nodeId} (${peerAddress})`;
}

/** `keyspace a`, `keyspaces a and b`, or `keyspaces a, b, c and 7 more`. */
export function namesOf(keyspaces: readonly { readonly name: string }[]): string {
  const names = keyspaces.slice(0, NAMES_MAX).map(({ name }) => name);
  if (keyspaces.length > NAMES_MAX) names.push(`${keyspaces.length - NAMES_MAX} more`);
  return `${names.length === 1 ? 'keyspace' : 'keyspaces'} ${listed(names, 'and')}`;
}

export function counted(count: number, what: string): string {
  return `${count.toLocaleString('en-US')} ${what}${count === 1 ? '' : 's'}`;
}

/** `a, b or c`. */
export function listed(words: readonly string[], last: string): string {
  const [end = ''] = words.slice(-1);
  return words.length < 2 ? end : `${words.slice(0, -1).join(', ')} ${last} ${end}`;
}
