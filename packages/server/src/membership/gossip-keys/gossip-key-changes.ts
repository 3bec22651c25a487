/**
 * Changes the gossip keys of a running cluster, starting from any node: it changes its own key ring and makes every
 * other node take it over. A step starts only when all nodes have finished the previous one, so that all nodes can
 * always read each other's messages. With force, unreachable nodes are skipped.
 */
import { KvorumError } from '@kvorum/protocol';
import type { Clock } from '../../env/env.js';
import { GossipKeyError, KeyRing } from '../../transport/gossip/key-ring.js';
import { PeerCallError } from '../../transport/calls/peer-call-error.js';
import { ringCall, type RingState, takeRingCall } from '../calls/call-table.js';
import type { AskPeer } from '../calls/peer-calls.js';
import type { ClusterMember } from '../cluster-service.js';
import type { GossipKeys } from './gossip-keys.js';
import type { GossipKeyChange, GossipKeyReport, GossipKeyService, NodeGossipKeys } from './gossip-key-service.js';
import type { RingExchange } from './ring-exchange.js';
import { isNewerRing, isSameRing, viewOfRing } from './shared-ring.js';

/** Time for a node to report its keys, or to take over new ones, in milliseconds. */
export const RING_ANSWER_MS = 3_000;
/**
 * Time between the moment when all nodes encrypt with the new key and the removal of the old one, in milliseconds, for
 * messages in flight.
 */
export const ARRIVAL_MS = 1_000;

export interface GossipKeyChangesDeps {
  readonly clock: Clock;
  readonly keys: GossipKeys;
  readonly exchange: RingExchange;
  readonly members: () => Promise<readonly ClusterMember[]>;
  /** With {@link RING_ANSWER_MS} as time limit. */
  readonly ask: AskPeer;
  /** Called when the disk fails. */
  readonly fail: (error: unknown) => void;
}

/** @param unfinished the state to report if a node does not follow */
type Step = (edit: (ring: KeyRing) => void, unfinished: string) => Promise<void>;

type Member = Pick<ClusterMember, 'nodeId' | 'peerAddress'>;
type Seen = Member & ({ readonly ringState: RingState } | { readonly error: string });

export class GossipKeyChanges implements GossipKeyService {
  readonly #deps: GossipKeyChangesDeps;
  readonly #nodeId: number;
  #isBusy = false;

  constructor(deps: GossipKeyChangesDeps, nodeId: number) {
    this.#deps = deps;
    this.#nodeId = nodeId;
  }

  async list(): Promise<GossipKeyReport> {
    return this.#report(await this.#askAll((to) => this.#deps.ask(to, ringCall, {})));
  }

  install(key: string, change: GossipKeyChange = {}): Promise<GossipKeyReport> {
    return this.#inSteps(change, (step) => step((ring) => ring.install(key), 'not all nodes have the new key yet'));
  }

