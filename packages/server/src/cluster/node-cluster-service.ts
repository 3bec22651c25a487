/**
 * The cluster service of a node: combines what the node sees with the reports of other nodes, and writes changes to the
 * registry.
 */
import type { Duration } from '@kvorum/client/internal/base/quantity.js';
import { KvorumError } from '@kvorum/protocol';
import type { Survey } from './health/recent-health.js';
import { waitUntil } from '../env/wait-until.js';
import { healthCall, historyCall, transferCall } from '../membership/calls/call-table.js';
import { type AnswerCall, answerCall } from '../membership/calls/peer-calls.js';
import type {
  ClusterHealth,
  ClusterService,
  ClusterView,
  MemberHistory,
  RoomAnswer,
  StopAnswer,
  StopQuestion,
} from '../membership/cluster-service.js';
import type { GossipKeyService } from '../membership/gossip-keys/gossip-key-service.js';
import { RegistryError } from '../registry/registry-error.js';
import {
  type ClusterSettings,
  readSettings,
  showSettings,
  suggestSettings,
  type SettingsChange,
} from '../registry/settings.js';
import { readTimeout } from '../options/timeout.js';
import type { ClusterParts } from './cluster-parts.js';
import { viewOf } from './cluster-view.js';
import { answerStop, askedNodes } from './health/can-stop.js';
import { diagnose, withoutTolerance } from './health/diagnose.js';
import { nodeSuggestions } from './health/node-suggestions.js';
import { roomWarnings, waitingForRoom } from './health/room-warnings.js';
import { suggestHosts } from './health/shared-hosts.js';
import { lacksShards, reportsOf } from './keyspaces/keyspace-view.js';
import { NodeKeyspaceService } from './keyspaces/node-keyspace-service.js';
import { LeaderTransfer } from './leader-transfer.js';
import {
  HEALTH_MS_DEFAULT,
  HEALTHS_MAX,
  MEMBER_CHANGE_MS_DEFAULT,
  MEMBER_CHANGES_MAX,
  REGISTRY_WAIT_MS,
} from './limits.js';
import { MemberChanges } from './member-changes.js';
import { explainRegistryError } from './member-errors.js';
import { roomWithout } from './room-without.js';
import { fetchHistory, fetchWithClock } from './health/fetch-stats.js';
import { suggestVoters } from '../placement/voter-count.js';

export class NodeClusterService implements ClusterService {
  readonly gossipKeys: GossipKeyService;
  readonly keyspaces: NodeKeyspaceService;
  /** Calls from the services of other nodes, by name. */
  readonly calls: ReadonlyMap<string, AnswerCall>;
  readonly #parts: ClusterParts;
  readonly #changes: MemberChanges;
  readonly #transfer: LeaderTransfer;
  /** Running health reports, by time limit. */
  readonly #reports = new Map<number | undefined, Promise<ClusterHealth>>();
  #underWay = 0;

