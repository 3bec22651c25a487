/**
 * Troubles that move replicas between well filled nodes. The copies must be few and leave room for writes, and what
 * does not fit must wait. Their repair is always the same: the machines that are off start, with plenty of room.
 */
import { hasWarning } from '@kvorum/server/internal/env/warnings.js';
import { shardsHeldBy } from '@kvorum/server/internal/registry/placement.js';
import type { Incident } from '../incidents/incident.js';
import type { Machine } from '../machine/machine.js';
import type { ShardPrefix } from '../operator/writes.js';
import { MIB } from '../room/room-knobs.js';
import { chance, pick, shuffled } from '../world/chance.js';
import { DISK_RESERVE_BYTES, diskOf, fillMemory, grow, memoryOf, type Room } from './finite-nodes.js';
import type { Load } from './load.js';
import type { Rest } from './rest.js';
import { GRACE_MS, type MovingTrouble, ODD_MACHINE } from './trouble-knobs.js';

const KEYSPACE = 'orders';
/** The nodes only estimate what a copy takes. */
const ESTIMATE_ERROR = 0.02;
/** The odd node would get this full if it kept its replicas. */
const GROWN_SHARE = 1.15;
/** The run adds whole keys, and sizes them for only one of memory and disk. */
const GROWN_ERROR = 0.1;
/** A full node gives replicas away until it is below this. */
const RELIEVED_SHARE = 0.94;
/** How full the keys of a keyspace that begins with one shard make the average node. */
const SPREAD_SHARE = 0.65;
const PLENTY_BYTES = 512 * MIB;

interface Moves {
  /** The replicas that have to move, if there is room for them. */
  readonly due: number;
  /** How full the copies may make a node. Default: not full. */
  readonly level?: number;
  /** The node that the run has overfilled. It may stay full if no other node has room for one of its replicas. */
  readonly overfilled?: Machine;
  /** What the operator does as soon as there is room. */
  readonly withRoom?: () => Promise<unknown>;
  /** The replicas that this adds. */
  readonly dueWithRoom?: number;
}

const plans: Record<MovingTrouble, (incident: Incident, load: Load) => Promise<Moves>> = {
  'lost zone': async (incident, load) => {
    const { knobs, random } = incident.deps;
    const zone = pick(random, incident.members).id % knobs.zones;
    const lost = incident.members.filter(({ id }) => id % knobs.zones === zone);
    const due = replicasOn(incident, lost);
    load.avoid(lost);
    for (const machine of lost) machine.cutPower();
    await incident.sleep(GRACE_MS);
    return { due, level: 0.9 };
  },
  'new zone': async (incident) => {
    const { cluster, knobs, operator, random } = incident.deps;
    const spares = cluster.machines.filter(({ isOn }) => !isOn);
    for (const machine of spares) machine.moreOptions = { ...machine.moreOptions, zone: 'new' };
    const first = pick(random, spares);
    first.setCapacity(pick(random, incident.members).disk.capacityBytes);
    operator.members = [...operator.members, first];
    await incident.start([first]);
    return { due: knobs.shards, level: 0.8 };
  },
  'more replicas': async ({ deps: { calls, knobs, signals } }) => {
    const alter = () => calls.call('alter', ({ node }) => node.cluster.keyspaces.alter(KEYSPACE, { replicas: 5 }));
    let isRefused = false;
    await signals.reach('liveness', async () => {
      const { code, problem } = await alter();
      isRefused = code === 'TOO_MANY_REPLICAS';
      return isRefused ? undefined : problem;
    });
    const due = 2 * knobs.shards;
    const withRoom = () => signals.reach('liveness', async () => (await alter()).problem);
    return isRefused ? { due: 0, level: 0.9, withRoom, dueWithRoom: due } : { due, level: 0.9 };
  },
  leave: async (incident, load) => {
    const leaver = pick(incident.deps.random, incident.members);
    const due = replicasOn(incident, [leaver]);
    await leave(incident, load, [leaver], ['ok']);
    return { due };
  },
  'leave without room': async (incident, load) => {
    const small = oddOne(incident);
    const others = incident.members.filter((machine) => machine !== small);
    // It would have to take all of these shards.
    const lacking = incident.deps.writes.places.slice(1).filter((place) => !holds(incident, small, place));
    await fillMemory(incident, others, lacking);
    const leaver = pick(incident.deps.random, others);
    await leave(incident, load, [leaver], ['MEMBERSHIP_REFUSED']);
    return { due: 0, withRoom: () => leave(incident, load, [leaver], ['ok']) };
  },
  'two leaves': async (incident, load) => {
    const leavers = shuffled(incident.deps.random, incident.members).slice(0, 2);
    const due = replicasOn(incident, leavers);
    await leave(incident, load, leavers, ['ok', 'MEMBERSHIP_REFUSED']);
    return { due };
  },
  'leave without a caller': leaveWithoutCaller,
  'small node': outgrowOddOne,
  'lone node': outgrowOddOne,
  'one shard': outgrowOneShard,
};

