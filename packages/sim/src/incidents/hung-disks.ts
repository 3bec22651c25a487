/** The process lives on, but calls of its disk do not end. */
import { DEFAULT_SHARD, SYSTEM_SHARD } from '@kvorum/server/internal/registry/placement.js';
import type { Machine } from '../machine/machine.js';
import { chance, pick } from '../world/chance.js';
import { type Incident, namesOf } from './incident.js';
import { leaderOrAny, NOTICED_WITHIN_MS, REPAIRS_WITHIN_MS } from './lasting-faults.js';
import { expectTrueSignals, expectWarning, stopOneOf } from './true-signals.js';

const HANDS_OVER = 'hung leaders hand over';
const HANDS_OVER_WITHIN_MS = 10_000;

/** Then another node may fail, mostly after the exchange. */
export async function hangDisk(incident: Incident): Promise<void> {
  const { members, deps } = incident;
  const { random } = deps;
  const hung = chance(random, 0.5) ? pick(random, members) : leaderOrAny(incident, DEFAULT_SHARD, members);
  incident.log('the disk hangs at', [hung]);
  hung.diskLatency.hang();
  await Promise.all([incident.expectServing(), incident.sleep(NOTICED_WITHIN_MS)]);
  await expectWarning(incident, 'DISK_HUNG', [hung]);
  await expectTrueSignals(incident);
  if (chance(random, 0.8)) await expectExchange(incident, hung);
  await stopOneOf(incident, chance(random, 0.7) ? members.filter((machine) => machine !== hung) : members);
  await incident.expectServing();
  if (chance(random, 0.5)) hung.cutPower();
  hung.diskLatency.clear();
  await incident.start(members);
}

/** Mostly that of a leader. Its log still works. */
export async function hangStore(incident: Incident): Promise<void> {
  const { members, deps } = incident;
  const { cluster, random, signals } = deps;
  const hung = leaderOrAny(incident, pick(random, shardsOf(incident)), members);
  incident.log('the stores hang at', [hung]);
  hung.diskLatency.hangStores();
  await Promise.all([incident.expectServing(), incident.sleep(NOTICED_WITHIN_MS)]);
  await expectWarning(incident, 'DISK_HUNG', [hung]);
  const stillLed = (): string | undefined => {
    const shard = shardsOf(incident).find((id) => cluster.leaderOf(id) === hung);
    return shard === undefined ? undefined : `the stores of ${namesOf([hung])} hang, and it still leads shard ${shard}`;
  };
  await signals.reach(HANDS_OVER, stillLed, HANDS_OVER_WITHIN_MS);
  await expectExchange(incident, hung);
  await incident.expectServing();
  hung.diskLatency.clear();
}

/** For longer than the grace time, as when shared storage is away. No node is better off, so nothing may change. */
export async function pauseAllDisks(incident: Incident): Promise<void> {
  const { members, deps } = incident;
  const { checks, cluster, knobs, random, script, signals } = deps;
  const voters = () =>
    shardsOf(incident)
      .map((id) => `${id}: ${checks.majorities.votersOf(id).toSorted((a, b) => a - b)}`)
      .join('; ');
  const [before, leader] = [voters(), cluster.leaderOf(DEFAULT_SHARD)];
  const isOnlyStores = chance(random, 0.5);
  incident.log(isOnlyStores ? 'the stores pause at' : 'the disks pause at', members);
  for (const { diskLatency } of members) {
    if (isOnlyStores) diskLatency.hangStores();
    else diskLatency.hang();
  }
  const unchanged = () => (cluster.leaderOf(DEFAULT_SHARD) === leader ? 'the leader stays' : undefined);
  if ((await signals.waitFor(unchanged, NOTICED_WITHIN_MS + knobs.deadNodeGraceMs)) === undefined)
    script.end(HANDS_OVER, 'the leader of default has changed, although all disks hang');
  await Promise.all(
    members.map(({ diskLatency }) => incident.sleep(random.float() * 5_000).then(() => diskLatency.clear())),
  );
  await incident.expectServing();
  await deps.settle();
  incident.expectSameNodes();
  if (voters() !== before) script.end('nodes keep their places', `the voters were ${before}, and are ${voters()}`);
}

/** In each shard that has a spare. */
async function expectExchange(incident: Incident, hung: Machine): Promise<void> {
  const { checks, knobs, signals } = incident.deps;
  const stillVotes = (): string | undefined => {
    const shard = shardsOf(incident).find((id) => {
      const voters = checks.majorities.votersOf(id);
      return voters.includes(hung.nodeId) && incident.members.some(({ nodeId }) => !voters.includes(nodeId));
    });
    return shard === undefined ? undefined : `${namesOf([hung])} hangs, and votes in shard ${shard} beside a spare`;
  };
  await signals.reach('hung voters are exchanged', stillVotes, knobs.deadNodeGraceMs + REPAIRS_WITHIN_MS);
}

function shardsOf({ deps }: Incident): readonly number[] {
  return [SYSTEM_SHARD, DEFAULT_SHARD, ...deps.checks.registry.placement.shards.keys()];
}
