/**
 * What `health` says about who can get into a node. An open cluster may be meant, so it gets suggestions, which change
 * no exit code and fire no alert. Only rights without TLS are a warning, until root says that the network is trusted. Pure.
 */
import { counted } from '../cluster/health/words.js';
import { CLOSE_PEER_PORT } from '../options/option-warnings.js';
import type { Rights } from './rights.js';

export interface ExposedPorts {
  /** Those that other machines can reach without TLS: `peer` and `client`. */
  readonly plainPorts: readonly string[];
  /** Who on other machines can connect to the client port. */
  readonly clients: 'nobody' | 'withCertificate' | 'anybody';
}

type Switches = Pick<Rights, 'isEnabled' | 'isNetworkTrusted'>;

/** The text of `NO_TLS`. */
export function plainPortsWarning(rights: Switches, { plainPorts }: ExposedPorts): string | undefined {
  if (plainPorts.length === 0 || !rights.isEnabled || rights.isNetworkTrusted) return undefined;
  const steps = plainPorts.includes('peer') ? `. ${CLOSE_PEER_PORT}` : '';
  return `rights are on, but ${plainPortsText(plainPorts)}. Set up TLS, or make sure that only trusted machines can connect, and run kvorum auth enable --trust-network${steps}`;
}

/** @param openKeyspaces those in which `anonymous` can write every key */
export function suggestClosing(
  { isEnabled, isNetworkTrusted }: Switches,
  { plainPorts, clients }: ExposedPorts,
  openKeyspaces: readonly string[],
): readonly string[] {
  if (!isEnabled) {
    if (clients === 'anybody') return [RIGHTS_OFF];
    return plainPorts.includes('peer') ? [`${plainPortsText(['peer'])}. ${CLOSE_PEER_PORT}`] : [];
  }
  const trusted = `the network is trusted (--trust-network): ${plainPortsText(plainPorts)}. Let only trusted machines connect`;
  return [
    ...(isNetworkTrusted && plainPorts.length > 0 ? [trusted] : []),
    ...(clients === 'nobody' ? [] : suggestRevoking(openKeyspaces)),
  ];
}

const RIGHTS_OFF =
  'rights are off, so anybody who reaches the client port can read and change everything. To turn them on, see docs/security.md#close-a-running-cluster';

/** One sentence, however many keyspaces are open. */
export function suggestRevoking([first, ...others]: readonly string[]): readonly string[] {
  if (first === undefined) return [];
  const more = others.length === 0 ? '' : ` and ${counted(others.length, 'other')}`;
  const flag = first === 'default' ? '' : ` --keyspace ${first}`;
  return [
    `callers without credentials can write all keys of the keyspace ${first}${more}. When all clients have credentials: kvorum role revoke anonymous readwrite --all${flag}`,
  ];
}

export function plainPortsText(ports: ExposedPorts['plainPorts']): string {
  const dangers = [
    ...(ports.includes('peer') ? ['whoever reaches a peer port without TLS (peerTlsCert) can copy all data'] : []),
    ...(ports.includes('client') ? ['passwords and tokens travel in plain text without TLS (tlsCert)'] : []),
  ];
  return dangers.join(', and ');
}
