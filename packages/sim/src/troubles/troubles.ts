/**
 * Well filled nodes under a steady load meet a trouble that lasts. The load must go on, and the cluster must come to
 * rest, both while the trouble lasts and after its repair.
 */
import { HELD_MS_MAX } from '@kvorum/server/internal/compaction/limits.js';
import type { KvService } from '@kvorum/server/internal/service/kv-service.js';
import { Incident, type IncidentDeps } from '../incidents/incident.js';
import type { Machine } from '../machine/machine.js';
import { chance, pick } from '../world/chance.js';
import { DISK_RESERVE_BYTES, enlargeShard, fillMemory, SHARE_MIN, sizeDisk, sizeDisks } from './finite-nodes.js';
import { Load } from './load.js';
import { beginMoves } from './moves.js';
import type { Rest } from './rest.js';
import { type MovingTrouble, movesReplicas, type TroubleName } from './trouble-knobs.js';

/** Several times as long as the load needs to fill the nodes, and shorter than they wait for a reader or a silent node. */
const LASTS_MS = 120_000;
const HISTORY_MS = 5_000;
/** Time in which the other nodes learn of a hung or a full disk. */
const NOTICED_WITHIN_MS = 15_000;
const LIST_EVERY_MS = 10_000;
/** With more than half of its reserve, a node counts the unused pages of its stores as free. */
const ALWAYS_FULL_SHARE = 0.45;

/** Begins a trouble, and resolves with its repair. */
type Plan = (incident: Incident, load: Load) => Promise<() => unknown>;

const plans: Record<Exclude<TroubleName, MovingTrouble>, Plan> = {
  'dead node': async (incident, load) => {
    const dead = strike(incident, load, incident.votersOf(load.shard));
    dead.cutPower();
    return () => incident.start([dead]);
  },
  'lost disk': async (incident, load) => {
    const lost = strike(incident, load, incident.members);
    const { capacityBytes } = lost.disk;
    lost.wipe();
    lost.setCapacity(capacityBytes);
    return () => incident.start([lost]);
  },
  'hung disk': async (incident, load) => {
    const hung = strike(incident, load, incident.votersOf(load.shard));
    // It will need room for a second copy of the large shard.
    sizeDisk(incident, hung, SHARE_MIN);
    return hang(hung);
  },
  'silent learner': async (incident, load) => {
    const voters = incident.votersOf(load.shard);
    const learners = incident.members.filter((machine) => !voters.includes(machine));
    const { processor } = strike(incident, load, learners);
    processor?.pause(HELD_MS_MAX);
    return () => processor?.resume();
  },
  'unread watch': (incident, load) => load.watch(pick(incident.deps.random, incident.votersOf(load.shard))),
  'first pages': listFirstPages,
  'full disk': (incident, load) => fillDisk(incident, load, pick(incident.deps.random, [0.9, ALWAYS_FULL_SHARE])),
  'full disk beside a hung one': fillDiskBesideHungOne,
};

