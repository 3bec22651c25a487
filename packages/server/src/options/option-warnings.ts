/** Warnings for valid options that are risky or have no effect. */
import { resolve, sep } from 'node:path';
import type { Address } from '../env/network.js';
import { formatAddress, isLoopback } from './address.js';
import { NOT_IN_BUCKET, usesBucket } from './backup-options.js';
import { isBucketAddress } from './bucket-address.js';
import { formatJoinTarget } from './join-target.js';
import type { OptionName, ResolvedNodeOptions } from './node-options.js';
import { optionTable } from './option-table.js';

/** A restart of one node after the other would split the cluster. */
export const CLOSE_PEER_PORT =
  'To close the peer port, stop all nodes, and start them with peerTlsCert, peerTlsKey and peerTlsCa from kvorum certs create; with Helm, see docs/kubernetes.md#close-the-peer-port';

/** Each as a sentence with what to do. */
export function optionWarnings(options: ResolvedNodeOptions): readonly string[] {
  const warnings: string[] = [];
  const voters = options.peers.size;
  if (voters > 0 && voters % 2 === 0) {
    warnings.push(
      `a cluster of ${voters} nodes survives no more failures than a cluster of ${voters - 1}: list an odd number of nodes in the option peers`,
    );
  }
  if (hasGossipKeys(options) && options.gossipAddress === undefined) {
    warnings.push(
      'gossip keys have no effect while gossip is off; to turn gossip on, set the option join, bootstrap, bootstrapExpect or gossipAddress',
    );
  }
  warnings.push(...backupWarnings(options), ...unreachable(options));
  for (const { name, address, lack } of openListeners(options)) {
    if (address === undefined || isLoopback(address.host)) continue;
    const steps = name === 'peerAddress' ? `. ${CLOSE_PEER_PORT}` : '';
    warnings.push(
      `${name} ${formatAddress(address)} is open to other machines ${lack}: secure it with certificates or keys, or restrict it to trusted networks with a firewall${steps}`,
    );
  }
  return warnings;
}

function backupWarnings(options: ResolvedNodeOptions): readonly string[] {
  const { backupDir, backupEvery, backupKeep, backupRecipients, dataDir } = options;
  if (backupDir === undefined) {
    const isSet = backupEvery !== optionTable.backupEvery.default || backupKeep !== optionTable.backupKeep.default;
    const names = isSet ? 'backupEvery and backupKeep' : 'the options for backups';
    const isMeant = isSet || backupRecipients.length > 0 || usesBucket(options);
    return isMeant ? [`${names} have no effect: to turn backups on, set the option backupDir`] : [];
  }
  if (isBucketAddress(backupDir)) return usesBucket(options) ? [] : [NOT_IN_BUCKET];
  if (usesBucket(options))
    return ['the backups go into a local folder, although options for a bucket are set: begin backupDir with s3://'];
  return (resolve(backupDir) + sep).startsWith(resolve(dataDir) + sep)
    ? ['backupDir is inside dataDir, so the backups are moved or deleted with the data: choose a directory outside']
    : [];
}

/** Addresses that accept only this machine, although others are told to connect there. */
function unreachable(options: ResolvedNodeOptions): readonly string[] {
  const { peerAddress, advertisePeerAddress, join, peers, nodeId } = options;
  const pairs: readonly (readonly [OptionName, Address | undefined, OptionName, Address | undefined])[] = [
    ['peerAddress', peerAddress, 'advertisePeerAddress', advertisePeerAddress],
    ['peerAddress', peerAddress, 'peers', peers.get(nodeId)],
    ['gossipAddress', options.gossipAddress, 'advertiseGossipAddress', options.advertiseGossipAddress],
    ['clientAddress', options.clientAddress, 'advertiseClientAddress', options.advertiseClientAddress],
  ];
  const ofAdvertised = pairs.flatMap(([name, bound, advertiseOption, advertised]) => {
    if (bound === undefined || advertised === undefined) return [];
    if (!isLoopback(bound.host) || isLoopback(advertised.host)) return [];
    const where = formatAddress(advertised);
    return [
      `other machines cannot connect: they are told to use ${where} (${advertiseOption}), but this node listens only on ${formatAddress(bound)}. Set ${name} to ${where}, unless a proxy or a NAT forwards connections`,
    ];
  });
  const elsewhere = join.find(({ host }) => !isLoopback(host));
  if (elsewhere === undefined || advertisePeerAddress !== undefined || !isLoopback(peerAddress.host))
    return ofAdvertised;
  const bound = formatAddress(peerAddress);
  return [
    ...ofAdvertised,
    `peerAddress ${bound} accepts connections only from this machine, but the cluster to join is on another one (${formatJoinTarget(elsewhere)}): set peerAddress to an address that the other nodes can reach`,
  ];
}

/** Ports without access control, and what they lack. */
function openListeners(options: ResolvedNodeOptions): readonly OpenListener[] {
  const { clientAddress, peerAddress, gossipAddress, tlsCert, tlsClientCa, peerTlsCert } = options;
  const lack = 'without encryption or authentication';
  const listeners: OpenListener[] = [];
  // The options don't say whether somebody has turned rights on.
  const isGuarded = tlsClientCa !== undefined || options.rootPasswordFile !== undefined;
  const lacks = [
    ...(tlsCert === undefined ? ['without encryption'] : []),
    ...(isGuarded ? [] : ['without authentication unless rights are on (kvorum auth status)']),
  ];
  if (lacks.length > 0) listeners.push({ name: 'clientAddress', address: clientAddress, lack: lacks.join(', and ') });
  if (peerTlsCert === undefined) listeners.push({ name: 'peerAddress', address: peerAddress, lack });
  if (!hasGossipKeys(options)) listeners.push({ name: 'gossipAddress', address: gossipAddress, lack });
  return listeners;
}

interface OpenListener {
  readonly name: OptionName;
  readonly address: Address | undefined;
  readonly lack: string;
}

function hasGossipKeys({ gossipKeys, gossipKeysFile }: ResolvedNodeOptions): boolean {
  return gossipKeys.length > 0 || gossipKeysFile !== undefined;
}