  constructor(parts: ClusterParts) {
    this.#parts = parts;
    this.gossipKeys = parts.gossipKeys;
    this.keyspaces = new NodeKeyspaceService(parts);
    this.#changes = new MemberChanges(parts, this);
    this.#transfer = new LeaderTransfer(parts);
    this.calls = new Map([
      answerCall(historyCall, ({ sinceMs }) => parts.self.history(sinceMs)),
      answerCall(healthCall, ({ withReplicas }) => parts.self.stats(withReplicas)),
      answerCall(transferCall, ({ to }) => this.#transfer.answer(to)),
    ]);
  }

  members(): Promise<ClusterView> {
    return Promise.resolve(viewOf(this.#parts, this.#parts.registry.local()));
  }

  /**
   * Callers that ask at the same time share one report: a node answers few calls at a time, and would look unreachable
   * otherwise.
   */
  async health(timeout?: Duration): Promise<ClusterHealth> {
    const timeoutMs = timeout === undefined ? undefined : readTimeout(timeout);
    const known = this.#reports.get(timeoutMs);
    if (known !== undefined) return known;
    if (this.#reports.size >= HEALTHS_MAX) {
      throw new KvorumError(
        'TOO_MANY_REQUESTS',
        `too many concurrent health requests; allowed: ${HEALTHS_MAX}; try again in a moment`,
      );
    }
    const report = this.survey(timeoutMs)
      .then(({ health }) => health)
      .finally(() => this.#reports.delete(timeoutMs));
    this.#reports.set(timeoutMs, report);
    return report;
  }

  /** Asks every node. */
  async survey(timeoutMs?: number): Promise<Survey> {
    const view = await this.members();
    const asked = view.members.map(
      async (member) => [member.nodeId, await fetchWithClock(this.#parts, member, timeoutMs)] as const,
    );
    // From before the answers, which may not have a keyspace that is newer.
    const registry = this.#parts.registry.local();
    const answers = new Map(await Promise.all(asked));
    const { isPaused } = registry.placement;
    const reports = reportsOf(answers);
    const placed = { keyspaces: this.keyspaces.describeAll(registry, reports), isRebalancePaused: isPaused };
    const resume = isPaused ? ['moves of replicas are paused. To allow them again: kvorum rebalance --resume'] : [];
    const isWarned = placed.keyspaces.some(({ movesLeft }) => movesLeft > 0);
    const votes = this.keyspaces.votes(registry, reports).serving;
    const suggestions = [
      ...suggestSettings(registry.cluster),
      ...suggestVoters(registry),
      ...suggestHosts(votes, view.members),
      ...(isWarned ? [] : resume),
      ...nodeSuggestions(answers),
      ...view.members.flatMap(({ nodeId, state }) =>
        state === 'leaving' ? `node ${nodeId} is leaving the cluster. To keep it: kvorum leave --cancel ${nodeId}` : [],
      ),
    ];
    const planned = { ...registry, placement: this.keyspaces.planOf(registry) };
    const waiting = waitingForRoom(planned);
    const room = { waiting: waiting.map(({ row }) => row.id), warnings: roomWarnings(planned, waiting, reports) };
    const shards = { votes, areRightsOn: this.#parts.self.areRightsOn(), room };
    const diagnosis = diagnose(view, answers, placed, shards, this.#parts.self.deadNodeGraceMs);
    const isOld = lacksShards(this.#parts.self.nodeId, registry.placement, reports);
    const health = { ...(isOld ? withoutTolerance(diagnosis) : diagnosis), suggestions };
    return { health, reports, placement: registry.placement };
  }

  async canStop(question: StopQuestion = {}): Promise<StopAnswer> {
    const isCurrent = await this.#updateRegistry();
    const registry = this.#parts.registry.local();
    const nodes = askedNodes(question, viewOf(this.#parts, registry).members);
    const reports = await this.keyspaces.askAll(registry);
    const answer = answerStop(this.keyspaces.votes(registry, reports), reports, nodes, Boolean(question.erase));
    // An old copy of the registry may lack shards, so it can only prove a no.
    if (isCurrent || !answer.canStop) return answer;
    const message = 'this node cannot read the current list of shards; try again in a moment, or ask another node';
    throw new KvorumError('UNAVAILABLE', message, { mayHaveHappened: false });
  }

  async roomWithout(nodeIds: readonly number[]): Promise<RoomAnswer> {
    const { registry } = this.#parts;
    const nodes = askedNodes({ nodes: nodeIds }, viewOf(this.#parts, registry.local()).members);
    const hasKeyspaces = registry.local().placement.keyspaces.size > 0;
    const reports = hasKeyspaces ? await this.keyspaces.askAll(registry.local()) : new Map();
    return roomWithout(registry.local(), reports, nodes);
  }

  async history(sinceMs = 0): Promise<readonly MemberHistory[]> {
    const { members } = await this.members();
    return Promise.all(members.map((member) => fetchHistory(this.#parts, member, sinceMs, HEALTH_MS_DEFAULT)));
  }

  promote(nodeId: number, timeoutMs: Duration = MEMBER_CHANGE_MS_DEFAULT): Promise<void> {
    return this.#change(() => this.#changes.promote(nodeId, readTimeout(timeoutMs)));
  }

  demote(nodeId: number, timeoutMs?: Duration): Promise<void> {
    return this.#change(() => this.#changes.demote(nodeId, readIfGiven(timeoutMs)));
  }

  unpin(nodeId: number): Promise<void> {
    return this.#change(() => this.#changes.unpin(nodeId));
  }

  remove(nodeId: number, timeoutMs?: Duration): Promise<void> {
    return this.#change(() => this.#changes.takeOut(nodeId, 'lost', readIfGiven(timeoutMs)));
  }

  leave(nodeId: number, timeoutMs?: Duration): Promise<void> {
    return this.#change(() => this.#changes.takeOut(nodeId, 'leaving', readIfGiven(timeoutMs)));
  }

  cancelLeave(nodeId: number): Promise<void> {
    return this.#change(() => this.#changes.cancelLeave(nodeId));
  }

  /** For this node before it stops: like `leave`, but if it does not succeed in time, the node stays a member. */
  leaveOnStop(): Promise<void> {
    return this.#change(() => this.#changes.leaveOnStop(this.#parts.self.nodeId), 0);
  }

  async transferLeader(to: number, timeoutMs: Duration = MEMBER_CHANGE_MS_DEFAULT): Promise<number> {
    await this.#change(() => this.#transfer.handTo(to, readTimeout(timeoutMs)));
    return to;
  }

  setWantedVoters(wantedVoters: number | 'auto'): Promise<void> {
    return this.#change(() => this.#changes.setWantedVoters(wantedVoters));
  }

  settings(): Promise<ClusterSettings> {
    return this.#change(async () => {
      const { cluster } = await this.#parts.registry.read(true);
      return showSettings(cluster ?? this.#parts.self.firstSettings);
    });
  }

  changeSettings(settings: SettingsChange): Promise<ClusterSettings> {
    return this.#change(async () => showSettings(await this.#parts.registry.setCluster(readSettings(settings))));
  }

  /** Resolves with true when the local registry has every change from before the call. */
  async #updateRegistry(): Promise<boolean> {
    try {
      await this.#parts.registry.read(true);
      return true;
    } catch (error) {
      if (error instanceof RegistryError) return false;
      throw error;
    }
  }

  /** A new cluster serves keys a moment before it has a registry. Readiness cannot wait for that: an upgrade may take days. */
  async #change<T>(run: () => Promise<T>, waitMs = REGISTRY_WAIT_MS): Promise<T> {
    if (this.#underWay >= MEMBER_CHANGES_MAX) {
      const message = `too many membership changes at once on this node; allowed: ${MEMBER_CHANGES_MAX}`;
      throw new KvorumError('TOO_MANY_REQUESTS', message, { mayHaveHappened: false });
    }
    this.#underWay += 1;
    try {
      const { clock, registry } = this.#parts;
      const hasRegistry = (): boolean => registry.local().cluster !== undefined;
      if (!hasRegistry()) await waitUntil(clock, clock.nowMs() + waitMs, hasRegistry);
      return await run();
    } catch (error) {
      throw explainRegistryError(error);
    } finally {
      this.#underWay -= 1;
    }
  }
}

function readIfGiven(timeout: Duration | undefined): number | undefined {
  return timeout === undefined ? undefined : readTimeout(timeout);
}
