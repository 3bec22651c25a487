/**
 * Stops a node that the cluster has removed, or whose data is corrupt; the next start decides whether it joins as a new
 * one (`rejoin.ts`). Also cleans up data that is no longer needed: that of a replaced node, and the promises that the
 * nodes of a new cluster made before it had a registry.
 */
import type { AskPeer } from '../membership/calls/peer-calls.js';
import { checkMembership } from '../membership/join/check-membership.js';
import type { GossipMeta } from '../membership/gossip-meta.js';
import type { NodeDirectory } from '../membership/node-directory.js';
import { isPlaced, type KeyspaceRow, SYSTEM_SHARD } from '../registry/placement.js';
import type { Registry, RemovedRow } from '../registry/registry.js';
import type { RegistryStore } from '../registry/registry-store.js';
import { DiskError, isDiskFull } from '../env/disk.js';
import type { Env, Timer } from '../env/env.js';
import { NodeFailedError } from './errors.js';
import type { NodeData } from './node-data.js';
import type { ShardLoop } from '../shard/shard-loop.js';
import type { CorruptionGuard } from '../shard/state-comparison/corruption-guard.js';
import { isKeptFolder } from '../storage/directory/kept-data.js';
import type { OldData } from '../storage/directory/old-data.js';
import { isOutvoted } from '../storage/stores/corruption-mark.js';

type RemovalReason = RemovedRow['why'];

export interface RemovalWatchDeps {
  readonly env: Pick<Env, 'clock' | 'log'>;
  readonly data: NodeData;
  readonly loop: Pick<ShardLoop, 'all' | 'hasHadLeader'>;
  readonly directory: NodeDirectory;
  readonly registry: RegistryStore;
  readonly ask: AskPeer;
  /** Nodes at the cluster addresses in the options. */
  readonly named: () => Promise<readonly GossipMeta[]>;
  /** Whether the cluster can do without this node's replicas now (`next-to-rejoin.ts`); undefined while they open. */
  readonly mayRejoin: (isOutvoted: boolean) => Promise<boolean | undefined>;
  readonly fail: (error: unknown) => void;
}

export interface RemovalWatchOptions {
  /** How long a node may be silent before the cluster removes it as dead. */
  readonly deadNodeGraceMs: number;
}

/** Time between two checks of the replicas, in milliseconds. */
const CHECK_MS = 1_000;
/**
 * Delay between learning of the removal and stopping, in milliseconds, so that a client that requested the removal from
 * this node gets its response.
 */
const REMOVAL_NOTICE_MS = 250;

/** A shorter wait of a corrupt node is normal: other replicas are opened, elected or repaired. */
const REFUSALS_TO_WARN = 10;

export class RemovalWatch {
  readonly #deps: RemovalWatchDeps;
  readonly #options: RemovalWatchOptions;
  readonly #timers = new Set<Timer>();
  readonly #corruptShards = new Set<number>();
  /** For a corrupt node: how often it had to stay, or that it is finding out. */
  readonly #rejoin = { refusals: 0, wasRefused: false, isAsking: false };
  #isClosed = false;
  #isAsking = false;
  #retiring: Promise<void> | undefined;
  #reason: RemovalReason | undefined;
  #isExpected = false;
  #isUpdating = false;
  #isLooking = false;
  #hasLoggedFullDisk = false;
  /** Consecutive checks that found no leader of any shard. */
  #checksWithoutLeader = 0;

  constructor(deps: RemovalWatchDeps, options: RemovalWatchOptions) {
    this.#deps = deps;
    this.#options = options;
  }

  start(): void {
    const { env, registry } = this.#deps;
    const look = (): void => {
      this.#checkReplicas();
      this.#updateDirectory().catch(this.#deps.fail);
      this.#noticeDeletion().catch(this.#deps.fail);
    };
    this.#timers.add(env.clock.setInterval(CHECK_MS, look, CHECK_MS / 4));
    this.learn(registry.local());
    this.#checkReplicas(true);
  }

