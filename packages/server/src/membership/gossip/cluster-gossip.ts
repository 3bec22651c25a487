/**
 * Gossip as the cluster uses it: this node describes itself (gossip-meta.ts) and learns about others. These are hints:
 * nothing here changes the cluster.
 */
import type { Member } from '@kvorum/core/swim/io.js';
import { FIRST_INCARNATION_MAX, timingPresets } from '@kvorum/core/swim/options.js';
import { Swim } from '@kvorum/core/swim/swim.js';
import { MEMBERLIST_VERSIONS, SERF_VERSIONS } from '@kvorum/core/swim/versions.js';
import { encodeCompound } from '@kvorum/core/swim/wire/packet.js';
import { encodePacketMessage } from '@kvorum/core/swim/wire/packet-message.js';
import type { Env } from '../../env/env.js';
import { LogLimiter } from '../../env/log-limiter.js';
import type { Address } from '../../env/network.js';
import type { GossipMetrics } from '../../env/node-metrics.js';
import { waitUntil } from '../../env/wait-until.js';
import { GossipNode } from '../../transport/gossip/gossip-node.js';
import { GOSSIP_NODE_DEFAULTS } from '../../transport/gossip/gossip-options.js';
import { formatAddress } from '../../options/address.js';
import type { ClusterMember } from '../cluster-service.js';
import type { GossipKeys } from '../gossip-keys/gossip-keys.js';
import { decodeGossipMeta, encodeGossipMeta, type GossipMeta } from '../gossip-meta.js';
import { SuspicionLog } from './suspicion-log.js';

export interface ClusterGossipOptions {
  /** Where to listen, by UDP and TCP. Hosts are IP addresses. */
  readonly address: Address;
  /** Undefined: as bound. */
  readonly advertisedAddress: Address | undefined;
  readonly preset: keyof typeof timingPresets;
  readonly protocol: keyof typeof gossipVersions;
  readonly label: string | undefined;
  /** Undefined if gossip is not encrypted. */
  readonly keys: GossipKeys | undefined;
}

/**
 * Programs that nodes can gossip with: Serf agents, or programs that use memberlist directly. The two exclude each
 * other.
 */
export const gossipVersions = { serf: SERF_VERSIONS, memberlist: MEMBERLIST_VERSIONS } as const;

/** Length limit of a join error, because other programs may have written it. */
const REASON_CHARACTERS_MAX = 200;

/**
 * How long a node must appear at two addresses before a copy is reported. A node that has only moved is found at its
 * new address much sooner.
 */
const COPY_MS = 10_000;

/** How long {@link ClusterGossip.meet} waits for addresses that neither answer nor refuse, in milliseconds. */
const MEET_MS_MAX = 2_000;
const MEET_POLL_MS = 20;

export class ClusterGossip {
  /** Undefined if gossip is not encrypted. Open as long as gossip is. */
  readonly keys: GossipKeys | undefined;
  readonly suspicions: SuspicionLog;
  readonly #node: GossipNode;
  readonly #listeners = new Set<() => void>();
  #meta: GossipMeta;
  #own = '';
  /** Why addresses of the latest {@link ClusterGossip.join} did not answer. */
  readonly #unmet = new Map<string, string>();
  /** Addresses of the latest {@link ClusterGossip.meet} without a result yet. */
  #awaited = new Set<string>();
  readonly #clock: Env['clock'];

