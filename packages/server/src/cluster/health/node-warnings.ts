/**
 * Health warnings about the nodes. Pure. Every sentence says what to do, and no problem is reported twice: consequences
 * of a missing quorum are left out.
 */
import { hasWarning, type Warning, warn } from '../../env/warnings.js';
import type { AwaitedNode, NodeStats } from '../../membership/calls/call-table.js';
import type { ClusterMember, ClusterView, NodeHealth } from '../../membership/cluster-service.js';
import { isNewerRing, isSameRing, type RingView } from '../../membership/gossip-keys/shared-ring.js';
import { shellWord } from '../../options/shell-word.js';
import { oddUpTo } from '../../options/voters.js';
import { isFreeLearner, isSpare, joinFlag } from './spares.js';
import { counted, listed, mayStillRun, nameOf, roughTime, warnOf } from './words.js';

/** Clocks that differ by more than this cause a warning, in milliseconds. */
const CLOCKS_APART_MS = 10_000;
/** Nodes that run connect within this time, in milliseconds. */
const CONNECT_MS = 5_000;
/** Entries behind the leader that cause a warning. */
const LAGGING_ENTRIES = 10_000;

/**
 * `starting`: it will answer. `gone`: another node runs at its address, so it never will. `stopped`: its machine
 * refuses the connection. `unheard`: no answer at all, as in a network partition. `unresolved`: DNS does not answer.
 * `untrusted`: the TLS handshake fails.
 */
export type Absence = 'starting' | 'gone' | 'stopped' | 'unheard' | 'unresolved' | 'untrusted';

/** A member with its own report. */
export interface Seen extends ClusterMember {
  readonly health: NodeHealth;
  readonly isDiskSlow: boolean;
  readonly ring?: RingView | undefined;
  readonly absence: Absence | undefined;
  /** Also while it answers, but still opens its replicas. */
  readonly isStarting: boolean;
  /** A stopped shard waits for it, so no warning advises removing it. */
  readonly isNeeded: boolean;
  /** It does not answer, but Raft's connection to it works. */
  readonly isOnlyConnected: boolean;
  /** Its silence is no sign that it is down: a node is connected to it, or DNS or TLS has kept the question from it. */
  readonly mayRun: boolean;
  readonly dataDir?: string | undefined;
  readonly links?: NodeStats['links'];
  readonly isLogHung?: boolean | undefined;
  readonly clockAheadMs?: number | undefined;
}

export interface Situation {
  readonly view: ClusterView;
  readonly nodes: readonly Seen[];
  readonly voters: readonly Seen[];
  /** Voters that do not answer. */
  readonly away: readonly Seen[];
  /** Voters that are needed for a quorum. */
  readonly quorum: number;
  /** Enough voters answer, or `default` commits with those that are only connected. */
  readonly hasQuorum: boolean;
  readonly hasLeader: boolean;
  /** Learners that can replace a voter. */
  readonly spares: readonly Seen[];
  /** Nodes that a new cluster waits for; undefined once it has started. */
  readonly awaited: readonly AwaitedNode[] | undefined;
  /** The option `deadNodeGraceMs` of the node that was asked. */
  readonly graceMs?: number | undefined;
}

export function nodeWarnings(situation: Situation): readonly Warning[] {
  return rules.flatMap((rule) => rule(situation));
}

const afterGrace = (ms?: number): string => `after deadNodeGraceMs (${ms ? roughTime(ms) : '10 minutes by default'})`;
const add = (nodes: readonly Seen[]): string => `start a node with ${joinFlag(nodes)} and an empty data directory`;

type Rule = (situation: Situation) => readonly Warning[];