/** Resolves with the repair, which first checks what the trouble has left behind. */
export async function beginMoves(trouble: MovingTrouble, incident: Incident, load: Load, rest: Rest) {
  const { cluster, counts, operator, random, script, settle } = incident.deps;
  let copiesBefore = rest.placedCopies;
  const expectFewCopies = (due: number, when: string): void => {
    const made = rest.placedCopies - copiesBefore;
    copiesBefore = rest.placedCopies;
    const figures = `${made} copies ${when}, for ${due} replicas that had to move`;
    cluster.log.add('--', figures);
    if (made > 0 && made >= 2 * due) script.end('copies are few', figures);
    counts.add('copies of moved replicas', made);
  };
  const moves = await plans[trouble](incident, load);
  return async (): Promise<void> => {
    expectFewCopies(moves.due, 'while the trouble lasts');
    await expectRoom(incident, moves);
    const added = cluster.machines.filter(({ isOn }) => !isOn);
    for (const machine of added) {
      if (chance(random, 0.5)) machine.wipe();
      machine.setCapacity(undefined);
      machine.moreOptions = { ...machine.moreOptions, memoryBytes: PLENTY_BYTES };
    }
    operator.members = cluster.machines;
    await incident.start(added);
    await settle();
    await moves.withRoom?.();
    await settle();
    expectFewCopies(Math.max(replicasOn(incident, added), moves.dueWithRoom ?? 0), 'after the repair');
  };
}

async function expectRoom(incident: Incident, { level = 1, overfilled }: Moves): Promise<void> {
  const { calls, checks, cluster, script, signals } = incident.deps;
  const leaving = [...checks.registry.nodes.values()].find(({ state }) => state === 'leaving');
  if (leaving !== undefined) script.end('leaves end', `node ${leaving.nodeId} is still leaving`);
  const excused = overfilled && !(await hasTaker(incident, overfilled)) ? overfilled.nodeId : 0;
  for (const machine of calls.up) {
    const shares = [await memoryOf(calls, machine), diskOf(machine)].map((one) => one.liveBytes / one.limitBytes);
    const [memory, disk] = shares.map((share) => share.toFixed(2));
    const figures = `the keys of ${machine.name} take ${memory} of its memory, and ${disk} of its disk`;
    cluster.log.add('--', figures);
    const allowed = machine.nodeId === excused ? GROWN_SHARE + GROWN_ERROR : level;
    if (Math.max(...shares) > allowed + ESTIMATE_ERROR)
      script.end('copies leave room', `${figures}; allowed: ${allowed}`);
  }
  const health = await signals.health();
  if (health?.problems.some(({ code, nodeId }) => ['MEMORY_FULL', 'DISK_FULL'].includes(code) && nodeId !== excused))
    script.end('copies leave room', `a node stays full: ${health?.warnings.join('; ')}`);
  const { placement } = checks.registry;
  const { replicas = 0, shards = [] } = placement.keyspaces.get(KEYSPACE) ?? {};
  const running = (shard: number) => calls.up.filter((machine) => machine.shards?.shard(shard) !== undefined).length;
  const short = shards.find((shard) => running(shard) < Math.min(replicas, calls.up.length));
  if ((short !== undefined) !== hasWarning(health, 'NO_ROOM_FOR_REPLICA'))
    script.end(
      'signals are true',
      `the shard that lacks a replica: ${short ?? 'none'}; health: ${health?.warnings.join('; ')}`,
    );
}

/** Whether another node has room for an average replica of this one. A copy must leave 1.5 reserves of a disk free. */
async function hasTaker(incident: Incident, giver: Machine): Promise<boolean> {
  const { calls } = incident.deps;
  const replicas = replicasOn(incident, [giver]);
  const memoryBytes = (await memoryOf(calls, giver)).liveBytes / replicas;
  const diskBytes = diskOf(giver).liveBytes / replicas + DISK_RESERVE_BYTES / 2;
  const fits = ({ usedBytes, limitBytes }: Room, bytes: number) => (usedBytes + bytes) / limitBytes <= RELIEVED_SHARE;
  for (const machine of calls.up.filter((other) => other !== giver))
    if (fits(await memoryOf(calls, machine), memoryBytes) && fits(diskOf(machine), diskBytes)) return true;
  return false;
}