  /** Idempotent. */
  close(): void {
    this.#isClosed = true;
    for (const timer of this.#timers) timer.cancel();
  }

  /** Why the cluster has removed this node; undefined if it has not, as far as this node knows. */
  get removal(): RemovalReason | undefined {
    return this.#reason;
  }

  /** Whether this node is corrupt, and has stayed for a while because a shard needs it. */
  get isHeldBack(): boolean {
    return this.#rejoin.refusals >= REFUSALS_TO_WARN;
  }

  /** From now on a removal is intentional, not a failure. */
  expectRemoval(): void {
    this.#isExpected = true;
  }

  /** The registry as applied on this node. */
  learn({ removed }: Registry): void {
    const { data } = this.#deps;
    const own = removed.get(data.nodeId);
    if (own !== undefined) this.#removed(own.why);
    if (this.#retiring === undefined && this.#unneededData() !== undefined) this.#retiring = this.#retireOldData();
  }

  /**
   * Call it if another node says that this one was removed, or if it looks so. As that may be wrong, the cluster is
   * asked.
   */
  suspectRemoval(): void {
    if (this.#isAsking) return;
    this.#isAsking = true;
    this.#askCluster().catch(this.#deps.fail);
  }

  async #askCluster(): Promise<void> {
    const { ask, directory, data } = this.#deps;
    const answer = (await checkMembership(ask, directory.witnesses(), data)) ?? (await this.#askNamed());
    this.#isAsking = false;
    if (answer !== undefined && answer !== 'member') this.#removed(answer);
  }

  /** The known addresses may be outdated, so the ones in the options are asked. */
  async #askNamed(): Promise<RemovalReason | 'member' | undefined> {
    const { ask, directory, data, named } = this.#deps;
    const nodes = (await named()).filter(({ nodeId, incarnation }) => directory.lookup(nodeId) === incarnation);
    const addresses = nodes.map(({ peerAddress }) => peerAddress);
    const answer = await checkMembership(ask, addresses, data);
    if (answer === undefined || answer === 'member') return answer;
    // Saved for the next start, which asks before gossip runs.
    for (const { nodeId, incarnation, peerAddress } of nodes) directory.locate(nodeId, incarnation, peerAddress);
    return answer;
  }

  #checkReplicas(isStarting = false): void {
    const { loop, directory, fail } = this.#deps;
    // Without other nodes, or while they accept no new one, the node continues and reports the problem.
    if (!directory.hasRegistry || directory.peers().size === 0) return;
    // A corrupt placed replica is copied again while the node goes on.
    const shards = [...loop.all].filter(({ shard }) => !isPlaced(shard));
    this.#checksWithoutLeader = shards.some(({ leader }) => leader !== undefined) ? 0 : this.#checksWithoutLeader + 1;
    for (const { shard, guard } of shards) {
      const { corruption } = guard;
      // Without a majority, nobody knows which data is right.
      if (corruption === undefined || corruption.cause === 'noMajority') continue;
      // Until the next check, running gets can finish at other replicas, and the leadership can move.
      if (!isStarting && !this.#corruptShards.has(shard)) {
        this.#corruptShards.add(shard);
        continue;
      }
      const message = `this node's data is corrupt (shard ${shard}: ${corruption.detail}); the node has to join again as a new node`;
      const failure = new NodeFailedError('corrupt', message);
      if (!isStarting) this.#failUnlessNeeded(failure, guard).catch(fail);
      // Without its system shard, a starting node cannot open the replicas for which it would wait.
      else if (corruption.isWaiting !== true || shard === SYSTEM_SHARD) fail(failure);
    }
    // A node outside all shards gets no updates of the registry, so it has to ask.
    if (this.#isLeaving && shards.every(({ isMember }) => !isMember)) this.suspectRemoval();
  }

  async #failUnlessNeeded(failure: NodeFailedError, guard: CorruptionGuard): Promise<void> {
    const { env, fail, mayRejoin } = this.#deps;
    const rejoin = this.#rejoin;
    if (rejoin.isAsking) return;
    rejoin.isAsking = true;
    const mayGo = await mayRejoin(isOutvoted(guard.corruption));
    if (this.#isClosed) return;
    // A voter that has just returned may still be found to differ, and then this node's state decides.
    if (mayGo && !rejoin.wasRefused) {
      await guard.endWait();
      if (!this.#isClosed) fail(failure);
      return;
    }
    rejoin.isAsking = false;
    rejoin.wasRefused = !mayGo;
    if (mayGo !== false) return;
    rejoin.refusals += 1;
    if (rejoin.refusals === REFUSALS_TO_WARN)
      env.log.warn(
        'this node has to join again as a new node, but waits because a shard would lose its majority. Start any nodes that are down, and do not restart this one',
      );
  }

  /**
   * Updates the data directory after the registry has changed. The node works without it, so a full disk only delays
   * it.
   */
  async #updateDirectory(): Promise<void> {
    const { data, directory, env } = this.#deps;
    if (this.#isUpdating || !directory.hasRegistry) return;
    this.#isUpdating = true;
    const hasOthers = directory.peers().size > 0;
    try {
      await directory.saved();
      if (hasOthers) await data.directory.expectOthers();
      await data.directory.forgetIntroductions();
    } catch (error) {
      if (!isDiskFull(error)) throw error;
      if (!this.#hasLoggedFullDisk) {
        env.log.warn('the disk is full, so the format upgrade of the data directory is postponed; free some space', {
          path: error.path,
        });
      }
      this.#hasLoggedFullDisk = true;
    } finally {
      this.#isUpdating = false;
    }
  }

  /** The warning about data that was set aside ends when a person has deleted it. */
  async #noticeDeletion(): Promise<void> {
    const { directory } = this.#deps.data;
    if (this.#isLooking || directory.keptData.length === 0) return;
    this.#isLooking = true;
    try {
      await directory.forgetDeletedData();
    } catch (error) {
      // Such as too many open files. The warning stays until a later try succeeds.
      if (!(error instanceof DiskError)) throw error;
    } finally {
      this.#isLooking = false;
    }
  }

  /** Whether the registry marks this node as leaving. */
  get #isLeaving(): boolean {
    const { registry, data } = this.#deps;
    const { state = 'active' } = registry.local().nodes.get(data.nodeId) ?? {};
    return state !== 'active';
  }

  #removed(why: RemovalReason): void {
    if (this.#reason !== undefined) return;
    this.#reason = why;
    if (this.#isExpected) return;
    const { env, fail, loop } = this.#deps;
    // After so long without a leader the node was removed as dead, and returns like one that was stopped.
    const wasCutOff = !this.#isLeaving && this.#checksWithoutLeader * CHECK_MS >= this.#options.deadNodeGraceMs;
    const removal = loop.hasHadLeader && !wasCutOff ? why : 'away';
    const message = `${reasons[why]}; at its next start, it joins again with a new id`;
    const end = (): void => fail(new NodeFailedError('removed', message, undefined, removal));
    this.#timers.add(env.clock.setTimer(REMOVAL_NOTICE_MS, end));
  }

  /** Moves old data of removed nodes aside. */
  async #retireOldData(): Promise<void> {
    const { data, env, fail, registry } = this.#deps;
    try {
      for (let old = this.#unneededData(); old !== undefined; old = this.#unneededData()) {
        const path = await data.directory.retireOldData(old);
        if (isKeptFolder(path))
          env.log.warn('the old data of this node may have writes that the other nodes lack; see kvorum health', {
            path,
          });
        else env.log.info(oldDataAdvice(registry.local().placement.keyspaces.values()), { path });
      }
      this.#retiring = undefined;
    } catch (error) {
      fail(error);
    }
  }

  #unneededData(): OldData | undefined {
    const { data, registry } = this.#deps;
    const { removed } = registry.local();
    return data.directory.oldData.find(
      ({ node }) => node !== undefined && removed.get(node.nodeId)?.incarnation === node.incarnation,
    );
  }
}

/** After a recovery, a survivor's old data may have the only copy of a keyspace that is not loaded yet. */
export function oldDataAdvice(keyspaces: Iterable<Pick<KeyspaceRow, 'state'>>): string {
  return [...keyspaces].some(({ state }) => state === 'restoring')
    ? 'keep the old data of this node until all keyspaces are loaded: it may have their only copy. To save them, stop this node and give this path as --data-dir to kvorum recover --save FILE'
    : 'the old data of this node is no longer needed; you can delete it';
}

const reasons: Readonly<Record<RemovalReason, string>> = {
  left: 'this node is no longer a member (it left, or was down for days)',
  operator: 'an operator has removed this node from the cluster',
  replaced: 'another node has replaced this node in the cluster',
};