const rules: readonly Rule[] = [
  // First, because it can be the cause of a missing quorum or leader.
  function oldNodes({ nodes }) {
    return nodes.flatMap((node) => {
      if (!isTooOld(node, nodes)) return [];
      const what = `${nameOf(node)} runs a version of kvorum that is too old for this cluster, and is refused`;
      return warnOf(node, 'NODE_TOO_OLD', `${what}: upgrade node ${node.nodeId}; it keeps its data`);
    });
  },
  function newCluster({ nodes, awaited }) {
    if (awaited === undefined) return [];
    // Only one of two nodes connects to the other, and only that one may know the reason.
    const known = [...awaited].sort((a, b) => a.obstacle.length - b.obstacle.length);
    const obstacles = new Map(known.map(({ nodeId, obstacle }) => [nodeId, obstacle]));
    const missing = nodes.flatMap((node) => {
      const obstacle = obstacles.get(node.nodeId);
      return obstacle === undefined ? [] : [`${nameOf(node)}${obstacle === '' ? '' : `, ${obstacle}`}`];
    });
    return warn('CLUSTER_FORMING', waitingToStart(missing.join('; ')));
  },
  function quorum({ nodes, voters, away, quorum, hasQuorum, awaited }) {
    const alive = voters.length - away.length;
    if (hasQuorum || awaited !== undefined) return [];
    if (voters.length === 0)
      return warn(
        'NODE_STARTING',
        'the node that answered has no copy of the data yet: wait, or ask another node (--endpoint)',
      );
    const answer = alive === 1 ? 'answers' : 'answer';
    const count = `${alive} of ${voters.length} voters ${answer}, ${quorum} are needed`;
    const running = away.filter(({ mayRun }) => mayRun);
    if (alive + running.length >= quorum) return warn('NO_QUORUM', `no quorum: ${count}. ${mayStillRun(running)}`);
    if (alive + away.filter(({ isStarting }) => isStarting).length >= quorum)
      return warn('NO_QUORUM', `no quorum: ${count}. Wait for the voters that are starting`);
    const mayBeCutOff = away.filter(({ absence, mayRun }) => mayRun || absence === 'unheard').length >= quorum;
    const ask = mayBeCutOff
      ? ' The others may still work without this node, so first ask one of them (--endpoint).'
      : '';
    const missing = away.filter(({ absence }) => absence !== 'starting' && absence !== 'gone').map(nameOf);
    const start = missing.length === 0 ? '' : ` Start ${listed(missing, 'or')}.`;
    return warn(
      'NO_QUORUM',
      `no quorum: ${count}.${ask}${start} If the missing voters are lost for good, ${howToRecover(nodes.filter((node) => !isAway(node)))}`,
    );
  },
  function awayNodes({ nodes, hasQuorum, spares, awaited, graceMs }) {
    if (awaited !== undefined) return [];
    return nodes.filter(isAway).flatMap((node) => {
      if (isTooOld(node, nodes)) return [];
      if (node.absence === 'starting')
        return warnOf(node, 'NODE_STARTING', `${nameOf(node)} is starting: wait a moment`);
      if (node.state === 'lost') return [];
      if (node.absence === 'gone') {
        const advice = hasQuorum ? wayOut(node, nodes, graceMs) : 'Without a quorum, it cannot be replaced or removed';
        return warnOf(node, 'NODE_GONE', `${nameOf(node)} is gone: ${node.health.error}. ${advice}`);
      }
      if (node.absence === 'untrusted') {
        const advice =
          'compare its peerTlsCert and peerTlsCa with those of the node that you asked (kvorum certs show FILE)';
        return warnOf(node, 'NODE_UNREACHABLE', `TLS with ${nameOf(node)} fails (${node.health.error}): ${advice}`);
      }
      if (!hasQuorum && node.membership === 'voter') return [];
      const what = `${nameOf(node)} does not answer (${node.health.error})`;
      if (node.absence === 'unresolved')
        return warnOf(node, 'NODE_UNREACHABLE', `${what}: check the name servers, and that the node runs`);
      // Gossip needs a moment to notice that a process has ended; its machine knows at once.
      if (node.gossip === 'alive' && node.absence !== 'stopped') {
        const advice =
          node.absence === 'unheard'
            ? `check the network between node ${node.nodeId} and the node that you asked`
            : `wait a moment, then read the log of node ${node.nodeId}`;
        return warnOf(node, 'NODE_UNREACHABLE', `${what}, but gossip says that it is alive: ${advice}`);
      }
      if (node.isOnlyConnected) {
        const advice = 'check its load, and that its peer port takes new connections';
        return warnOf(node, 'NODE_UNREACHABLE', `${what}, but it is still connected: ${advice}`);
      }
      const start = node.absence === 'unheard' ? 'it may still run. If it has stopped, start it' : 'start it';
      if (node.membership !== 'voter') {
        const other = node.isNeeded ? '' : `, or remove it with kvorum remove ${node.nodeId}`;
        return warnOf(node, 'NODE_DOWN', `${what}: ${start}${other}`);
      }
      const [spare] = spares;
      const pinned = nodes.find(({ pin, state, health }) => {
        return pin === 'learner' && state === 'active' && health.error === undefined;
      });
      if (spare !== undefined)
        return warnOf(
          node,
          'NODE_DOWN',
          `${what}: ${start}. If it stays down, ${nameOf(spare)} becomes a voter in its place ${afterGrace(graceMs)}`,
        );
      if (pinned === undefined)
        return warnOf(node, 'NODE_DOWN', `${what}, and no learner can replace it: ${start}, ${newNode(node)}`);
      return warnOf(
        node,
        'NODE_DOWN',
        `${what}: ${start}. The learner, ${nameOf(pinned)}, is pinned in that role and does not take over by itself; to make it a voter: kvorum promote ${pinned.nodeId}`,
      );
    });
  },
  function brokenLinks({ nodes, awaited }) {
    if (awaited !== undefined) return [];
    const up = nodes.filter((node) => !isAway(node) && !isTooOld(node, nodes));
    // Both must have waited, because one of them may just have started.
    const hasWaited = ({ links }: Seen, other: Seen) =>
      links?.some(({ nodeId, brokenMs = 0 }) => nodeId === other.nodeId && brokenMs >= CONNECT_MS);
    const obstacleOf = ({ links }: Seen, other: Seen) => links?.find(({ nodeId }) => nodeId === other.nodeId)?.obstacle;
    const isBroken = (a: Seen, b: Seen): boolean => {
      const reports = [hasWaited(a, b), hasWaited(b, a)];
      return reports.includes(true) && !reports.includes(false);
    };
    return up.flatMap((node) => {
      const others = up.filter((other) => node.nodeId < other.nodeId && isBroken(node, other));
      if (others.length === 0) return [];
      const what = `${nameOf(node)} has no connection to ${listed(others.map(nameOf), 'and')}, although they run`;
      const [obstacle] = others.flatMap((other) => obstacleOf(node, other) ?? obstacleOf(other, node) ?? []);
      const seen = obstacle === undefined ? '' : ` (last attempt: ${obstacle})`;
      return warn(
        'LINK_BROKEN',
        `${what}${seen}: check the firewall, the network and the TLS options of their peer ports`,
      );
    });
  },
  function lostAndLeaving({ nodes, spares }) {
    if (spares.length > 0) return [];
    return nodes.flatMap((node) => {
      if (node.state === 'active' || node.membership !== 'voter') return [];
      const what = node.state === 'lost' ? 'has lost its data and does not vote' : 'is leaving';
      return warnOf(node, 'NO_REPLACEMENT', `${nameOf(node)} ${what}, and no learner can replace it: ${add(nodes)}`);
    });
  },
  function voterCount({ view: { wantedVoters }, nodes, voters }) {
    const count = voters.length;
    if (count === 0) return [];
    const learners = nodes.filter((node) => node.membership !== 'voter' && node.state === 'active' && !isAway(node));
    const candidates = learners.filter(({ pin }) => pin !== 'learner').length;
    if (count < wantedVoters) {
      const missing = wantedVoters - count - candidates;
      const what = `the cluster should have ${wantedVoters} voters, but has ${count}`;
      if (missing <= 0) {
        const who = candidates === 1 ? '1 learner will become a voter' : `${candidates} learners will become voters`;
        // A copy with a damaged value sends no snapshot.
        const isDamaged = voters.some(({ health }) => hasWarning(health, 'VALUES_DAMAGED'));
        const advice = isDamaged ? 'damaged values can prevent that, so mend those first' : 'there is nothing to do';
        return warn('TOO_FEW_VOTERS', `${what}: ${who} after catching up; ${advice}`);
      }
      return warn(
        'TOO_FEW_VOTERS',
        `${what}${candidates > 0 ? `, and only ${counted(candidates, 'learner')} to promote` : ''}: start ${counted(missing, 'more node')} with ${joinFlag(nodes)}, or lower the number of voters with kvorum members --voters ${oddUpTo(count)}`,
      );
    }
    if (count % 2 === 1) return [];
    return warn(
      'EVEN_VOTERS',
      `a cluster of ${count} voters survives no more failures than a cluster of ${count - 1}: use an odd number of voters`,
    );
  },
  function ownWarnings({ nodes }) {
    return nodes.flatMap((node) =>
      node.health.problems.map(({ code, message, openMessage }) => ({
        ...{ code, message: `${nameOf(node)}: ${message}`, nodeId: node.nodeId },
        ...(openMessage && { openMessage: `${nameOf(node)}: ${openMessage}` }),
      })),
    );
  },
  // After the nodes' own warnings, which may name the cause.
  function leader({ nodes, voters, hasQuorum, hasLeader, awaited }) {
    if (hasLeader || awaited !== undefined || !hasQuorum) return [];
    if (voters.some((node) => isTooOld(node, nodes)))
      return warn('NO_LEADER', 'no leader: upgrade the nodes that are too old');
    const advice =
      voters.length > 1
        ? 'check that the voters reach each other on their peer ports'
        : `read the log of ${listed(voters.map(nameOf), 'and')}`;
    return warn(
      'NO_LEADER',
      `no leader: an election usually takes a second or two. If there is still no leader after that, ${advice}`,
    );
  },
  function slowDisks({ nodes }) {
    return nodes.flatMap((node) => {
      if (!node.isDiskSlow) return [];
      const { p99 = 0 } = node.health.syncMs ?? {};
      const what = `slow log syncs on ${nameOf(node)}: 1% take ${Math.round(p99)} ms or more`;
      return warnOf(
        node,
        'SLOW_DISK',
        `${what}. That time includes waiting for CPU. If the node has CPU to spare, use a faster disk, or one that no other program uses`,
      );
    });
  },
  function lagging({ nodes }) {
    return nodes.flatMap((node) => {
      const { lagEntries = 0 } = node.health;
      if (lagEntries <= LAGGING_ENTRIES) return [];
      const entries = lagEntries.toLocaleString('en-US');
      return warnOf(
        node,
        'NODE_BEHIND',
        `${nameOf(node)} is ${entries} entries behind the leader. If the node does not catch up, check its disk, CPU and network`,
      );
    });
  },
  function clocks({ nodes }) {
    const known = nodes.flatMap((node) => (node.clockAheadMs === undefined ? [] : { node, ms: node.clockAheadMs }));
    return known.flatMap(({ node, ms }) => {
      const gaps = known.map((other) => ms - other.ms).filter((gap) => Math.abs(gap) > CLOCKS_APART_MS);
      if (2 * gaps.length <= known.length - 1) return [];
      const [gap = 0] = gaps.sort((a, b) => Math.abs(a) - Math.abs(b));
      const what = `the clock of ${nameOf(node)} is ${roughTime(Math.abs(gap))} ${gap > 0 ? 'ahead of' : 'behind'} other nodes`;
      return warnOf(
        node,
        'CLOCK_WRONG',
        `${what}, so tokens, certificates and keys can expire at the wrong time: synchronize the clocks`,
      );
    });
  },
  function gossipDisagrees({ nodes }) {
    return nodes.flatMap((node) => {
      if (isAway(node) || (node.gossip !== 'dead' && node.gossip !== 'suspect')) return [];
      const taken = node.gossip === 'dead' ? 'says that it is dead' : 'suspects that it is dead';
      return warnOf(
        node,
        'GOSSIP_BLOCKED',
        `${nameOf(node)} answers, but gossip ${taken}: check that its gossip port is open for UDP and TCP, and that gossipProtocol is the same on all nodes`,
      );
    });
  },
  function gossipKeysDiffer({ nodes }) {
    const rings = nodes.flatMap((node) => (node.ring === undefined ? [] : [{ node, ring: node.ring }]));
    const newest = rings.find(({ ring }) => !rings.some((other) => isNewerRing(other.ring, ring)));
    return rings.flatMap(({ node, ring }) => {
      if (newest === undefined || isSameRing(ring, newest.ring)) return [];
      const what = `${nameOf(node)} and ${nameOf(newest.node)} have different gossip keys`;
      return warnOf(
        node,
        'GOSSIP_KEYS_DIFFER',
        `${what}: a key change is still running, or was interrupted. Check with kvorum gossip-keys list. To finish an interrupted change, run its kvorum gossip-keys command again`,
      );
    });
  },
];

