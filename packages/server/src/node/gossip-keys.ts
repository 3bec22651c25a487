/** The gossip keys of a node: it takes over changes by other nodes, makes its own, and reports problems. */
import { KvorumError } from '@kvorum/protocol';
import { type AnswerCall, askPeer } from '../membership/calls/peer-calls.js';
import type { ClusterMember } from '../membership/cluster-service.js';
import { GossipKeyChanges, RING_ANSWER_MS } from '../membership/gossip-keys/gossip-key-changes.js';
import type { GossipKeyService } from '../membership/gossip-keys/gossip-key-service.js';
import type { GossipKeys } from '../membership/gossip-keys/gossip-keys.js';
import { RING_ASK_MS, RingExchange } from '../membership/gossip-keys/ring-exchange.js';
import type { Env } from '../env/env.js';
import type { Address } from '../env/network.js';

export interface NodeGossipKeysDeps {
  readonly env: Env;
  /** Undefined if gossip is off or not encrypted. */
  readonly keys: GossipKeys | undefined;
  readonly peers: () => ReadonlyMap<number, Address | undefined>;
  readonly members: () => Promise<readonly ClusterMember[]>;
  readonly fail: (error: unknown) => void;
}

export interface NodeGossipKeysOptions {
  readonly nodeId: number;
  /** Nodes use mutual TLS among themselves. */
  readonly isPeerTls: boolean;
}

export class NodeGossipKeys {
  readonly service: GossipKeyService;
  /** Calls from other nodes, by name. */
  readonly calls: ReadonlyMap<string, AnswerCall>;
  readonly #keys: GossipKeys | undefined;
  readonly #exchange: RingExchange | undefined;

  constructor(deps: NodeGossipKeysDeps, { nodeId, isPeerTls }: NodeGossipKeysOptions) {
    const { env, keys } = deps;
    this.#keys = keys;
    if (keys === undefined) {
      this.service = noKeys;
      this.calls = new Map();
      return;
    }
    const exchange = new RingExchange({ ...env, ...deps, keys, ask: askPeer(env, RING_ASK_MS) }, { isPeerTls });
    this.#exchange = exchange;
    this.calls = exchange.calls;
    const ask = askPeer(env, RING_ANSWER_MS);
    this.service = new GossipKeyChanges({ ...env, ...deps, keys, exchange, ask }, nodeId);
  }

  start(): void {
    this.#exchange?.start();
  }

  /** Idempotent. */
  close(): void {
    this.#exchange?.close();
  }

  /** Problems, each as a sentence with what to do. */
  warnings(): readonly string[] {
    const keys = this.#keys;
    const exchange = this.#exchange;
    if (keys === undefined || exchange === undefined) return [];
    const { lacking } = exchange;
    if (lacking === undefined) return keys.warnings();
    return [
      `other nodes use a gossip key that this node does not have: add the key with the fingerprint ${lacking} to ${keys.source}${keys.isReadAgain ? '' : ', and restart the node'}`,
    ];
  }
}

const refuse = (): Promise<never> => {
  const message =
    'this node has no gossip keys, because it uses no gossip, or gossip without encryption. To encrypt gossip, restart all nodes with gossipKeysFile or KVORUM_GOSSIP_KEYS';
  return Promise.reject(new KvorumError('MEMBERSHIP_REFUSED', message, { mayHaveHappened: false }));
};

const noKeys: GossipKeyService = { list: refuse, install: refuse, use: refuse, remove: refuse, rotate: refuse };
