/**
 * Faults of the network: links cut in one or both directions, splits, bridges, chains, an isolated leader, links cut
 * and repaired in random order, resets, slow links, outages of all links. And the partial connectivity of the OmniPaxos
 * paper (EuroSys 2023): quorum loss, constrained election, chain.
 */
import type { FaultKind } from '../knobs.js';
import { integerIn, pick, shuffled, spread } from '../world/chance.js';
import type { FaultyCluster } from './cluster-faults.js';

type NetworkFault =
  | 'cutOneWay'
  | 'splitNodes'
  | 'bridge'
  | 'chain'
  | 'isolateLeader'
  | 'outage'
  | 'swizzle'
  | 'resetLink'
  | 'slowLink'
  | 'quorumLoss'
  | 'constrainedElection';

type Direction = readonly [from: string, to: string];

/** Longer than most leases of a run. */
const OUTAGE_MS = [2000, 8000] as const;

/** Each node reaches only its two neighbors. */
export function chainCuts(names: readonly string[]): Direction[] {
  return names.flatMap((name, i) => bothWays([name], names.slice(i + 2)));
}

/**
 * Each node reaches only the hub. With five nodes, a leader that is not the hub has lost its quorum, but still has a
 * follower.
 */
export function hubCuts(others: readonly string[]): Direction[] {
  return others.flatMap((name, i) => bothWays([name], others.slice(i + 1)));
}

/** The leader reaches nobody, and the others reach only the hub: only the hub can be elected. */
export function constrainedCuts(others: readonly string[], hub: string, leader: string): Direction[] {
  return [...hubCuts(others), ...bothWays([leader], [hub])];
}

/** Each function returns whether it injected a fault. */
export const networkFaults: Record<NetworkFault & FaultKind, (cluster: FaultyCluster) => boolean> = {
  cutOneWay(cluster) {
    const [from, to] = shuffled(cluster.random, namesOf(cluster));
    return from !== undefined && to !== undefined && cutForAWhile(cluster, [[from, to]]);
  },
  splitNodes(cluster) {
    const names = shuffled(cluster.random, namesOf(cluster));
    if (names.length < 2) return false;
    const size = integerIn(cluster.random, 1, names.length - 1);
    return cutForAWhile(cluster, bothWays(names.slice(0, size), names.slice(size)));
  },
  bridge(cluster) {
    const [, ...names] = shuffled(cluster.random, namesOf(cluster));
    const half = names.length >> 1;
    return half > 0 && cutForAWhile(cluster, bothWays(names.slice(0, half), names.slice(half)));
  },
  chain(cluster) {
    const far = chainCuts(shuffled(cluster.random, namesOf(cluster)));
    return far.length > 0 && cutForAWhile(cluster, far);
  },
  quorumLoss: (cluster) => aroundHub(cluster, hubCuts),
  constrainedElection: (cluster) => aroundHub(cluster, constrainedCuts),
  isolateLeader(cluster) {
    const leader = cluster.leader()?.name;
    const others = namesOf(cluster).filter((name) => name !== leader);
    if (leader === undefined || others.length === 0) return false;
    const cuts = bothWays([leader], others);
    // Everything, one direction only, or all but one node.
    const kind = integerIn(cluster.random, 0, 3);
    if (kind === 0)
      return cutForAWhile(
        cluster,
        cuts.filter(([from]) => from === leader),
      );
    if (kind === 1)
      return cutForAWhile(
        cluster,
        cuts.filter(([, to]) => to === leader),
      );
    const spared = kind === 2 ? pick(cluster.random, others) : undefined;
    return cutForAWhile(
      cluster,
      cuts.filter((cut) => spared === undefined || !cut.includes(spared)),
    );
  },
  outage(cluster) {
    const cuts = hubCuts(namesOf(cluster));
    return cuts.length > 0 && cutForAWhile(cluster, cuts, integerIn(cluster.random, ...OUTAGE_MS));
  },
  swizzle(cluster) {
    const { network, random, knobs } = cluster;
    const names = namesOf(cluster);
    if (names.length < 2) return false;
    const chosen = shuffled(random, names).slice(0, integerIn(random, 1, names.length));
    const forMs = cluster.duration();
    cluster.log(`swizzle ${chosen.join(' ')} for ${forMs}`);
    const each = (run: (direction: Direction) => void) => (name: string) => {
      const at = random.float() * forMs;
      cluster.later(at, () =>
        bothWays(
          [name],
          names.filter((other) => other !== name),
        ).forEach(run),
      );
    };
    chosen.forEach(each(([from, to]) => network.cut(from, to)));
    cluster.later(forMs + knobs.heartbeatMs, () => chosen.forEach(each(([from, to]) => network.mend(from, to))));
    return true;
  },
  resetLink(cluster) {
    const [a, b] = shuffled(cluster.random, namesOf(cluster));
    if (a === undefined || b === undefined) return false;
    cluster.log(`reset ${a} ${b}`);
    return cluster.network.resetLink(a, b) > 0;
  },
  slowLink(cluster) {
    const { random, timing, queue } = cluster;
    const [a, b] = shuffled(random, namesOf(cluster));
    if (a === undefined || b === undefined) return false;
    const key = `${a} ${b}`;
    const ms = spread(random, 5, 1000);
    const forMs = cluster.duration();
    cluster.log(`link ${key} slower by ${ms} for ${forMs}`);
    timing.slow.set(key, ms);
    queue.after(forMs, () => timing.slow.delete(key));
    return true;
  },
};

function aroundHub(
  cluster: FaultyCluster,
  cutsOf: (others: readonly string[], hub: string, leader: string) => Direction[],
): boolean {
  const leader = cluster.leader()?.name;
  const names = namesOf(cluster);
  if (leader === undefined || names.length < 3) return false;
  const hub = pick(
    cluster.random,
    names.filter((name) => name !== leader),
  );
  const others = names.filter((name) => name !== hub);
  return cutForAWhile(cluster, cutsOf(others, hub, leader));
}

/** Cuts all these links for some time; false if there are none. */
export function cutForAWhile(cluster: FaultyCluster, cuts: readonly Direction[], forMs = cluster.duration()): boolean {
  const { network, queue } = cluster;
  cluster.log(`cut ${cuts.map((cut) => cut.join('>')).join(' ')} for ${forMs}`);
  for (const [from, to] of cuts) network.cut(from, to);
  queue.after(forMs, () => {
    for (const [from, to] of cuts) network.mend(from, to);
  });
  return cuts.length > 0;
}

/** Every link between the two groups, in both directions. */
export function bothWays(some: readonly string[], others: readonly string[]): Direction[] {
  return some.flatMap((a) =>
    others.flatMap((b): Direction[] => [
      [a, b],
      [b, a],
    ]),
  );
}

function namesOf(cluster: FaultyCluster): string[] {
  return cluster.machines.map(({ name }) => name);
}