  constructor(env: Pick<Env, 'clock' | 'random' | 'network' | 'log'>, options: ClusterGossipOptions, meta: GossipMeta) {
    this.#meta = meta;
    this.#clock = env.clock;
    const { address, advertisedAddress, keys, label = '' } = options;
    this.keys = keys;
    const logCopy = copyWatch(env);
    this.suspicions = new SuspicionLog(env);
    // Higher than before the restart, so that others accept the new addresses at once. If the clock went back, one
    // refutation fixes that.
    const incarnation = Math.min(FIRST_INCARNATION_MAX, Math.max(1, Math.floor(env.clock.wallMs() / 1000)));
    this.#node = new GossipNode(
      {
        env,
        createEngine: (own, packetBytesMax) =>
          new Swim(
            { random: env.random, codec: { encodeCompound, encodePacketMessage } },
            {
              // The incarnation of the data directory, which is unique: a machine that lost its data is another member.
              node: meta.incarnation,
              address: own,
              meta: encodeGossipMeta(this.#meta),
              versions: gossipVersions[options.protocol],
              incarnation,
              timings: timingPresets[options.preset],
              packetBytesMax,
            },
          ),
        onEvent: (event) => {
          if (event.type === 'joinAnswered' || event.type === 'joinFailed')
            this.#awaited.delete(formatAddress(event.address));
          if (event.type === 'joinAnswered') this.#unmet.delete(formatAddress(event.address));
          if (event.type === 'joinFailed') {
            this.#unmet.set(formatAddress(event.address), event.reason.slice(0, REASON_CHARACTERS_MAX));
          }
          if (event.type === 'nameConflict') logCopy(event.member, event.address);
          // Other events are ignored, because anybody who reaches the port can cause them.
          if (!('member' in event) || event.type === 'nameConflict') return;
          this.suspicions.log(event.type, event.member, this.#meta.clusterId);
          for (const listener of this.#listeners) listener();
        },
      },
      { ...GOSSIP_NODE_DEFAULTS, address, advertisedAddress, keys: keys?.keys.slice(0, 1) ?? [], label },
    );
    if (keys === undefined) return;
    const useKeys = (): void => this.#node.keyRing.replace(keys.keys);
    useKeys();
    keys.start(useKeys);
  }

  /** Fails with a NetworkError or GossipAddressError. */
  async start(): Promise<void> {
    this.#own = formatAddress(await this.#node.start());
  }

  /** The advertised address, as `host:port`. */
  get address(): string {
    return this.#own;
  }

  /** Changes what this node says about itself. */
  announce(change: Partial<GossipMeta>): void {
    this.#meta = { ...this.#meta, ...change };
    this.#node.setMeta(encodeGossipMeta(this.#meta));
  }

  /** Contacts these addresses; nodes that answer appear in {@link ClusterGossip.members}. */
  join(addresses: readonly Address[]): void {
    const asked = new Set(addresses.map(formatAddress));
    for (const address of this.#unmet.keys()) if (!asked.has(address)) this.#unmet.delete(address);
    this.#node.join(addresses);
  }

  /** As {@link ClusterGossip.join}, and waits a limited time until each address has answered or failed. */
  async meet(addresses: readonly Address[]): Promise<void> {
    const awaited = new Set(addresses.map(formatAddress).filter((address) => address !== this.#own));
    this.#awaited = awaited;
    this.join(addresses);
    await waitUntil(this.#clock, this.#clock.nowMs() + MEET_MS_MAX, () => awaited.size === 0, MEET_POLL_MS);
  }

  /** Addresses of the latest {@link ClusterGossip.join} that did not answer, each with the reason. */
  failures(): ReadonlyMap<string, string> {
    return this.#unmet;
  }

  /** Including this node and those that died recently. */
  members(): readonly Member[] {
    return this.#node.members();
  }

  /**
   * The metadata of all live members, including this node. Metadata for another node's name is ignored, because in
   * gossip a node can refute only false claims about its own name.
   */
  living(): readonly GossipMeta[] {
    return this.members().flatMap(({ node, state, meta }) => {
      const peerMeta = state === 'alive' ? decodeGossipMeta(meta) : undefined;
      return peerMeta?.incarnation === node ? [peerMeta] : [];
    });
  }

  /** Those of {@link ClusterGossip.living} whose gossip runs at one of these addresses, given with IP addresses. */
  livingAt(addresses: readonly Address[]): readonly GossipMeta[] {
    const places = new Set(addresses.map(formatAddress));
    const there = new Set(
      this.members().flatMap(({ node, address }) => (places.has(formatAddress(address)) ? [node] : [])),
    );
    return this.living().filter(({ incarnation }) => there.has(incarnation));
  }

  /** Live members of one cluster, without this node. */
  peersOf(clusterId: string): readonly GossipMeta[] {
    const isPeer = (peerMeta: GossipMeta): boolean => peerMeta.clusterId === clusterId && peerMeta.nodeId > 0;
    return this.living().filter((peerMeta) => isPeer(peerMeta) && peerMeta.incarnation !== this.#meta.incarnation);
  }

  /** Live nodes of other clusters with the same name, one per cluster. */
  rivalsOf(clusterId: string): ReadonlyMap<string, GossipMeta> {
    const { clusterName } = this.#meta;
    const rivals = this.living().flatMap((peerMeta) => {
      const isRival = peerMeta.clusterName === clusterName && peerMeta.clusterId !== clusterId && peerMeta.nodeId > 0;
      return isRival && peerMeta.clusterId !== undefined ? [[peerMeta.clusterId, peerMeta] as const] : [];
    });
    // Of each cluster, the last one counts: its restored node, if it has one.
    return new Map([...rivals, ...rivals.filter(([, { isRestored }]) => isRestored === true)]);
  }

  /** The gossip state of a data directory's node. */
  stateOf(incarnation: string): NonNullable<ClusterMember['gossip']> {
    return this.members().find(({ node }) => node === incarnation)?.state ?? 'unknown';
  }

  /** Lifeguard's health score, 0 (well) to 7. */
  get healthScore(): number {
    return this.#node.healthScore;
  }

  /** For metrics. */
  get metrics(): GossipMetrics {
    const members = new Map<string, number>();
    for (const { state } of this.members()) members.set(state, (members.get(state) ?? 0) + 1);
    return { ...this.#node.counters, members, healthScore: this.healthScore };
  }

  /** Calls `listener` after each change in {@link ClusterGossip.members}. Returns a function that unsubscribes. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Announces that this node has left for good. */
  leave(): Promise<void> {
    return this.#node.leave();
  }

  /** Without a {@link ClusterGossip.leave}, others will suspect this node and declare it dead. Idempotent. */
  async close(): Promise<void> {
    await this.#node.close();
    await this.keys?.close();
  }
}

/**
 * Warns if a member is repeatedly claimed at a second address although it answers at the first: somebody has started a
 * copy of its data directory. Outsiders can cause that, so only the latest claim is remembered.
 */
function copyWatch({ clock, log }: Pick<Env, 'clock' | 'log'>): (member: Member, address: Address) => void {
  const limiter = new LogLimiter(clock);
  let latest = { claim: '', sinceMs: 0 };
  return (member, address) => {
    const at = [member.address, address].map(formatAddress).join(' and ');
    const claim = `${member.node} ${at}`;
    if (latest.claim !== claim) latest = { claim, sinceMs: clock.nowMs() };
    if (clock.nowMs() - latest.sinceMs < COPY_MS || !limiter.isDue('copy')) return;
    log.warn(
      'two processes run as the same node, from copies of one data directory, so writes can be lost: stop the process that was started last, and never start a node from its directory again',
      { peer: decodeGossipMeta(member.meta)?.nodeId, at },
    );
  };
}
