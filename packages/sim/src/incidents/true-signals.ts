/**
 * Compares what `health` and `can-stop` say with what works, which only the simulator knows. They must never promise
 * more. They may promise less by one node of a broken link, because that node may not hear its leader.
 */
import { hasWarning, type WarningCode } from '@kvorum/server/internal/env/warnings.js';
import type { Machine } from '../machine/machine.js';
import { pick } from '../world/chance.js';
import { type Incident, namesOf } from './incident.js';

const CHECKER = 'signals are true';
/** After this time with a no that may be right, the operator stops nothing. */
const PATIENCE_MS = 4_000;

/** Asks every node. One that misses another node may promise too little, so only some node must promise enough. */
export async function expectTrueSignals(incident: Incident): Promise<void> {
  const { members, deps } = incident;
  const { script, signals } = deps;
  const asked = members.map(async (at) => {
    // Voters may change during a call.
    const before = toleratedFailures(incident, works);
    const { toleratedFailures: said = 0, summary } = (await signals.health(at)) ?? {};
    if (said > Math.max(before, toleratedFailures(incident, works)))
      script.violate(CHECKER, `the cluster survives ${before} failures, but ${at.name} says ${said}: ${summary}`);
    for (const machine of members) {
      const worked = works(incident, [machine]);
      const mayStop = (await signals.whyNotStop([machine], false, at)) === undefined;
      const why = whyStopped(incident, [machine]);
      if (mayStop && !worked && why !== undefined)
        script.violate(CHECKER, `${at.name} allows the stop of ${namesOf([machine])}, after which ${why}`);
    }
  });
  await Promise.all(asked);
  await signals.reach(CHECKER, async () => {
    const { toleratedFailures: said = -1, summary } = (await signals.health()) ?? {};
    const due = toleratedFailures(incident, surelyWorks);
    return said >= due ? undefined : `the cluster survives ${due} failures, but health says ${said}: ${summary}`;
  });
}

/** The fault is old enough, so `health` must name it at once. A node that it affects may see it differently. */
export async function expectWarning(incident: Incident, code: WarningCode, affected: readonly Machine[]) {
  const { members, deps } = incident;
  for (const at of members.filter((machine) => !affected.includes(machine))) {
    const health = await deps.signals.health(at);
    if (!hasWarning(health, code))
      deps.script.end(CHECKER, `health at ${at.name} lacks ${code}: ${health?.warnings.join('; ')}`);
  }
}

/** Stops one of these nodes if `can-stop` allows it, as it must if the cluster surely works without one. */
export async function stopOneOf(incident: Incident, machines: readonly Machine[]): Promise<Machine | undefined> {
  const { counts, random, signals } = incident.deps;
  let stopped: Machine | undefined;
  const tryOne = async (among: readonly Machine[]): Promise<string | undefined> => {
    if (among.length === 0) return undefined;
    const machine = pick(random, among);
    const why = await signals.whyNotStop([machine], false);
    if (why === undefined) stopped = machine;
    return why && `the cluster works without ${namesOf([machine])}, but can-stop says: ${why}`;
  };
  if ((await signals.waitFor(() => tryOne(machines), PATIENCE_MS)) !== undefined)
    await signals.reach(CHECKER, () => tryOne(machines.filter((machine) => surelyWorks(incident, [machine]))));
  if (stopped === undefined) return undefined;
  incident.log('the operator stops', [stopped]);
  counts.add('stops beside a lasting fault');
  stopped.cutPower();
  return stopped;
}

function toleratedFailures(incident: Incident, worksWithout: typeof works): number {
  const larger = (set: readonly Machine[]) =>
    incident.members.filter(({ id }) => set.every((other) => other.id < id)).map((one) => [...set, one]);
  let sets = larger([]);
  for (let size = 0; ; size += 1, sets = sets.flatMap(larger))
    if (!sets.every((set) => worksWithout(incident, set))) return size;
}

/** Also if either node of a broken link counts as failed. */
function surelyWorks(incident: Incident, without: readonly Machine[]): boolean {
  const { members, deps } = incident;
  const ends = members.filter((one) => members.some(({ name }) => deps.cluster.network.isCut(one.name, name)));
  return works(incident, without) && ends.every((end) => works(incident, [...without, end]));
}

function works(incident: Incident, without: readonly Machine[]): boolean {
  return whyStopped(incident, without) === undefined;
}

/** Undefined if every shard can commit without these nodes. */
function whyStopped({ members, deps: { checks, cluster } }: Incident, without: readonly Machine[]): string | undefined {
  const working = members.filter((one) => one.isUp && !one.diskLatency.isHung && !without.includes(one));
  const names = new Map(working.map(({ nodeId, name }) => [nodeId, name]));
  const reaches = (a: number, b: number): boolean => !cluster.network.isCut(names.get(a) ?? '', names.get(b) ?? '');
  return checks.lostMajority([...names.keys()], reaches);
}
