/**
 * `/cluster/gossip-keys`: the keys that encrypt gossip, by fingerprint, and changes of them. A new key is sent in the
 * body, because logs and proxies keep URLs. The routes need a connection from the same machine, or TLS, because others
 * could read the keys.
 */
import { KvorumError } from '@kvorum/protocol';
import { keysInText } from '../../membership/gossip-keys/configured-keys.js';
import type {
  GossipKeyChange,
  GossipKeyReport,
  GossipKeyService,
} from '../../membership/gossip-keys/gossip-key-service.js';
import { isLoopback } from '../../options/address.js';
import { GossipKeyError } from '../../transport/gossip/key-ring.js';
import type { Query, QueryName } from './query.js';

export interface GossipKeyRoute {
  readonly isChange: boolean;
  readonly parameters: readonly QueryName[];
  /** `body` is the request's body, as text. */
  readonly answer: (keys: GossipKeyService, query: Query, body: string) => Promise<GossipKeyReport>;
}

/** Routes by the path after `/cluster/`. */
export const gossipKeyRoutes: ReadonlyMap<string, GossipKeyRoute> = new Map<string, GossipKeyRoute>([
  ['gossip-keys', { isChange: false, parameters: [], answer: (keys) => keys.list() }],
  ['gossip-keys/install', withKey((keys, key, change) => keys.install(key, change))],
  ['gossip-keys/rotate', withKey((keys, key, change) => keys.rotate(key, change))],
  ['gossip-keys/use', withFingerprint((keys, fingerprint, change) => keys.use(fingerprint, change))],
  ['gossip-keys/remove', withFingerprint((keys, fingerprint, change) => keys.remove(fingerprint, change))],
]);

/**
 * The body has the format of a key file, and the first key counts. So the nodes' own key file can be sent unchanged.
 */
function firstKeyIn(body: string): string {
  try {
    return keysInText(body)[0] ?? '';
  } catch (error) {
    if (!(error instanceof GossipKeyError)) throw error;
    const allowed = 'a base64 gossip key in the first line of the body';
    throw new KvorumError('INVALID_ARGUMENT', `${error.message}; allowed: ${allowed}`, { field: 'body', allowed });
  }
}

type Change = (keys: GossipKeyService, key: string, change: GossipKeyChange) => Promise<GossipKeyReport>;

function withKey(change: Change): GossipKeyRoute {
  const answer = async (keys: GossipKeyService, { force }: Query, body: string) =>
    change(keys, firstKeyIn(body), { isForced: force });
  return { isChange: true, parameters: ['force'], answer };
}

function withFingerprint(change: Change): GossipKeyRoute {
  const answer = async (keys: GossipKeyService, { key = '', force }: Query) => {
    if (/^[0-9a-f]{12}$/.test(key)) return change(keys, key, { isForced: force });
    const allowed = 'the fingerprint of a gossip key: 12 hex digits, from /cluster/gossip-keys';
    // The error does not include the value, because it may be a key.
    throw new KvorumError('INVALID_ARGUMENT', `the query parameter "key" has an invalid value; allowed: ${allowed}`, {
      field: 'key',
      allowed,
    });
  };
  return { isChange: true, parameters: ['key', 'force'], answer };
}

/** What a socket says about the connection to the client. */
interface ClientSocket {
  readonly remoteAddress?: string | undefined;
  readonly localAddress?: string | undefined;
  /** Set on a TLS socket. */
  readonly encrypted?: boolean;
}

/** Refuses connections that others could read. */
export function requirePrivacy({ remoteAddress = '', localAddress, encrypted = false }: ClientSocket): void {
  if (encrypted || isLoopback(remoteAddress.replace(/^::ffff:/, ''))) return;
  // If a node listens only on an address such as 10.0.0.1, local clients connect from that same address.
  if (remoteAddress === localAddress) return;
  const allowed = 'a connection from the same machine, or TLS';
  const message =
    'requests about gossip keys are accepted only over TLS, or from the machine of the node. If this request contained a key, others could have read it: generate a new one';
  throw new KvorumError('INVALID_ARGUMENT', message, { field: 'connection', allowed, mayHaveHappened: false });
}
