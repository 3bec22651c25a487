/**
 * Six nodes at 70 % lose one of their three zones. The four that are left cannot hold three replicas of everything, so
 * the repair must stop while they still have room for writes.
 */
import assert from 'node:assert/strict';
import { CHAINS_COMMIT } from '../lib/old-version.mjs';
import { placedShards } from '../lib/placement.mjs';
import { ThreeZones } from '../room/three-zones.mjs';

/** 40 s or more, of which the grace time takes 8 s. */
const OUTAGE_STEPS = 160;
/** The new keys of the outage add about 3 % to a node's memory for keys. */
const KEYS_PER_STEP = 2;
const WAIT_MS = 180_000;
const ADVICE = /add (a|\d+) nodes?(?:, each)? with about ([\d,]+) MiB of memory/;
/**
 * How much two runs of 0.5.0 differ. Each of the four nodes may take a copy more than fits, and is then full for a part
 * of the writes.
 */
const CHANCE = { copies: 4, refused: 48 };
/** The half of the nodes that runs this version. The first voter leads the registry. */
const UPGRADED = { 'an old leader': ({ learners }) => learners, 'a new leader': ({ voters }) => voters };

const lostZone = {
  name: 'lost-zone',
  about: 'six nodes at 70 % lose a zone under writes, and get the nodes that health asks for',
  needs: [],
  takesRelease: true,
  limitMs: 600_000,
  async run(lab, versions, { release }) {
    const zones = new ThreeZones(lab, { version: versions[release] });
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

const lostZoneMixed = {
  name: 'lost-zone-mixed',
  about: 'the same loss with half of the nodes on 0.5.0, compared with 0.5.0 alone',
  needs: [CHAINS_COMMIT],
  limitMs: 1_500_000,
  async run(lab, versions) {
    const version = versions[CHAINS_COMMIT];
    const alone = await outageWith(lab, { version, firstId: 1, upgraded: () => [] });
    const isWorse = ({ refused, copies }) =>
      refused > alone.refused + CHANCE.refused || copies > alone.copies + CHANCE.copies;
    const lines = [`0.5.0 alone: ${alone.text}`];
    for (const [name, upgraded] of Object.entries(UPGRADED)) {
      const measure = async () => {
        const result = await outageWith(lab, { version, keys: alone.keys, firstId: 10 * lines.length + 1, upgraded });
        lines.push(`with ${name}: ${result.text}`);
        return result;
      };
      // Several old nodes can have bad luck at once, but hardly twice.
      if (isWorse(await measure())) assert.ok(!isWorse(await measure()), `worse twice: ${lines.join('; ')}`);
    }
    return lines.join('; ');
  },
};

export const lostZones = [lostZone, lostZoneMixed];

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

/** The first node leads the registry, and so plans the repair. */
async function outageWith(lab, { version, keys, firstId, upgraded }) {
  const zones = new ThreeZones(lab, { version, firstId });
  await zones.start();
  await zones.upgrade(upgraded(zones));
  const stored = await zones.fill(keys);
  await lab.change(`/cluster/transfer-leader?node=${(await lab.nodeIds()).get(firstId)}`, { patienceMs: WAIT_MS });
  await writeThroughOutage(zones);
  const result = { keys: stored, refused: zones.writes.refused, copies: zones.copies, text: await zones.describe() };
  await zones.end();
  return result;
}