/** Says what a new cluster of fixed peers waits for; `missing` lists the nodes, each with its address and reason. */
export function waitingToStart(missing: string): string {
  const rest =
    missing === ''
      ? 'wait a moment'
      : `still missing: ${missing}. Start the nodes that are down. If they are running, check that all nodes have the same option peers and matching peer TLS options, and check the network`;
  return `the new cluster starts when all its nodes have connected once; ${rest}`;
}

/** Without gossip, no node can join, but a node of fixed peers that has lost its data returns as a new one. */
function newNode({ gossip }: Seen): string {
  return gossip === undefined
    ? 'with an empty data directory if its data is lost'
    : 'or start another node with --join';
}

/** Ends with a command that works as it is. */
function howToRecover(survivors: readonly Seen[]): string {
  const paths = new Set(survivors.flatMap(({ dataDir }) => dataDir ?? []));
  const [first] = survivors;
  if (paths.size === 0) {
    const endpoint = first === undefined || first.clientAddress === '' ? '' : ` -e ${shellWord(first.clientAddress)}`;
    return `save the keys that are in memory, to restore them into a new cluster: kvorum backup kvorum.backup --serializable${endpoint}`;
  }
  const names = listed(survivors.map(nameOf), 'and');
  const where =
    survivors.length === 1 ? 'on its machine' : 'with their data directories on one machine, each as a --data-dir,';
  const flags = [...paths].map((path) => ` --data-dir ${shellWord(path)}`).join('');
  return `stop ${names}. Then ${where} see what can be saved: kvorum recover --plan${flags}`;
}

