/**
 * Six nodes at 70 % lose one of their three zones. The four that are left cannot hold three replicas of everything, so
 * the repair must stop while they still have room for writes.
 */
import assert from 'node:assert/strict';
import { placedShards } from '../lib/placement.mjs';
import { ThreeZones } from '../room/three-zones.mjs';

/** 40 s or more, of which the grace time takes 8 s. */
const OUTAGE_STEPS = 160;
/** The new keys of the outage add about 3 % to a node's memory for keys. */
const KEYS_PER_STEP = 2;
const WAIT_MS = 180_000;
const ADVICE = /add (a|\d+) nodes?(?:, each)? with about ([\d,]+) MiB of memory/;

export const lostZone = {
  name: 'lost-zone',
  about: 'six nodes at 70 % lose a zone under writes, and get the nodes that health asks for',
  needs: [],
  limitMs: 600_000,
  async run(lab) {
    const zones = new ThreeZones(lab);
    await zones.start();
    await zones.fill();
    await writeThroughOutage(zones);
    const waiting = await zones.describe();
    assert.equal(zones.writes.refused, 0, waiting);

    await writeUntil(zones, 'the repair to wait for room', () => waitsForRoom(lab));
    const health = await zones.command(['health'], { code: 1 });
    assert.match(health, /^Codes: .*ZONE_HOLDS_MAJORITY/m);
    const [advice, count, size] = ADVICE.exec(health) ?? assert.fail(`health names no node to add:\n${health}`);
    await zones.addNodes(count === 'a' ? 1 : Number(count), `${size.replaceAll(',', '')}MiB`);
    await writeUntil(zones, 'three replicas of each shard', () => isRepaired(lab));
    const repaired = await zones.describe();
    assert.equal(zones.writes.refused, 0, repaired);
    await zones.requireAllKeys();
    await lab.requireEqualReplicas();
    return `${waiting}; after "${advice}": ${repaired}`;
  },
};

async function writeThroughOutage(zones) {
  await zones.loseZone();
  for (let step = 0; step < OUTAGE_STEPS; step += 1) await zones.writeStep(KEYS_PER_STEP);
}

/** Adds no keys, so that a slow machine makes the nodes no fuller. */
async function writeUntil(zones, what, isSo) {
  const endMs = performance.now() + WAIT_MS;
  while (!(await isSo())) {
    if (performance.now() > endMs) assert.fail(`waited in vain for ${what}: ${await zones.describe()}`);
    await zones.writeStep(0);
  }
}

async function waitsForRoom(lab) {
  const { body } = await lab.http.send(lab.anyAddress(), { method: 'GET', path: '/cluster/health' });
  const isCopying = (await placedShards(lab))?.some(({ learners }) => learners.length > 0) ?? true;
  return !isCopying && String(body).includes('NO_ROOM_FOR_REPLICA');
}

async function isRepaired(lab) {
  const running = [...(await lab.nodeIds()).values()];
  return (await placedShards(lab))?.every(
    ({ replicas, learners, movesLeft }) =>
      movesLeft + learners.length === 0 && replicas.length === 3 && replicas.every((id) => running.includes(id)),
  );
}
