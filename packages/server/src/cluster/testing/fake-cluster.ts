/**
 * Several nodes' views of one cluster in memory, for tests of the cluster service: a registry, one membership for all
 * shards, instant calls, and a test's own steps in place of the shards' leaders. Its clock moves only while somebody
 * waits.
 */
import { silentLog } from '../../env/silent-log.js';
import { FEATURE_LEVEL_MAX } from '@kvorum/core/kv/feature-level.js';
import { type ConfState, confStateOf } from '@kvorum/core/raft/snapshot.js';
import type { Clock } from '../../env/env.js';
import type { TransferResult } from '../../shard/configuration/membership.js';
import type { ClusterChange, WantedNodeChange } from '../../registry/changes.js';
import { type ClusterRow, EMPTY_REGISTRY, type NodeRow, type Registry } from '../../registry/registry.js';
import { RegistryError } from '../../registry/registry-error.js';
import type { ClusterParts } from '../cluster-parts.js';
import { NodeClusterService } from '../node-cluster-service.js';
import type { NodeStats, NodeIdentity } from '../../membership/calls/call-table.js';
import { PeerCallError } from '../../transport/calls/peer-call-error.js';
import { fakeMember } from '../../membership/testing/fake-cluster-service.js';
import { FakeGossipKeys } from '../../membership/testing/fake-gossip-keys.js';

export class FakeCluster {
  registry: Registry;
  confState: ConfState;
  leader: number | undefined;
  /** The option of the first node, before there is a registry. */
  wantedVoters: number | undefined;
  /** Whether the nodes have heard of a registry. */
  hasRegistry = false;
  /** Nodes that answer at the address of a former one. */
  readonly others = new Map<number, NodeIdentity>();
  /** Nodes that answer no calls yet. */
  readonly starting = new Set<number>();
  /** Nodes that answer no calls. */
  readonly dead = new Set<number>();
  /** Nodes that report a full disk. */
  readonly full = new Set<number>();
  /** Calls between nodes so far. */
  calls = 0;
  /** Called after each write, in place of the shards' leaders. */
  steps: () => void = () => undefined;
  /** A test can make reads of the registry fail. */
  beforeRead = (): Promise<void> => Promise.resolve();
  readonly #services = new Map<number, NodeClusterService>();
  #nowMs = 0;

  constructor(voters: readonly number[], learners: readonly number[] = []) {
    this.confState = confStateOf(voters, learners);
    [this.leader] = voters;
    const rows = [...voters, ...learners].map((nodeId) => [nodeId, rowOf(nodeId)] as const);
    this.registry = {
      revision: 1,
      cluster: {
        format: 1,
        name: 'test',
        wantedVoters: voters.length,
        firstVoters: voters,
        minimumVoters: 1,
      },
      nodes: new Map(rows),
      removed: new Map(),
      unreadable: new Set(),
      placement: EMPTY_REGISTRY.placement,
    };
  }

  service(nodeId: number): NodeClusterService {
    return this.#services.getOrInsertComputed(nodeId, () => new NodeClusterService(this.partsOf(nodeId)));
  }

  /** The node's row as it is now. */
  row(nodeId: number): NodeRow | undefined {
    const { nodes } = this.registry;
    return nodes.get(nodeId);
  }

  wantVoters(change: Pick<ClusterRow, 'wantedVoters' | 'minimumVoters'>): void {
    const { cluster } = this.registry;
    if (cluster !== undefined) this.registry = { ...this.registry, cluster: { ...cluster, ...change } };
  }

  /** Removes the node from all shards and marks its row. */
  retire(nodeId: number): void {
    const { nodes, removed } = this.registry;
    const incarnation = nodes.get(nodeId)?.incarnation ?? '';
    this.registry = {
      ...this.registry,
      nodes: new Map([...nodes].filter(([id]) => id !== nodeId)),
      removed: new Map([...removed, [nodeId, { nodeId, incarnation, why: 'left' }]]),
    };
  }

