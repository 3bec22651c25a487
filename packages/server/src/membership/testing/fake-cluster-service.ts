/** A ClusterService of three nodes in memory whose answers a test sets. It only changes what it shows. */
import { KvorumError } from '@kvorum/protocol';
import type {
  ClusterHealth,
  ClusterMember,
  ClusterService,
  ClusterView,
  MemberHistory,
  NodeHealth,
  RoomAnswer,
  StopAnswer,
  StopQuestion,
} from '../cluster-service.js';
import type { KeyspaceService } from '../keyspace-service.js';
import { type ClusterSettings, readSettings, showSettings, type SettingsChange } from '../../registry/settings.js';
import { FakeGossipKeys } from './fake-gossip-keys.js';

export class FakeClusterService implements ClusterService {
  readonly gossipKeys = new FakeGossipKeys();
  readonly keyspaces: KeyspaceService = {
    ...{ create: noKeyspaces, list: async () => [], describe: noKeyspaces, alter: noKeyspaces, drop: noKeyspaces },
    ...{ rebalance: noKeyspaces, pause: noKeyspaces, resume: noKeyspaces, locate: noKeyspaces },
  };
  view: ClusterView = {
    clusterId: '00000000000000aa',
    name: 'test',
    epoch: 1,
    wantedVoters: 3,
    revision: 12,
    members: [fakeMember(1, { isLeader: true }), fakeMember(2), fakeMember(3)],
    removed: [{ nodeId: 4, incarnation: '00000000000000f4', why: 'replaced' }],
  };
  report: ClusterHealth = {
    status: 'ok',
    summary: 'The cluster is healthy. It keeps working if one voter fails.',
    toleratedFailures: 1,
    toleratesZoneFailure: false,
    nodes: [fakeHealth(1), fakeHealth(2), fakeHealth(3)],
    warnings: [],
    problems: [],
    suggestions: [],
    keyspaces: [],
    isRebalancePaused: false,
  };
  room: RoomAnswer = { hasRoom: true, summary: 'there is room', notes: [] };
  /** The next answers of `canStop`; after them, it says yes. */
  readonly stopAnswers: StopAnswer[] = [];
  histories: readonly MemberHistory[] = [];
  now: ClusterSettings = { history: '1h', historyBytes: '64MiB' };
  /** Requests so far, with their timeouts. */
  readonly asked: (readonly unknown[])[] = [];
  /** The next change fails with this. */
  failure: Error | undefined;

  members(): Promise<ClusterView> {
    return Promise.resolve(this.view);
  }

  health(timeoutMs?: number | string): Promise<ClusterHealth> {
    this.asked.push(['health', timeoutMs]);
    return Promise.resolve(this.report);
  }

  async canStop(question: StopQuestion): Promise<StopAnswer> {
    this.asked.push(['canStop', question]);
    this.#fail();
    return this.stopAnswers.shift() ?? { canStop: true, nodes: [], summary: 'Yes.', obstacles: [] };
  }

  async roomWithout(): Promise<RoomAnswer> {
    return this.room;
  }

  history(sinceMs?: number): Promise<readonly MemberHistory[]> {
    this.asked.push(['history', sinceMs]);
    return Promise.resolve(this.histories);
  }

  promote(nodeId: number, timeoutMs?: number | string): Promise<void> {
    return this.#change('promote', nodeId, timeoutMs, (member) => ({ ...member, membership: 'voter', pin: 'voter' }));
  }

  demote(nodeId: number, timeoutMs?: number | string): Promise<void> {
    return this.#change('demote', nodeId, timeoutMs, (member) => ({
      ...member,
      membership: 'learner',
      pin: 'learner',
    }));
  }

  unpin(nodeId: number): Promise<void> {
    return this.#change('unpin', nodeId, undefined, (member) => ({ ...member, pin: undefined }));
  }

  remove(nodeId: number, timeoutMs?: number | string): Promise<void> {
    return this.#change('remove', nodeId, timeoutMs, () => undefined);
  }

  leave(nodeId: number, timeoutMs?: number | string): Promise<void> {
    return this.#change('leave', nodeId, timeoutMs, () => undefined);
  }

  cancelLeave(nodeId: number): Promise<void> {
    return this.#change('cancelLeave', nodeId, undefined, (member) => ({ ...member, state: 'active' }));
  }

  async transferLeader(to: number, timeoutMs?: number | string): Promise<number> {
    await this.#change('transferLeader', to, timeoutMs, (member) => ({ ...member, isLeader: true }));
    return to;
  }

  async setWantedVoters(wantedVoters: number | 'auto'): Promise<void> {
    this.asked.push(['setWantedVoters', wantedVoters]);
    this.#fail();
    const { hasAutoVoters: _, ...view } = this.view;
    this.view = wantedVoters === 'auto' ? { ...view, hasAutoVoters: true } : { ...view, wantedVoters };
  }

  settings(): Promise<ClusterSettings> {
    return Promise.resolve(this.now);
  }

  async changeSettings(settings: SettingsChange): Promise<ClusterSettings> {
    this.asked.push(['changeSettings', settings]);
    this.#fail();
    this.now = showSettings({ ...readSettings(this.now), ...readSettings(settings) });
    return this.now;
  }

  async #change(
    name: string,
    nodeId: number,
    timeoutMs: number | string | undefined,
    change: (member: ClusterMember) => ClusterMember | undefined,
  ): Promise<void> {
    this.asked.push([name, nodeId, timeoutMs]);
    this.#fail();
    if (!this.view.members.some((member) => member.nodeId === nodeId)) {
      throw new KvorumError('NODE_NOT_FOUND', `no node ${nodeId} in this cluster`, {
        field: 'node',
        mayHaveHappened: false,
      });
    }
    const members = this.view.members.flatMap((member) => {
      const changed = member.nodeId === nodeId ? change(member) : member;
      return changed === undefined ? [] : [changed];
    });
    this.view = { ...this.view, members };
  }

  #fail(): void {
    const { failure } = this;
    this.failure = undefined;
    if (failure !== undefined) throw failure;
  }
}

function noKeyspaces(): Promise<never> {
  return Promise.reject(new Error('use real nodes to test keyspaces'));
}

/** A healthy voter, with the given changes. */
export function fakeMember(nodeId: number, given: Partial<ClusterMember> = {}): ClusterMember {
  return {
    nodeId,
    incarnation: `00000000000000a${nodeId}`,
    peerAddress: `10.0.0.${nodeId}:2380`,
    clientAddress: `10.0.0.${nodeId}:2379`,
    zone: '',
    version: '0.1.0',
    state: 'active',
    membership: 'voter',
    isLeader: false,
    isConnected: true,
    gossip: 'alive',
    ...given,
  };
}

/** The report of a healthy follower, with the given changes. */
export function fakeHealth(nodeId: number, given: Partial<NodeHealth> = {}): NodeHealth {
  return {
    nodeId,
    isReady: true,
    role: 'follower',
    lagEntries: 0,
    syncMs: { p50: 0.5, p99: 2 },
    gossipHealthScore: 0,
    warnings: [],
    problems: [],
    error: undefined,
    ...given,
  };
}