/** Asks for all leaves at once. Each must end with one of these codes. */
async function leave(incident: Incident, load: Load, leavers: readonly Machine[], codes: readonly string[]) {
  const { calls, counts, operator, random, script } = incident.deps;
  load.avoid(leavers);
  const leaves = leavers.map(async (machine) => {
    const { nodeId } = machine;
    // Its node is not started again when it ends.
    operator.members = operator.members.filter((other) => other !== machine);
    const caller = pick(random, load.healthy);
    const { code, what, problem } = await calls.call(
      `leave ${nodeId}`,
      ({ node }) => node.cluster.leave(nodeId),
      caller,
    );
    if (!codes.includes(code))
      script.end('leaves end', `${problem ?? `${what}: ok`}, instead of ${codes.join(' or ')}`);
    counts.add(`leaves: ${code}`);
    if (code === 'ok') machine.wipe();
    else operator.members = [...operator.members, machine];
  });
  await Promise.all(leaves);
}

/** The node that asked for the leave dies, and too few nodes are left to take the replicas. */
async function leaveWithoutCaller(incident: Incident, load: Load): Promise<Moves> {
  const { calls, checks, random, signals } = incident.deps;
  const leaver = pick(random, incident.members);
  const { nodeId } = leaver;
  const caller = pick(
    random,
    incident.members.filter((machine) => machine !== leaver),
  );
  const due = replicasOn(incident, [leaver, caller]);
  load.avoid([caller]);
  let problem: string | undefined;
  void calls
    .call(`leave ${nodeId}`, ({ node }) => node.cluster.leave(nodeId), caller)
    .then((told) => (problem = told.problem));
  const isLeaving = (): boolean => checks.registry.nodes.get(nodeId)?.state === 'leaving';
  await signals.reach('leaves end', () => (isLeaving() ? undefined : `the leave does not begin: ${problem}`), GRACE_MS);
  caller.cutPower();
  await incident.sleep(GRACE_MS);
  return { due };
}

/** The shards of the odd node grow until it cannot hold them all. */
async function outgrowOddOne(incident: Incident): Promise<Moves> {
  const odd = oddOne(incident);
  const places = incident.deps.writes.places.slice(1).filter((place) => holds(incident, odd, place));
  const part = incident.deps.knobs.load === 'large values' ? 'disk' : 'memory';
  const { usedBytes, limitBytes } = part === 'disk' ? diskOf(odd) : await memoryOf(incident.deps.calls, odd);
  const [bytes, disk] = [GROWN_SHARE * limitBytes - usedBytes, diskOf(odd)];
  await grow(incident, part, bytes, (number) => places[number % places.length] as ShardPrefix);
  // A key takes half as much again in memory. Until new keys are flushed, their log takes about a reserve of the disk.
  const diskBytes = disk.usedBytes + (part === 'disk' ? bytes : bytes / 1.5) + DISK_RESERVE_BYTES;
  const peak = Math.max(GROWN_SHARE, diskBytes / disk.limitBytes);
  return { due: Math.ceil(places.length * (1 - RELIEVED_SHARE / peak)), overfilled: odd };
}

/** The keys have no tags, and need more memory than one node has. */
async function outgrowOneShard(incident: Incident): Promise<Moves> {
  const { calls, checks } = incident.deps;
  const memories = await Promise.all(incident.members.map((machine) => memoryOf(calls, machine)));
  const roomBytes = memories.reduce((sum, { limitBytes, usedBytes }) => sum + SPREAD_SHARE * limitBytes - usedBytes, 0);
  const holders = checks.registry.placement.shards.values().next().value?.holders ?? [];
  const empty = incident.members.filter(({ nodeId }) => !holders.includes(nodeId));
  await grow(incident, 'memory', roomBytes / holders.length, (number) => ({ keyspace: KEYSPACE, prefix: `${number}` }));
  return {
    // Splits go on for a while.
    get due() {
      return replicasOn(incident, empty);
    },
  };
}

function oddOne({ members, deps }: Incident): Machine {
  return members.find(({ id }) => id === ODD_MACHINE) ?? deps.script.end('enough happens', 'there are too few nodes');
}

function holds(incident: Incident, machine: Machine, place: ShardPrefix): boolean {
  const { checks, writes } = incident.deps;
  return incident.votersOf(writes.shardOf(place, checks.registry)).includes(machine);
}

function replicasOn({ deps: { checks } }: Incident, machines: readonly Machine[]): number {
  return machines.flatMap(({ nodeId }) => shardsHeldBy(checks.registry.placement, nodeId)).length;
}