export async function runTroubles(deps: IncidentDeps, rest: Rest): Promise<void> {
  const { troubles = 0, trouble, load: loadName } = deps.knobs;
  if (troubles === 0 || trouble === undefined || loadName === undefined) return;
  const { calls, cluster, faults, random, script, settle, signals, writes } = deps;
  const incident = new Incident(deps);
  const beginsEmpty = trouble === 'one shard';
  const expectRest = async (when: string, asking?: unknown): Promise<void> => {
    const lost = movesReplicas(trouble) ? deps.operator.members.filter(({ isOn }) => !isOn) : [];
    // Before the only shard splits, just three nodes have heartbeats for it.
    const why = await rest.whyNot({ factor: beginsEmpty ? 2 : 1, redialed: lost.length }, asking);
    if (why !== undefined) script.end('the cluster comes to rest', `${when}: ${why}`);
  };
  await settle();
  // The other shards are idle, so their nodes usually have nothing to ask.
  writes.isPaused = true;
  const keepLittle = () =>
    calls.call('settings', ({ node }) => node.cluster.changeSettings({ history: `${HISTORY_MS}ms` }));
  await signals.reach('liveness', async () => (await keepLittle()).problem);
  // Only `default` has learners.
  const isInDefault = chance(random, 0.3) || trouble === 'silent learner';
  const load = new Load(incident, pick(random, isInDefault ? writes.places.slice(0, 1) : writes.places.slice(1)));
  void load.run(loadName);
  await incident.sleep(HISTORY_MS);
  if (trouble === 'hung disk') await enlargeShard(incident, load.place);
  if (!beginsEmpty) await fillMemory(incident, incident.members, writes.places);
  await incident.sleep(HISTORY_MS);
  for (let number = 1; number <= troubles; number += 1) {
    if (!beginsEmpty) await sizeDisks(incident);
    await rest.learn();
    cluster.log.add('--', `a trouble begins: ${trouble}`);
    const repair = await (movesReplicas(trouble)
      ? beginMoves(trouble, incident, load, rest)
      : plans[trouble](incident, load));
    // With one write, each idle shard gets history that is soon due.
    const touching = load.mayBeRefused ? undefined : incident.expectServing();
    await Promise.all([
      touching,
      expectRest('while the trouble lasts'),
      incident.sleep(movesReplicas(trouble) ? 0 : LASTS_MS),
    ]);
    cluster.log.add('--', 'the trouble is repaired');
    const copies = new Map(rest.copies.entries());
    const repairing = repair();
    await Promise.all([repairing, expectRest('after the repair', repairing)]);
    load.healthy = deps.operator.members;
    await settle();
    for (const [shard, count] of movesReplicas(trouble) ? [] : rest.copies.entries()) {
      const made = count - (copies.get(shard) ?? 0);
      if (made > 1) script.end('replicas are copied once', `${shard} was copied ${made} times after the repair`);
      deps.counts.add('copies after a trouble', made);
    }
    faults.add(`trouble: ${trouble}`);
  }
  load.stop();
}

/** Chooses the node that gets the trouble. */
function strike(incident: Incident, load: Load, among: readonly Machine[]): Machine {
  const struck = pick(incident.deps.random, among);
  load.avoid([struck]);
  return struck;
}

/** Returns the function that ends it. */
function repeat({ deps: { cluster } }: Incident, everyMs: number, act: () => void): () => void {
  const again = (): void => {
    act();
    next = cluster.queue.after(everyMs, again);
  };
  let next = cluster.queue.after(0, again);
  return () => next.cancel();
}

function hang({ diskLatency }: Machine): () => void {
  diskLatency.hang();
  return () => diskLatency.clear();
}

/** Somebody reads the first page of a list again and again, and never the second. */
async function listFirstPages(incident: Incident, load: Load): Promise<() => void> {
  const options = { prefix: Buffer.from(`${load.place.prefix}/stock/`), limit: 2, keysOnly: true };
  const list = async (kv: KvService): Promise<void> => {
    for await (const _ of (await kv.list(options)).pages);
  };
  return repeat(incident, LIST_EVERY_MS, () => void load.call('list a first page', list));
}

/** Another program fills the disk of a follower, and takes what the node frees. A full leader would refuse writes until it has handed over. */
async function fillDisk(incident: Incident, load: Load, reserveShare: number): Promise<() => void> {
  const leader = incident.deps.cluster.leaderOf(load.shard);
  const followers = load.healthy.filter((machine) => machine !== leader);
  const full = strike(incident, load, followers);
  const { capacityBytes } = full.disk;
  const freeBytes = Math.floor(reserveShare * DISK_RESERVE_BYTES);
  const stop = repeat(incident, 1_000, () => full.leaveFree(Math.min(full.disk.freeBytes, freeBytes)));
  return () => {
    stop();
    full.setCapacity(capacityBytes);
  };
}

/** No majority has room, so puts must be refused before the full node ends. */
async function fillDiskBesideHungOne(incident: Incident, load: Load): Promise<() => Promise<void>> {
  const { cluster, script } = incident.deps;
  const followers = incident.members.filter((machine) => machine !== cluster.leaderOf(load.shard));
  const endHang = hang(strike(incident, load, followers));
  await incident.sleep(NOTICED_WITHIN_MS);
  const filledMs = cluster.queue.nowMs;
  load.mayBeRefused = true;
  const freeDisk = await fillDisk(incident, load, ALWAYS_FULL_SHARE);
  await incident.sleep(NOTICED_WITHIN_MS);
  if (load.lastRefusedMs < filledMs) script.end('limits hold', 'no put is refused, although only the leader has room');
  return async () => {
    endHang();
    freeDisk();
    await incident.sleep(NOTICED_WITHIN_MS);
    load.mayBeRefused = false;
  };
}
