/**
 * The addresses with which a node last ran, so that a recovery can say how to start it. The registry has its peer and
 * client address. A node with more than those keeps them all in the file ADDRESSES.
 */
import { gossipPortDefault } from '@kvorum/protocol';
import { type Disk, isDiskFull } from '../env/disk.js';
import type { Log } from '../env/env.js';
import { formatAddress, isWildcard, parseAddress } from '../options/address.js';
import { gossipBeside } from '../options/membership-rules.js';
import type { ResolvedNodeOptions } from '../options/node-options.js';
import type { MemberData } from '../storage/directory/member-directory.js';
import {
  readChecksummed,
  encodeChecksummed,
  type JsonObject,
  ChecksummedFileError,
} from '../storage/checksummed-file.js';
import type { NodeRow } from '../registry/registry.js';

export const ADDRESSES = 'ADDRESSES';
const FORMAT = 1;

const addressOptions = [
  ...(['clientAddress', 'peerAddress', 'gossipAddress', 'opsAddress'] as const),
  ...(['advertiseClientAddress', 'advertisePeerAddress', 'advertiseGossipAddress'] as const),
];

/** Values of options, by name. */
export type NodeAddresses = Readonly<Partial<Record<(typeof addressOptions)[number], string>>>;

/** Fails with DiskError, except on a full disk: a node must be able to start there, so that keys can be deleted. */
export async function saveAddresses(
  log: Log,
  directory: Pick<MemberData, 'read' | 'write'>,
  options: ResolvedNodeOptions,
): Promise<void> {
  const saved = await directory.read(ADDRESSES);
  if (saved === undefined && isAllInRegistry(options)) return;
  const given = addressOptions.flatMap((name) => (options[name] ? [[name, formatAddress(options[name])]] : []));
  const content = encodeChecksummed({ format: FORMAT, clientAddress: 'off', ...Object.fromEntries(given) });
  if (saved !== undefined && Buffer.compare(saved, content) === 0) return;
  try {
    await directory.write(ADDRESSES, content);
  } catch (error) {
    if (!isDiskFull(error)) throw error;
    log.warn('the disk is full, so the addresses of this node were not saved; only kvorum recover reads them');
  }
}

/**
 * The options that start the stopped node at `path` where it ran, for other nodes to join. Empty if they are unknown.
 * @param row its row in the registry
 */
export async function lastAddresses(
  disk: Disk,
  path: string,
  row: Pick<NodeRow, 'peerAddress' | 'clientAddress'> | undefined,
): Promise<NodeAddresses> {
  const content = await readAddresses(disk, `${path}/${ADDRESSES}`);
  if (content === undefined)
    return row ? { clientAddress: row.clientAddress || 'off', peerAddress: row.peerAddress } : {};
  const saved: NodeAddresses = Object.fromEntries(
    addressOptions.flatMap((name) => (typeof content[name] === 'string' ? [[name, content[name]]] : [])),
  );
  const [bound, reached] = [saved.peerAddress, row?.peerAddress].map((text) => parseAddress(text ?? '', 0));
  if (saved.gossipAddress !== undefined || bound === undefined || reached === undefined || !isWildcard(bound.host))
    return saved;
  // The option peers told the others where this node is. Now it has to tell them itself.
  return {
    ...saved,
    gossipAddress: formatAddress({ ...bound, port: gossipPortDefault }),
    advertisePeerAddress: formatAddress(reached),
    advertiseGossipAddress: formatAddress({ ...reached, port: gossipPortDefault }),
  };
}

/** The value of the option `join` that reaches a node with these addresses. */
export function joinAddressOf(addresses: NodeAddresses): string | undefined {
  const peerAddress = parseAddress(addresses.peerAddress ?? '', 0);
  const beside = peerAddress && formatAddress(gossipBeside({ peerAddress }));
  return addresses.advertiseGossipAddress ?? addresses.gossipAddress ?? beside;
}

/** A port that the system chooses is not worth keeping. */
function isAllInRegistry(options: ResolvedNodeOptions): boolean {
  return addressOptions.every((name) => {
    const address = options[name];
    if (address === undefined || address.port === 0) return true;
    if (name === 'gossipAddress') return formatAddress(address) === formatAddress(gossipBeside(options));
    return (name === 'clientAddress' || name === 'peerAddress') && !isWildcard(address.host);
  });
}

/** A damaged file must not prevent a recovery; it counts as missing. */
async function readAddresses(disk: Disk, file: string): Promise<JsonObject | undefined> {
  try {
    const content = await readChecksummed(disk, file);
    return content?.['format'] === FORMAT ? content : undefined;
  } catch (error) {
    if (error instanceof ChecksummedFileError) return undefined;
    throw error;
  }
}