/** What happens to a member that will never answer again. */
function wayOut({ nodeId, membership, isNeeded }: Seen, nodes: readonly Seen[], graceMs?: number): string {
  if (isNeeded) return 'A stopped shard needs its data: if its data directory still exists, start a node with it';
  const successor = nodes.find((node) => node.replaces === nodeId && node.pin !== 'learner' && !isAway(node));
  if (successor !== undefined)
    return `The cluster is replacing node ${nodeId}; kvorum rebalance shows the progress. If that has not begun after a minute: kvorum remove ${nodeId}`;
  if (membership !== 'voter') return `Remove node ${nodeId} from the cluster: kvorum remove ${nodeId}`;
  if (nodes.some(isSpare))
    return `A learner takes the place of node ${nodeId} ${afterGrace(graceMs)}; to do that at once: kvorum remove ${nodeId}`;
  const comes = nodes.find((node) => isFreeLearner(node) && !isAway(node));
  if (comes !== undefined)
    return `The cluster replaces node ${nodeId} with ${nameOf(comes)}, which has to catch up first; there is nothing to do`;
  return `No learner can replace node ${nodeId}: ${add(nodes)}`;
}

/** Whether another node refuses its handshake for its version. It may still answer calls, which need no handshake. */
function isTooOld({ nodeId, absence }: Seen, nodes: readonly Seen[]): boolean {
  const isRefusedBy = ({ links }: Seen) => links?.some((link) => link.nodeId === nodeId && link.isTooOld);
  return absence !== 'stopped' && nodes.some(isRefusedBy);
}

export function isAway({ health }: Seen): boolean {
  return health.error !== undefined;
}
