/**
 * How a node without a cluster finds one: it discovers nodes by gossip and asks any member to admit it. If there is no
 * cluster, the node creates one with the others (`bootstrapExpect`). The search continues until the node is a member,
 * is permanently refused, or is cancelled, and logs what it waits for.
 */
import type { Clock, Log } from '../../env/env.js';
import type { Names } from '../../env/names.js';
import type { Address } from '../../env/network.js';
import { formatAddress } from '../../options/address.js';
import { formatJoinTarget, type JoinTarget } from '../../options/join-target.js';
import { shellWord } from '../../options/shell-word.js';
import type { Coordination } from '../bootstrap/coordination.js';
import { PeerCallError } from '../../transport/calls/peer-call-error.js';
import { type JoinAnswer, joinCall, type JoinRequest } from '../calls/call-table.js';
import type { AskPeer } from '../calls/peer-calls.js';
import type { ClusterGossip } from '../gossip/cluster-gossip.js';
import type { GossipMeta } from '../gossip-meta.js';
import { findSeeds } from './find-seeds.js';
import { ReachableClusters } from './reachable-clusters.js';

/** The part of gossip that a search needs. */
export type GossipView = Pick<
  ClusterGossip,
  'address' | 'failures' | 'join' | 'living' | 'livingAt' | 'meet' | 'onChange'
>;

export interface ClusterSearchDeps {
  readonly clock: Clock;
  readonly log: Log;
  readonly names?: Names | undefined;
  /** Undefined if only known peers are asked. */
  readonly gossip: GossipView | undefined;
  readonly ask: AskPeer;
  /** Set with `bootstrapExpect`. */
  readonly coordination?: Coordination | undefined;
  /** Called in each round with what the search waits for. */
  readonly onWait?: ((sentence: string) => void) | undefined;
}

export interface ClusterSearchOptions {
  readonly request: JoinRequest;
  readonly targets: readonly JoinTarget[];
  /** Peer addresses of nodes of the former cluster. */
  readonly knownPeers: readonly string[];
  /** `bootstrapExpect`; 0 for none. */
  readonly expected: number;
  /** Cancels the search; it rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/** `make`: this node should create the cluster alone, and the others will join it. */
export type Found = { readonly kind: 'joined'; readonly answer: JoinAnswer } | { readonly kind: 'make' };

/** The cluster refuses this node, whichever member is asked. */
export class JoinRefusedError extends Error {
  override readonly name = 'JoinRefusedError';
  readonly code = 'JOIN_REFUSED';
  readonly retryable = false;
  /** The cluster has removed this data directory's node: it could join with another directory. */
  readonly wasRemoved: boolean;

  constructor(message: string, wasRemoved: boolean) {
    super(message);
    this.wasRemoved = wasRemoved;
  }
}

/** Time between two rounds if nothing changes, in milliseconds. */
export const SEARCH_MS = 1_000;
/** Minimum time between two rounds, in milliseconds. */
const CALM_MS = 200;
/** The same message is logged again after this time, in milliseconds. */
const REPEAT_MS = 30_000;
/** Maximum number of messages remembered for that, because they contain names and addresses from other nodes. */
const SENTENCES_MAX = 64;
/** Maximum number of reasons in one message. */
const REASONS_MAX = 5;
/** Refusals because of the node to replace: without it, the cluster may still accept this one. */
const aboutReplaced: ReadonlySet<string> = new Set(['UNKNOWN_NODE', 'OTHER_INCARNATION']);
/** Refusals that are based on the registry. */
const aboutRequest: ReadonlySet<string> = new Set(['REMOVED', 'NODE_ID_TAKEN', ...aboutReplaced]);

export class ClusterSearch {
  readonly #deps: ClusterSearchDeps;
  readonly #options: ClusterSearchOptions;
  #request: JoinRequest;
  /** When each message was last logged. */
  readonly #said = new Map<string, number>();
  #joinedMs = Number.NEGATIVE_INFINITY;
  /** Set while a member answers that its cluster is unavailable. That says more than the answers of other addresses. */
  #noQuorum: string | undefined;
  readonly #reachable: ReachableClusters;
  /** Addresses of names that stand for all nodes of the cluster; empty if the options have single hosts. */
  #places: readonly Address[] = [];
  /** The peer address of a restored node that was seen. From then on this node only joins, also if that one is down. */
  #restoredAt: string | undefined;

