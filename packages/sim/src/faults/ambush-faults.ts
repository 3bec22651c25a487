/**
 * Faults triggered by an event that random timing rarely hits: a power failure or kill within milliseconds of an
 * election, a snapshot transfer or a start, often with a quick restart.
 */
import { type Moment, NODE_UP } from './moments.js';
import { logEvents } from '@kvorum/server/internal/shard/log-events.js';
import type { FaultKind } from '../knobs.js';
import type { Machine } from '../machine/machine.js';
import { chance, pick } from '../world/chance.js';
import type { FaultyCluster } from './cluster-faults.js';

type AmbushFault = 'cutNewLeader' | 'cutInElection' | 'cutInSnapshot' | 'cutAfterStart' | 'cutAtVoteSync';

const hasRole =
  (wanted: string): Moment =>
  ({ event, role }) =>
    event === logEvents.roleChanged && role === wanted;

/** Longest delay between the trigger and the fault. */
const DELAY_MS_MAX = 30;

/** These faults are counted when they are triggered, not when they are armed. */
export const ambushFaults: Record<AmbushFault & FaultKind, (cluster: FaultyCluster) => boolean> = {
  cutNewLeader: (cluster) => lieInWait(cluster, 'cutNewLeader', hasRole('leader')),
  cutInElection: (cluster) => lieInWait(cluster, 'cutInElection', hasRole('candidate')),
  cutInSnapshot: (cluster) => lieInWait(cluster, 'cutInSnapshot', ({ event }) => event === logEvents.sendingSnapshot),
  cutAfterStart: (cluster) => lieInWait(cluster, 'cutAfterStart', (event) => event === NODE_UP),
  /**
   * A candidate or voter loses power while it syncs its term and vote: nothing that it has already sent may depend on
   * them.
   */
  cutAtVoteSync(cluster) {
    const { random, machines } = cluster;
    cluster.when(hasRole('candidate'), (candidate) => {
      const victim = chance(random, 0.5) ? candidate : pick(random, machines);
      victim.diskLatency.fail({
        operations: ['append'],
        code: undefined,
        skip: 0,
        onHit: () => {
          cluster.count('cutAtVoteSync');
          end(cluster, victim);
        },
      });
    });
    return false;
  },
};

function lieInWait(cluster: FaultyCluster, kind: FaultKind, moment: Moment): false {
  const { random, machines } = cluster;
  cluster.when(moment, (machine) => {
    const isOther = kind !== 'cutAfterStart' && chance(random, 0.5);
    const victim = isOther ? pick(random, machines) : machine;
    // The cube below favours short delays.
    const part = random.float();
    cluster.later(part * part * part * DELAY_MS_MAX, () => {
      if (!victim.isOn) return;
      cluster.count(kind);
      end(cluster, victim);
    });
  });
  return false;
}

function end(cluster: FaultyCluster, victim: Machine): void {
  if (chance(cluster.random, 0.7)) victim.cutPower();
  else victim.kill();
  if (chance(cluster.random, 0.5)) cluster.startLater(victim);
  else cluster.later(cluster.random.float() * DELAY_MS_MAX, () => cluster.start(victim));
}
