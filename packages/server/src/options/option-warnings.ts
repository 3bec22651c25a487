/** Warnings for valid options that are risky or have no effect. */
import { resolve, sep } from 'node:path';
import type { Address } from '../env/network.js';
import { formatAddress, isLoopback } from './address.js';
import { hasBucketOptions } from './backup-options.js';
import { isBucketAddress } from './bucket-address.js';
import { formatJoinTarget } from './join-target.js';
import type { OptionName, ResolvedNodeOptions } from './node-options.js';
import { optionTable } from './option-table.js';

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
  return [...warnings, ...backupWarnings(options), ...unreachable(options), ...unencrypted(options)];
}

function backupWarnings(options: ResolvedNodeOptions): readonly string[] {
  const { backupDir, backupEvery, backupKeep, backupRecipients, dataDir } = options;
  if (backupDir === undefined) {
    const isSet = backupEvery !== optionTable.backupEvery.default || backupKeep !== optionTable.backupKeep.default;
    const names = isSet ? 'backupEvery and backupKeep' : 'the options for backups';
    const isMeant = isSet || backupRecipients.length > 0 || hasBucketOptions(options);
    return isMeant ? [`${names} have no effect: to turn backups on, set the option backupDir`] : [];
  }
  if (isBucketAddress(backupDir)) return [];
  if (hasBucketOptions(options))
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

/** Ports that let nobody in, but whose traffic other machines can read or disturb. */
function unencrypted(options: ResolvedNodeOptions): readonly string[] {
  const ports = [
    ['clientAddress', options.tlsCert !== undefined, 'tlsCert and tlsKey'],
    ['gossipAddress', hasGossipKeys(options), 'gossipKeysFile'],
  ] as const;
  return ports.flatMap(([name, isEncrypted, advice]) => {
    const address = options[name];
    if (options.trustNetwork || isEncrypted || address === undefined || isLoopback(address.host)) return [];
    return `${name} ${formatAddress(address)} is open to other machines without encryption: set ${advice}`;
  });
}

function hasGossipKeys({ gossipKeys, gossipKeysFile }: ResolvedNodeOptions): boolean {
  return gossipKeys.length > 0 || gossipKeysFile !== undefined;
}