  use(fingerprint: string, change: GossipKeyChange = {}): Promise<GossipKeyReport> {
    return this.#inSteps(change, (step) =>
      step((ring) => ring.use(fingerprint), 'not all nodes encrypt with the new key yet'),
    );
  }

  remove(fingerprint: string, change: GossipKeyChange = {}): Promise<GossipKeyReport> {
    return this.#inSteps(change, (step) =>
      step((ring) => ring.remove(fingerprint), 'not all nodes have removed the key'),
    );
  }

  rotate(key: string, change: GossipKeyChange = {}): Promise<GossipKeyReport> {
    const { clock, keys } = this.#deps;
    return this.#inSteps(change, async (step, seen) => {
      // If all nodes already have the new key from their options, it is never sent encrypted with the old key, which
      // may have leaked.
      const isKnown = seen.every((node) => canRead(node, key));
      if (!isKnown) {
        await step(
          (ring) => ring.install(key),
          'nodes still encrypt with the old key, because not all have the new one',
        );
      }
      const use = (ring: KeyRing): void => {
        // Otherwise the previous step installed the key. If somebody has removed it since, `use` fails.
        if (isKnown) ring.install(key);
        ring.use(key);
      };
      await step(use, 'nodes still accept the old key, because not all encrypt with the new one');
      if (keys.shared.keys.length === 1) return;
      await new Promise<void>((resolve) => clock.setTimer(ARRIVAL_MS, resolve));
      const removeOthers = (ring: KeyRing): void => {
        for (const other of ring.keys) if (other !== key) ring.remove(other);
      };
      await step(removeOthers, 'nodes encrypt with the new key, but not all have removed the old one');
    });
  }

  /** Takes steps, each on all nodes before the next; one change at a time. */
  async #inSteps(
    change: GossipKeyChange,
    run: (step: Step, seen: readonly Seen[]) => Promise<void>,
  ): Promise<GossipKeyReport> {
    if (this.#isBusy)
      throw new KvorumError(
        'TOO_MANY_REQUESTS',
        `node ${this.#nodeId} is already changing the gossip keys; try again when it is done`,
      );
    this.#isBusy = true;
    try {
      let seen = await this.#gather(change, 'nothing was changed');
      await run(async (edit, unfinished) => {
        if (await this.#edit(edit)) seen = await this.#gather(change, unfinished);
      }, seen);
      return this.#report(seen);
    } catch (error) {
      if (error instanceof GossipKeyError) throw new KvorumError('INVALID_ARGUMENT', error.message, { field: 'key' });
      if (!(error instanceof KvorumError)) this.#deps.fail(error);
      throw error;
    } finally {
      this.#isBusy = false;
    }
  }

  /** Changes the ring of this node; false if nothing changes. */
  async #edit(edit: (ring: KeyRing) => void): Promise<boolean> {
    const { keys } = this.#deps;
    const { generation, keys: old } = keys.shared;
    const ring = new KeyRing(old);
    edit(ring);
    if (ring.keys.join() === old.join()) return false;
    const changed = { generation: generation + 1, keys: ring.keys };
    await keys.take(changed);
    if (isSameRing(keys.view, viewOfRing(changed))) return true;
    const message = 'another node is changing gossip keys too; run the command again when that is done';
    throw new KvorumError('MEMBERSHIP_REFUSED', message);
  }

  /** Resolves when every node has this node's ring, except those skipped by force. */
  async #gather({ isForced = false }: GossipKeyChange, unfinished: string): Promise<readonly Seen[]> {
    const { exchange, keys } = this.#deps;
    let seen = await this.#spread();
    const newer = seen.find((node) => 'ringState' in node && isNewerRing(node.ringState, exchange.ringState));
    if (newer !== undefined) {
      // This node was away when keys were changed, or another node is changing them now.
      await exchange.follow(newer.nodeId).catch(ignoreNoAnswer);
      seen = await this.#spread();
    } else if (
      keys.shared.generation === 0 &&
      seen.some((node) => 'ringState' in node && !isSameRing(node.ringState, exchange.ringState))
    ) {
      // The nodes started with different keys, or another order: from now on they use those of this one.
      await keys.take({ ...keys.shared, generation: 1 });
      seen = await this.#spread();
    }
    if (exchange.lacking !== undefined) {
      const message = `other nodes encrypt with a gossip key (fingerprint ${exchange.lacking}) that node ${this.#nodeId} does not have: run the command with another --endpoint, or first add the key to the gossipKeysFile of node ${this.#nodeId}`;
      throw new KvorumError('MEMBERSHIP_REFUSED', message, { mayHaveHappened: false });
    }
    const apart = seen.flatMap((node) => this.#problemOf(node));
    if (apart.length === 0 || isForced) return seen;
    const advice =
      'Run the command again when all nodes are ready. Or use --force to skip the failing nodes; they may then be cut off from gossip until you put the new key into their gossipKeysFile';
    throw new KvorumError('MEMBERSHIP_REFUSED', `${unfinished}: ${apart.join('; ')}. ${advice}`);
  }

  #spread(): Promise<readonly Seen[]> {
    return this.#askAll((to) => this.#deps.ask(to, takeRingCall, { from: this.#nodeId }));
  }

  #problemOf(node: Seen): readonly string[] {
    const name = `node ${node.nodeId} (${node.peerAddress})`;
    if ('error' in node) return [`the request to ${name} failed (${node.error})`];
    return isSameRing(node.ringState, this.#deps.exchange.ringState)
      ? []
      : [`${name} has not received the change yet (its keys: ${node.ringState.keys.join(', ')})`];
  }

  /**
   * The answers of all members, including this node. Lost nodes are skipped, because they can only return under a new
   * id.
   */
  async #askAll(ask: (to: string) => Promise<RingState>): Promise<readonly Seen[]> {
    const members = (await this.#deps.members()).filter(({ state }) => state !== 'lost');
    return Promise.all(members.map((member) => this.#askOne(member, ask)));
  }

  async #askOne({ nodeId, peerAddress }: Member, ask: (to: string) => Promise<RingState>): Promise<Seen> {
    const { exchange } = this.#deps;
    if (nodeId === this.#nodeId) return { nodeId, peerAddress, ringState: exchange.ringState };
    try {
      return { nodeId, peerAddress, ringState: await ask(peerAddress) };
    } catch (error) {
      if (!(error instanceof PeerCallError)) throw error;
      const isUnknown = error.code === 'UNKNOWN_CALL';
      return { nodeId, peerAddress, error: isUnknown ? 'it is starting, or has no gossip keys' : error.message };
    }
  }

  #report(seen: readonly Seen[]): GossipKeyReport {
    const { exchange } = this.#deps;
    const nodes = seen.map((node): NodeGossipKeys => {
      const { nodeId, peerAddress } = node;
      if ('error' in node) return { nodeId, peerAddress, keys: [], extras: [], error: node.error };
      const { keys, extras } = node.ringState;
      return { nodeId, peerAddress, keys, extras, error: undefined };
    });
    return {
      nodes,
      isSame: seen.every((node) => 'ringState' in node && isSameRing(node.ringState, exchange.ringState)),
    };
  }
}

/** A node that does not answer cannot be checked, so it is ignored; only a forced change continues without it. */
function canRead(node: Seen, key: string): boolean {
  if ('error' in node) return true;
  const [fingerprint = ''] = new KeyRing([key]).fingerprints;
  return [...node.ringState.keys, ...node.ringState.extras].includes(fingerprint);
}

function ignoreNoAnswer(error: unknown): void {
  if (!(error instanceof PeerCallError)) throw error;
}
