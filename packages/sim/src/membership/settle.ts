/**
 * The phase after the faults, for clusters that manage their own membership: the cluster is created if it was not, and
 * gets the members that it should have.
 */
import type { ClusterView } from '@kvorum/server/internal/membership/cluster-service.js';
import { KvorumError } from '@kvorum/protocol';
import type { Knobs } from '../knobs.js';
import type { Machine } from '../machine/machine.js';
import type { RecoveryDeps } from '../recovery.js';
import type { SimCluster } from '../sim-cluster.js';
import { type RunningNodes, unsettled } from './unsettled.js';

const ASK_EVERY_MS = 500;
/** New nodes find the cluster, copy the data and become voters, during the load. */
const SETTLING_MS_MAX = 30_000;
/** Gossip between distant places probes a member every 5 s at most, and false members slow it down. */
const WAN_SETTLING_MS_MAX = 120_000;

/**
 * Nodes that could not create a cluster during the faults do so now. It accepts writes after its first voters have
 * joined.
 */
const FOUNDING_MS_MAX = 30_000;

/**
 * Waits for a cluster that has executed no write yet. It may be new, and then refuses writes until its first voters
 * have joined.
 */
export async function awaitFounding({ cluster, history, violate, until }: RecoveryDeps): Promise<void> {
  const { queue } = cluster;
  const untilMs = queue.nowMs + FOUNDING_MS_MAX;
  if (!(await until(() => history.written > 0 || queue.nowMs >= untilMs)) || history.written > 0) return;
  violate('membership settles', `no cluster was made, or it takes no writes, ${FOUNDING_MS_MAX} ms after the healing`);
}

export async function settleMembers(
  deps: RecoveryDeps,
  { deadNodeGraceMs, gossipPreset }: Pick<Knobs, 'deadNodeGraceMs' | 'gossipPreset'>,
): Promise<void> {
  const { cluster, counts, violate, until } = deps;
  const { queue } = cluster;
  const fromMs = queue.nowMs;
  const untilMs = fromMs + deadNodeGraceMs + (gossipPreset === 'wan' ? WAN_SETTLING_MS_MAX : SETTLING_MS_MAX);
  let missing: string | undefined = 'nobody tells who is a member';
  const ask = (): void => {
    if (missing === undefined || queue.nowMs >= untilMs) return;
    askLeader(cluster, (view) => {
      missing = unsettled(view, runningNodes(cluster));
      queue.after(0, () => restartStrandedFounder(cluster, view));
    });
    queue.after(ASK_EVERY_MS, ask);
  };
  ask();
  if (!(await until(() => missing === undefined || queue.nowMs >= untilMs))) return;
  counts.add('ms until members were as wanted', Math.round(queue.nowMs - fromMs));
  if (missing !== undefined) violate('membership settles', `${queue.nowMs - fromMs} ms after the healing: ${missing}`);
}

/**
 * A removed node without `join` cannot confirm its removal if all members have moved. As the manual says, the operator
 * restarts it: every second start of the first machine has `join`.
 */
function restartStrandedFounder({ machines, addresses }: SimCluster, { members }: ClusterView): void {
  const isMember = ({ nodeId }: Machine): boolean => members.some((member) => member.nodeId === nodeId);
  const founder = machines.find((machine) => machine.isUp && machine.hasBootstrap && !isMember(machine));
  if (founder === undefined || !machines.filter(isMember).every(({ name }) => addresses.hasMoved(name))) return;
  founder.kill();
  founder.start();
}

function askLeader(cluster: SimCluster, onView: (view: ClusterView) => void): void {
  const { node, processor } = cluster.leader() ?? {};
  processor?.input(() => {
    node?.cluster.members().then(onView, (error: unknown) => {
      if (!(error instanceof KvorumError)) throw error;
    });
  });
}

function runningNodes({ machines }: SimCluster): RunningNodes {
  const running = machines.filter(({ isUp, isDoomed }) => isUp && !isDoomed);
  const sound = running.filter(({ misreader }) => !misreader.hasMisread);
  const systemLearners = sound.filter(({ node }) =>
    node?.status().shards.some(({ keyspace, role }) => keyspace === 'system' && role === 'learner'),
  );
  return { running: idsOf(running), sound: idsOf(sound), systemLearners: idsOf(systemLearners) };
}

function idsOf(machines: readonly Machine[]): ReadonlySet<number> {
  return new Set(machines.map(({ nodeId }) => nodeId));
}
