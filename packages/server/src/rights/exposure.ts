/**
 * What `health` says about who can get into a node. What the operator has chosen gets suggestions, which change no exit
 * code and fire no alert. Pure.
 */
import { counted } from '../cluster/health/words.js';
import { type Warning, warn } from '../env/warnings.js';
import { OR_TRUST } from '../options/open-ports.js';
import type { Rights } from './rights.js';

export interface ExposedPorts {
  /** Those that other machines can reach without TLS: `peer` and `client`. */
  readonly plainPorts: readonly string[];
  /** Who on other machines can connect to the client port. */
  readonly clients: 'nobody' | 'withCertificate' | 'anybody';
  /** The node's option. */
  readonly trustNetwork: boolean;
}

type Switches = Pick<Rights, 'isEnabled' | 'isNetworkTrusted'>;

export const ONLY_OWN_MACHINE = `rights are off, so this node serves only its own machine. Run kvorum auth enable there, ${OR_TRUST}`;

export function exposureWarnings(
  rights: Switches,
  { plainPorts, clients, trustNetwork }: ExposedPorts,
): readonly Warning[] {
  if (trustNetwork) return [];
  if (!rights.isEnabled) return clients === 'anybody' ? warn('RIGHTS_OFF', ONLY_OWN_MACHINE) : [];
  if (plainPorts.length === 0 || rights.isNetworkTrusted) return [];
  const text = `rights are on, but ${plainPortsText(plainPorts)}. Set up TLS, or make sure that only trusted machines can connect, and run kvorum auth enable --trust-network`;
  return warn('NO_TLS', text);
}

/** @param openKeyspaces those in which `anonymous` can write every key */
export function suggestClosing(
  { isEnabled, isNetworkTrusted }: Switches,
  { plainPorts, clients, trustNetwork }: ExposedPorts,
  openKeyspaces: readonly string[],
): readonly string[] {
  if (!isEnabled && clients === 'anybody') return trustNetwork ? [RIGHTS_OFF] : [];
  const trusted = `the network is trusted (--trust-network): ${plainPortsText(plainPorts)}. Let only trusted machines connect`;
  return [
    ...((trustNetwork || isNetworkTrusted) && plainPorts.length > 0 ? [trusted] : []),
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