  partsOf(nodeId: number): ClusterParts {
    return {
      clock: this.#clock(),
      log: silentLog,
      random: { float: () => 0.5 },
      self: {
        ...identityOf(nodeId),
        clusterName: 'test',
        epoch: 1,
        wantedVoters: this.wantedVoters ?? this.confState.voters.length,
        firstSettings: {},
        deadNodeGraceMs: 600_000,
        hasRegistry: () => this.hasRegistry,
        areRightsOn: () => false,
        stats: () => this.#stats(nodeId),
        history: () => ({ startedMs: 1, samples: [], lines: [] }),
        metNodes: () => this.confState.voters.map(rowOf),
      },
      registry: {
        local: () => this.registry,
        read: () => this.beforeRead().then(() => this.registry),
        update: (id, change) => this.#update(id, change),
        setCluster: (change) => this.#setCluster(typeof change === 'function' ? change(this.registry) : change),
        changePlacement: () => Promise.reject(new Error('use real nodes to test keyspaces')),
      },
      shards: {
        systemShard: 0,
        defaultShard: 1,
        membership: () => ({ confState: this.confState, leader: this.leader }),
        isMember: () => true,
        featureLevel: () => FEATURE_LEVEL_MAX,
        haveStopped: () => false,
        transferLeader: (_, to) => Promise.resolve(this.#transfer(nodeId, to)),
      },
      peers: {
        isConnected: (id) => !this.dead.has(id),
        gossipOf: (id) => (this.dead.has(id) ? 'dead' : 'alive'),
        call: async (id, { name, request, answer }, message) => {
          this.calls += 1;
          if (this.starting.has(id))
            throw new PeerCallError('UNKNOWN_CALL', `this node cannot answer ${name} yet`, true);
          const handler = this.dead.has(id) ? undefined : this.service(id).calls.get(name);
          if (handler === undefined) throw new Error('connection refused');
          return answer.decode(await handler(request.encode(message)));
        },
      },
      gossipKeys: new FakeGossipKeys(),
    };
  }

  #stats(nodeId: number): NodeStats {
    const role = nodeId === this.leader ? 'leader' : 'follower';
    const indexes = { leader: this.leader, appliedIndex: 7, lastIndex: 7 };
    const identity = this.others.get(nodeId) ?? identityOf(nodeId);
    const state = { isReady: true, isNoSpace: this.full.has(nodeId) };
    return { ...identity, ...state, role, ...indexes, syncs: undefined, gossipHealthScore: 0, warnings: [] };
  }

  async #update(nodeId: number, change: WantedNodeChange): Promise<NodeRow> {
    const row = this.row(nodeId);
    if (row === undefined) throw new RegistryError('UNKNOWN_NODE', `no node ${nodeId} in this cluster`);
    const changed = { ...row, ...(typeof change === 'function' ? change(row) : change) };
    this.registry = { ...this.registry, nodes: new Map([...this.registry.nodes, [nodeId, changed]]) };
    this.steps();
    return changed;
  }

  async #setCluster(change: ClusterChange) {
    const { cluster } = this.registry;
    if (cluster === undefined)
      throw new RegistryError(
        'NOT_MANAGED',
        'members cannot be changed until the cluster has finished starting or upgrading',
      );
    const changed = { ...cluster, ...change };
    this.registry = { ...this.registry, cluster: changed };
    return changed;
  }

  #transfer(asked: number, to: number): TransferResult {
    if (asked !== this.leader) return { kind: 'refused', reason: 'notLeader', text: 'no leader', leader: this.leader };
    if (this.dead.has(to)) return { kind: 'elsewhere', leader: this.leader };
    this.leader = to;
    return { kind: 'transferred', leader: to };
  }

  #clock(): Clock {
    return {
      nowMs: () => this.#nowMs,
      wallMs: () => 0,
      setTimer: () => ({ cancel: () => undefined }),
      defer: (run) => queueMicrotask(run),
      setInterval: (intervalMs, run) => {
        let isOver = false;
        const next = (): void => {
          if (isOver) return;
          this.#nowMs += intervalMs;
          run();
          setImmediate(next);
        };
        setImmediate(next);
        return { cancel: () => (isOver = true) };
      },
    };
  }
}

function identityOf(nodeId: number): NodeIdentity {
  return { nodeId, incarnation: fakeMember(nodeId).incarnation, clusterId: '00000000000000aa' };
}

function rowOf(nodeId: number): NodeRow {
  const { incarnation, peerAddress, clientAddress, zone, version, state } = fakeMember(nodeId);
  return { nodeId, incarnation, peerAddress, clientAddress, zone, version, state };
}
