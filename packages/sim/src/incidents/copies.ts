/** Data directories that start at other addresses: as clones beside their nodes, or in their place. */
import type { Machine } from '../machine/machine.js';
import { zoneOf } from '../machine/node-options.js';
import { chance, integerIn, pick, shuffled, spread } from '../world/chance.js';
import { type Incident, namesOf } from './incident.js';

const CHECKER = 'one process for each node';
const ROUNDS = 6;

/**
 * Snapshots of one, some or all disks start on new machines, again and again. A firewall may keep each clone from its
 * own original, so that only the other nodes can tell what it is.
 */
export async function startClones(incident: Incident): Promise<void> {
  const { members, deps } = incident;
  const { cluster, random } = deps;
  const count = pick(random, [1, members.length, integerIn(random, 1, members.length)]);
  const originals = shuffled(random, members).slice(0, count);
  const pairs = originals.map((original) => ({ original, clone: incident.addMachine() }));
  const clones = pairs.map(({ clone }) => clone);
  const staging = chance(random, 0.5) && { join: clones.map(({ name }) => name) };
  const hasFirewall = chance(random, 0.6);
  for (const { original, clone } of pairs) {
    incident.log(`${clone.name} becomes a clone of`, [original]);
    clone.putBack(original.snapshot(random));
    clone.moreOptions = {
      ...original.moreOptions,
      nodeId: original.id,
      zone: zoneOf(original, deps.knobs),
      ...staging,
    };
    if (!hasFirewall) continue;
    cluster.network.cut(clone.name, original.name);
    cluster.network.cut(original.name, clone.name);
  }
  await incident.sleep(spread(random, 10, 10_000));
  for (let round = 0; round < ROUNDS; round += 1) {
    for (const clone of clones) {
      if (chance(random, 0.2)) clone.kill();
      clone.start();
    }
    await incident.sleep(spread(random, 1_000, 10_000));
    await Promise.all([incident.expectServing(), ...clones.map((clone) => expectOutside(incident, clone))]);
    incident.expectSameNodes();
  }
  // A clone that has once met its original must also stay out while that restarts.
  if (!hasFirewall) await restartBeside(incident, pick(random, pairs));
  for (const clone of clones) clone.abandon();
  cluster.network.heal();
}

/** One or all nodes move to new addresses. Their old ones refuse connections, or are silent. Some starts crash. */
export async function moveNodes(incident: Incident): Promise<void> {
  const { members, deps } = incident;
  const { checks, cluster, random } = deps;
  const moved = chance(random, 0.5) ? members : [pick(random, members)];
  const isSilent = chance(random, 0.5);
  checks.isMajorityDue = false;
  for (let moves = integerIn(random, 1, 3); moves > 0; moves -= 1) {
    incident.log('new addresses for', moved);
    for (const machine of moved) {
      machine.cutPower();
      const old = cluster.addresses.ipOf(machine.name);
      cluster.addresses.move(machine.name);
      if (isSilent) for (const { name } of cluster.machines) cluster.network.cut(name, old);
    }
    for (const machine of moved) machine.start();
    if (moves > 1) await incident.sleep(spread(random, 10, 4_000));
  }
  await incident.start(moved);
  checks.isMajorityDue = true;
  await deps.settle();
  incident.expectSameNodes();
}

async function restartBeside(incident: Incident, { original, clone }: Record<'original' | 'clone', Machine>) {
  incident.log('the operator restarts', [original]);
  original.kill();
  clone.start();
  await incident.sleep(spread(incident.deps.random, 2_000, 8_000));
  await expectOutside(incident, clone);
  await incident.start([original]);
  await incident.expectServing();
  incident.expectSameNodes();
}

/** The cluster neither takes a write from the clone, nor knows its address. */
async function expectOutside({ deps }: Incident, clone: Machine): Promise<void> {
  const { checks, cluster, random, script, writes } = deps;
  const { what, code } = await writes.writeAsUser(pick(random, writes.places), clone);
  if (code === 'ok') script.violate(CHECKER, `a clone has acknowledged a write: ${what}`);
  const host = `${cluster.addresses.ipOf(clone.name)}:`;
  if ([...checks.registry.nodes.values()].some(({ peerAddress }) => peerAddress.startsWith(host)))
    script.violate(CHECKER, `the registry has the address of the clone ${namesOf([clone])}`);
}
