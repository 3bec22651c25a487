/**
 * Rules between options for security: which need each other, which exclude each other, and which values depend on
 * others.
 */
import type { BrokenRule } from './membership-rules.js';
import type { OptionName, ResolvedNodeOptions } from './node-options.js';

/** The DNS name that `kvorum certs` puts into the certificates of a cluster's nodes. */
export function defaultPeerName(clusterName: string): string {
  return `node.${clusterName}.kvorum`;
}

/** Every broken rule. */
export function brokenSecurityRules(options: ResolvedNodeOptions): readonly BrokenRule[] {
  const broken: BrokenRule[] = [...missing(options, ['tlsCert', 'tlsKey'])];
  broken.push(...missing(options, ['peerTlsCert', 'peerTlsKey', 'peerTlsCa']));
  const refuse = (isBroken: boolean, option: OptionName, allowed: string, message: string): void => {
    if (isBroken) broken.push({ option, allowed, message });
  };
  refuse(
    options.tlsClientCa !== undefined && options.tlsCert === undefined && options.tlsKey === undefined,
    'tlsClientCa',
    'none without tlsCert and tlsKey',
    'option tlsClientCa needs tlsCert and tlsKey: only a port with TLS can ask clients for certificates',
  );
  refuse(
    options.statefulset !== undefined && options.tlsClientCa === undefined,
    'statefulset',
    'none without tlsClientCa',
    'option statefulset lets clients stop and add pods, so it requires client certificates: set tlsClientCa, or remove statefulset',
  );
  refuse(
    options.gossipKeysFile !== undefined && options.gossipKeys.length > 0,
    'gossipKeysFile',
    'none with gossipKeys',
    'options gossipKeysFile and gossipKeys cannot be combined: put all keys into the file, and remove gossipKeys',
  );
  refuse(
    options.resetRoot && options.rootPasswordFile === undefined,
    'resetRoot',
    'false without rootPasswordFile',
    'option resetRoot needs the new password: set rootPasswordFile',
  );
  return broken;
}

type FileOption = 'tlsCert' | 'tlsKey' | 'peerTlsCert' | 'peerTlsKey' | 'peerTlsCa';

/** Files that belong together must all be given, or none. */
function missing(options: ResolvedNodeOptions, names: readonly FileOption[]): readonly BrokenRule[] {
  const given = names.filter((name) => options[name] !== undefined);
  if (given.length === 0) return [];
  const absent = names.filter((name) => options[name] === undefined);
  const needing = given.join(' and ');
  return absent.map((option) => ({
    option,
    allowed: `a file with ${needing}`,
    message: `option ${option} is missing: ${needing} ${given.length === 1 ? 'needs' : 'need'} it`,
  }));
}
