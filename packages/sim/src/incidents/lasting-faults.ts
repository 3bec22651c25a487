/** Faults that nobody mends for minutes. Meanwhile the shards must serve, and the signals must be true. */
import { hasWarning } from '@kvorum/server/internal/env/warnings.js';
import { SYSTEM_SHARD } from '@kvorum/server/internal/registry/placement.js';
import type { Machine } from '../machine/machine.js';
import { warningsOf } from '../operator/signals.js';
import { chance, pick, spread } from '../world/chance.js';
import { type Incident, namesOf } from './incident.js';
import { expectTrueSignals, expectWarning, stopOneOf } from './true-signals.js';

/** After this time, the signals must show a fault, and leaders must have found their places. */
export const NOTICED_WITHIN_MS = 45_000;
/** A user's write is slow if it takes longer. */
const PROMPT_MS = 2_000;
const ROUNDS = 6;
const ROUND_MS = 3_000;
export const REPAIRS_WITHIN_MS = 60_000;

/** No node may warn, neither under load nor in an idle cluster. */
export async function leaveAlone(incident: Incident): Promise<void> {
  const { members, deps } = incident;
  const { counts, random, script, signals, writes } = deps;
  for (let round = 0; round < 2 * ROUNDS; round += 1) {
    writes.isPaused = chance(random, 0.5);
    await incident.sleep(spread(random, 500, 20_000));
    const at = pick(random, members);
    const health = await signals.health(at);
    const [warning] = health === undefined ? ['no answer'] : warningsOf(health, members);
    if (warning !== undefined) script.end('no false warning', `health at ${at.name}: ${warning}`);
    if (hasWarning(health, 'SLOW_DISK')) counts.add('true warnings of a slow disk');
  }
  writes.isPaused = false;
  await expectTrueSignals(incident);
}

/** Mostly between the leader of the system shard and that of a placed one. Then a third node may fail. */
export async function breakLink(incident: Incident): Promise<void> {
  const { members, deps } = incident;
  const { cluster, random } = deps;
  const shard = incident.pickShard();
  const a = leaderOrAny(incident, SYSTEM_SHARD, members);
  const others = members.filter((machine) => machine !== a);
  const b = leaderOrAny(incident, shard, others);
  incident.log('the link breaks between', [a, b]);
  cluster.network.cut(a.name, b.name);
  cluster.network.cut(b.name, a.name);
  await Promise.all([incident.expectServing(), incident.sleep(NOTICED_WITHIN_MS)]);
  await expectPromptWrites(incident);
  await expectWarning(incident, 'LINK_BROKEN', [a, b]);
  await expectTrueSignals(incident);
  incident.expectSameNodes();
  const thirds = incident.votersOf(shard).filter((machine) => machine !== a && machine !== b);
  const stopped = await stopOneOf(incident, chance(random, 0.7) ? thirds : members);
  await incident.expectServing();
  if (stopped !== undefined) await expectRepair(incident, stopped);
  cluster.network.heal();
  await incident.start(members);
}

export function leaderOrAny(
  { deps: { cluster, random } }: Incident,
  shard: number,
  among: readonly Machine[],
): Machine {
  const leader = cluster.leaderOf(shard);
  return leader !== undefined && among.includes(leader) && chance(random, 0.7) ? leader : pick(random, among);
}

/**
 * A client sends each write to the leader of its shard, where it must be quick. A node with outdated rights must not
 * keep a client waiting, and the system shard keeps its leader.
 */
async function expectPromptWrites(incident: Incident): Promise<void> {
  const { members, deps } = incident;
  const { cluster, script, writes } = deps;
  const systemLeaders = new Set<Machine | undefined>();
  for (let round = 0; round < ROUNDS; round += 1) {
    systemLeaders.add(cluster.leaderOf(SYSTEM_SHARD));
    const asked = writes.places.flatMap((place) =>
      members.map(async (at) => {
        const isLeader = (): boolean => cluster.leaderOf(writes.shardOf(place, deps.checks.registry)) === at;
        const [led, isOutdated] = [isLeader(), at.rights?.isFresh() === false];
        if (!led && !isOutdated) return;
        const { what, code, begunMs, answeredMs, problem } = await writes.writeAsUser(place, at);
        const ms = Math.round(answeredMs - begunMs);
        if (ms > PROMPT_MS || (code !== 'ok' && led && isLeader()))
          script.violate('clients are not slowed', `after ${ms} ms${led ? ' at the leader' : ''}: ${problem ?? what}`);
      }),
    );
    await Promise.all([...asked, incident.sleep(ROUND_MS)]);
  }
  if (systemLeaders.size > 1) script.end('leaders stay', 'the system shard still changes its leader');
}

/** The node stays down for longer than the grace time. Placed shards must replace it if other nodes are left. */
async function expectRepair({ members, deps }: Incident, dead: Machine): Promise<void> {
  const { checks, counts, knobs, signals } = deps;
  const { shards, keyspaces } = checks.registry.placement;
  if ([...keyspaces.values()].some(({ replicas }) => replicas >= members.length)) return;
  const unrepaired = (): string | undefined => {
    const shard = [...shards.keys()].find((id) => checks.majorities.votersOf(id).includes(dead.nodeId));
    return shard === undefined ? undefined : `${namesOf([dead])} is dead, and still votes in shard ${shard}`;
  };
  await signals.reach('repairs go on', unrepaired, knobs.deadNodeGraceMs + REPAIRS_WITHIN_MS);
  counts.add('repairs beside a broken link');
}
