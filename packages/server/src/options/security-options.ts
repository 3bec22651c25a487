/** Options for security: who can connect to a node, and its certificates and keys. */
import { contentForPath } from './file-content.js';
import { readList } from './membership-kinds.js';
import type { ResolvedNodeOptions } from './node-options.js';
import { addressOr, nameOr, type OptionKind, pathOr } from './option-kinds.js';
import type { OptionRow } from './option-row.js';

/** Limit of `peerTlsNames` and `browserHosts`. */
const NAMES_MAX = 16;

type SecurityOptionName =
  | 'tlsCert'
  | 'tlsKey'
  | 'tlsClientCa'
  | 'peerTlsCert'
  | 'peerTlsKey'
  | 'peerTlsCa'
  | 'peerTlsNames'
  | 'gossipKeysFile'
  | 'opsAddress'
  | 'statefulset'
  | 'browserHosts';

export const securityOptions: {
  readonly [Name in SecurityOptionName]: OptionRow<ResolvedNodeOptions[Name]>;
} = {
  tlsCert: {
    group: 'Security',
    kind: fileOrNone(),
    default: undefined,
    description: 'PEM file with the certificate and chain of the client port; turns TLS on for that port',
  },
  tlsKey: {
    group: 'Security',
    kind: fileOrNone(),
    default: undefined,
    description: 'PEM file with the key of tlsCert',
  },
  tlsClientCa: {
    group: 'Security',
    kind: fileOrNone(),
    default: undefined,
    description: 'PEM file with CA certificates; clients need a certificate from one of these CAs',
  },
  peerTlsCert: {
    group: 'Security',
    kind: fileOrNone(),
    default: undefined,
    description: 'PEM file with the certificate and chain for other nodes; turns mutual TLS on between nodes',
  },
  peerTlsKey: {
    group: 'Security',
    kind: fileOrNone(),
    default: undefined,
    description: 'PEM file with the key of peerTlsCert',
  },
  peerTlsCa: {
    group: 'Security',
    kind: fileOrNone(),
    default: undefined,
    description: "PEM file with the CA certificates that signed the nodes' certificates",
  },
  peerTlsNames: {
    group: 'Security',
    kind: certificateNames(NAMES_MAX),
    default: [],
    defaultWords: 'node.CLUSTERNAME.kvorum',
    description: 'the certificate of every other node must have one of these DNS names',
  },
  gossipKeysFile: {
    group: 'Security',
    kind: fileOrNone(),
    default: undefined,
    description: 'file with the gossip keys, instead of gossipKeys: one per line, in base64; the first key encrypts',
  },
  opsAddress: {
    group: 'Security',
    kind: addressOr(0, 'off'),
    default: undefined,
    description:
      'second HTTP port without TLS, for probes and Prometheus: serves only /livez, /readyz, /health, /version, /metrics and a read-only dashboard',
  },
  statefulset: {
    group: 'Security',
    kind: nameOr(63, 'none'),
    default: undefined,
    description:
      'on Kubernetes: name of the StatefulSet of this cluster, so that dashboard users can stop, add and remove its pods; needs tlsClientCa',
  },
  browserHosts: {
    group: 'Security',
    kind: hostNames(NAMES_MAX),
    default: [],
    defaultWords: 'none',
    description:
      'host names at which a browser may use the dashboard and the HTTP API, such as that of an Ingress. With this option, unlisted names are refused. Without it, a browser can read at any name, but cannot write. localhost, IP addresses and the host of advertiseClientAddress are always allowed',
  },
};

/**
 * The path of a file with keys or certificates. If the content is given instead, a common mistake with container
 * variables, the error says so without repeating it.
 */
function fileOrNone(): OptionKind<string | undefined> {
  const kind = pathOr('none');
  return {
    ...kind,
    allowed: 'the path of a file, or "none"',
    slip: contentForPath,
    read: (given) => (contentForPath(given) === undefined ? kind.read(given) : undefined),
  };
}

/** DNS names; `*.` in front matches one label. */
function certificateNames(countMax: number): OptionKind<readonly string[]> {
  return {
    name: 'list',
    allowed: `up to ${countMax} DNS names; "*." at the beginning stands for any one label`,
    placeholder: 'name,…',
    read(given) {
      const names = readList(given);
      if (names === undefined || names.length > countMax) return undefined;
      return names.every(isCertificateName) ? { value: names } : undefined;
    },
    show: (value) => value.join(','),
  };
}

function hostNames(countMax: number): OptionKind<readonly string[]> {
  const kind = certificateNames(countMax);
  return {
    ...kind,
    allowed: `up to ${countMax} host names, without scheme and port`,
    read(given) {
      const names = kind.read(given);
      return names?.value.some((name) => name.includes('*')) === true ? undefined : names;
    },
  };
}

// They can include names of clusters, which may have underscores.
function isCertificateName(name: string): boolean {
  return name.length <= 253 && /^(\*\.)?[A-Za-z0-9_-]+(\.[A-Za-z0-9_-]+)*$/.test(name);
}