  constructor(deps: ClusterSearchDeps, options: ClusterSearchOptions) {
    this.#deps = deps;
    this.#options = options;
    this.#request = options.request;
    this.#reachable = new ReachableClusters(deps);
  }

  /** Rejects with a {@link JoinRefusedError}, the signal's reason, or a DiskError of the file PROMISES. */
  async run(): Promise<Found> {
    const { signal, targets } = this.#options;
    const { coordination, gossip, names } = this.#deps;
    // A cluster at the addresses in the options must be seen before this node helps to create one.
    if (coordination !== undefined) await gossip?.meet((await findSeeds(names, targets)).addresses);
    for (;;) {
      signal?.throwIfAborted();
      const found = await this.#round();
      if (found !== undefined) return found;
      await this.#pause();
    }
  }

  async #round(): Promise<Found | undefined> {
    const seen = this.#look();
    this.#restoredAt = seen.find(({ isRestored }) => isRestored === true)?.peerAddress ?? this.#restoredAt;
    const announced = this.#behindNames(this.#clusterMembersIn(seen));
    const clusterMembers = clustersOf(announced).size > 1 ? await this.#reachable.present(announced) : announced;
    const clusters = clustersOf(clusterMembers);
    // With several clusters, none is joined, because a guess could pick the wrong one.
    if (clusters.size > 1) this.#reportManyClusters(clusterMembers);
    const found = clusters.size > 1 ? [] : clusterMembers.map(({ peerAddress }) => peerAddress);
    const contacts = new Set([...found, ...this.#options.knownPeers]);
    // Known addresses may be outdated: other nodes may run there, so the addresses in the options are tried, too.
    const areAll = found.length > 0 || this.#options.targets.length === 0;
    const answer = await this.#askToJoin([...contacts], areAll);
    if (answer !== undefined) return { kind: 'joined', answer };
    if (clusterMembers.length === 0 && (await this.#coordinate(seen))) return { kind: 'make' };
    await this.#lookFurther(seen.length, contacts.size);
    return undefined;
  }

  /** Live nodes with the cluster's name, including this one, and those of this node's former cluster. */
  #look(): readonly GossipMeta[] {
    const { clusterName, clusterId } = this.#request;
    const living = this.#deps.gossip?.living() ?? [];
    const isOwn = (meta: GossipMeta): boolean => clusterId !== undefined && meta.clusterId === clusterId;
    return living.filter((meta) => meta.clusterName === clusterName || isOwn(meta));
  }

  /** Members of clusters; only those of this node's former cluster if any is there. */
  #clusterMembersIn(seen: readonly GossipMeta[]): readonly GossipMeta[] {
    const announced = seen.filter(({ clusterId, nodeId }) => clusterId !== undefined && nodeId > 0);
    const own = announced.filter(({ clusterId }) => clusterId === this.#request.clusterId);
    return own.length > 0 ? own : announced;
  }

  /**
   * Of several clusters, the one behind the configured names. Without them, gossip of separate clusters can mix, for
   * example when a pod gets the former address of a pod of another cluster.
   */
  #behindNames(clusterMembers: readonly GossipMeta[]): readonly GossipMeta[] {
    if (clustersOf(clusterMembers).size < 2 || this.#places.length === 0) return clusterMembers;
    const there = new Set(this.#deps.gossip?.livingAt(this.#places).map(({ incarnation }) => incarnation));
    const named = clusterMembers.filter(({ incarnation }) => there.has(incarnation));
    return named.length > 0 ? named : clusterMembers;
  }

  #reportManyClusters(clusterMembers: readonly GossipMeta[]): void {
    const places = new Map(
      clusterMembers.map(({ clusterId, peerAddress }) => [clusterId, `${clusterId} at ${peerAddress}`]),
    );
    const { clusterName } = this.#request;
    const advice =
      clustersOf(clusterMembers.filter(({ isRestored }) => isRestored === true)).size > 1
        ? 'Their nodes were restored separately. Keep one restored node. Stop the others, empty their data directories, and start them again'
        : 'List only nodes of the right cluster in the option join. If one cluster was created by mistake, stop its nodes';
    this.#reportWait(
      `found ${places.size} clusters named ${clusterName}, so this node joins none of them: ${[...places.values()].sort().join(', ')}. ${advice}`,
    );
  }

  /** Asks one node after the other to admit this one. @param areAll whether there is no other node to ask */
  async #askToJoin(contacts: readonly string[], areAll: boolean): Promise<JoinAnswer | undefined> {
    const refusals: PeerCallError[] = [];
    let noQuorum: string | undefined;
    for (const contact of contacts) {
      try {
        return await this.#deps.ask(contact, joinCall, this.#request);
      } catch (error) {
        if (!(error instanceof PeerCallError)) throw error;
        this.#options.signal?.throwIfAborted();
        const failure = `could not join through the node at ${contact}${error.retryable ? ' yet, trying again' : ''}: ${error.message}`;
        const isDown = error.code === 'UNAVAILABLE';
        const sentence = isDown ? `${failure}. ${this.#quorumAdvice(contact)}` : failure;
        if (isDown) this.#noQuorum = noQuorum = sentence;
        this.#reportWait(sentence);
        if (!error.retryable) refusals.push(error);
      }
    }
    this.#noQuorum = noQuorum;
    // A refusal based on the registry is the same on any node. Other refusals count only if all nodes agree.
    const ofRequest = refusals.find(({ code }) => aboutRequest.has(code));
    const refusal = ofRequest ?? (areAll && refusals.length === contacts.length ? refusals[0] : undefined);
    if (refusal === undefined) return undefined;
    const { nodeId, replaces } = this.#request;
    if (nodeId !== undefined && refusal.code === 'NODE_ID_TAKEN') {
      this.#deps.log.warn('the configured nodeId is taken, so the cluster gives this node a different id', {
        nodeId,
      });
      this.#request = { ...this.#request, nodeId: undefined };
      return undefined;
    }
    if (replaces !== undefined && aboutReplaced.has(refusal.code)) {
      this.#request = { ...this.#request, replaces: undefined };
      return undefined;
    }
    const message = `cluster ${this.#request.clusterName} rejected this node: ${refusal.message}`;
    throw new JoinRefusedError(message, refusal.code === 'REMOVED');
  }

  #quorumAdvice(contact: string): string {
    const { clientAddress = '' } = this.#look().find(({ peerAddress }) => peerAddress === contact) ?? {};
    const ask =
      clientAddress === ''
        ? 'run kvorum health on its machine'
        : `ask it: kvorum health -e ${shellWord(clientAddress)}`;
    return `If this lasts, that node's cluster has no quorum, and new nodes cannot give it one. To see what to do, ${ask}`;
  }

  async #coordinate(seen: readonly GossipMeta[]): Promise<boolean> {
    const { coordination } = this.#deps;
    const { expected } = this.#options;
    if (coordination === undefined) return false;
    if (this.#restoredAt !== undefined) {
      this.#reportWait(
        `waiting for the node at ${this.#restoredAt}, which was restored from a backup: start it. To create an empty cluster instead, restart this node`,
      );
      return false;
    }
    const { incarnation, peerAddress } = this.#request;
    const others = seen.filter(({ expectedNodes }) => expectedNodes === expected);
    const candidates = new Map(others.map((meta) => [meta.incarnation, meta.peerAddress]));
    candidates.set(incarnation, peerAddress);
    if (await coordination.step(candidates)) return true;
    const { holder } = coordination;
    if (candidates.size < expected) {
      this.#reportWait(
        `no cluster found yet; to create a cluster, ${expected} nodes must run; running so far: ${candidates.size}`,
      );
    } else if (holder !== undefined && !candidates.has(holder)) {
      this.#reportWait(
        `a node that began to create the cluster is down, and this node waits for it: start all nodes. If that node is gone for good, empty the data directories of the waiting nodes; they hold no keys yet`,
      );
    } else this.#reportWait(`${candidates.size} nodes are creating a cluster`);
    return false;
  }

  /** Contacts the addresses in the options, to find other nodes. */
  async #lookFurther(seen: number, contacts: number): Promise<void> {
    const { targets } = this.#options;
    const { clock, gossip, names } = this.#deps;
    if (gossip === undefined || targets.length === 0 || clock.nowMs() - this.#joinedMs < SEARCH_MS) return;
    this.#joinedMs = clock.nowMs();
    const { addresses, problems } = await findSeeds(names, targets);
    // A single host may be a node that lost its data and created another cluster.
    if (targets.every(({ kind }) => kind !== 'host')) this.#places = addresses;
    if (addresses.length > 0) gossip.join(addresses);
    if (contacts > 0 || seen > 1) return;
    const places = targets.map(formatJoinTarget).join(', ');
    const reasons = [...problems, ...this.#ownPlace(gossip, addresses), ...this.#obstacles(gossip)].slice(
      0,
      REASONS_MAX,
    );
    const why = reasons.length > 0 ? `, but ${reasons.join('; ')}` : '';
    this.#reportWait(`looking for cluster ${this.#request.clusterName} at ${places}${why}`);
  }

  /** The first node may have been given the same options as the others. */
  #ownPlace({ address: own }: GossipView, addresses: readonly Address[]): readonly string[] {
    const isOwn = addresses.length > 0 && addresses.every((address) => formatAddress(address) === own);
    // Nodes that create a cluster together may share one name, with no other node behind it yet.
    if (!isOwn || this.#deps.coordination !== undefined) return [];
    return [
      'that is the address of this node itself: set the option join to the address of another node, or start the first node with the option bootstrap',
    ];
  }

  /** Why no node of the cluster was found, if known. */
  #obstacles(gossip: GossipView): readonly string[] {
    const { clusterName } = this.#request;
    const names = new Set(gossip.living().map((meta) => meta.clusterName));
    names.delete(clusterName);
    return [
      ...[...names].map((name) => `the cluster there is named ${name}: check the option clusterName`),
      ...[...gossip.failures()].map(([address, reason]) => `${address} ${reason}`),
    ];
  }

  #reportWait(sentence: string): void {
    this.#deps.onWait?.(this.#noQuorum ?? sentence);
    const nowMs = this.#deps.clock.nowMs();
    const saidMs = this.#said.get(sentence);
    if (saidMs !== undefined && nowMs - saidMs < REPEAT_MS) return;
    if (this.#said.size >= SENTENCES_MAX) this.#said.clear();
    this.#said.set(sentence, nowMs);
    this.#deps.log.info(sentence);
  }

  /** Waits for a change in gossip, or for a timeout. */
  async #pause(): Promise<void> {
    const { clock, gossip } = this.#deps;
    const { signal } = this.#options;
    const startMs = clock.nowMs();
    await new Promise<void>((resolve) => {
      const done = (): void => {
        timer.cancel();
        end?.();
        signal?.removeEventListener('abort', done);
        resolve();
      };
      let timer = clock.setTimer(SEARCH_MS, done);
      const end = gossip?.onChange(() => {
        timer.cancel();
        timer = clock.setTimer(Math.max(0, startMs + CALM_MS - clock.nowMs()), done);
      });
      signal?.addEventListener('abort', done);
    });
  }
}

function clustersOf(members: readonly GossipMeta[]): ReadonlySet<string | undefined> {
  return new Set(members.map(({ clusterId }) => clusterId));
}
