/** The only failure that needs an operator: more than half of the nodes are lost. */
import assert from 'node:assert/strict';
import { kvorum } from '../lib/commands.mjs';
import { joinFlags } from '../../lib/places.mjs';
import { seconds } from '../lib/words.mjs';

const SIZE = 5;
const DESTROYED = 3;
const SOME = 200;

export const recover = {
  name: 'recover',
  about: `${DESTROYED} of ${SIZE} nodes destroyed, then \`kvorum recover\` on the others`,
  needs: [],
  limitMs: 240_000,
  async run(lab) {
    const places = await lab.startManaged({ size: SIZE, voters: SIZE, flags: ['--voters', String(SIZE)] });
    const load = await lab.load();
    await load.more(SOME);
    const { increments } = await load.finish();
    // So every remaining node has all acknowledged writes, and none may be missing afterwards.
    await lab.requireEqualReplicas();
    const lost = lab.chance.shuffled(lab.cluster.ids).slice(0, DESTROYED);
    for (const id of lost) await lab.destroy(id);
    const startedMs = performance.now();
    await Promise.all(lab.cluster.nodes.map((node) => node.stop()));
    const chosen = await recoverBest(lab);
    lab.replan(chosen, { flags: ['--bootstrap'] });
    assert.ok(await lab.node(chosen).start(), 'the recovered node starts');
    await lab.requireCounters(load);
    const writesMs = performance.now() - startedMs;
    const other = lab.cluster.ids.find((id) => id !== chosen);
    await lab.destroy(other);
    const by = places[chosen - 1];
    for (const id of [other, lost[0]]) {
      lab.addNode({ id: id + SIZE, place: places[id - 1], flags: joinFlags(by) });
    }
    assert.ok(await lab.cluster.startMissing(), 'new nodes start');
    await lab.members(lab.cluster.ids, { voters: 3 });
    const votersMs = performance.now() - startedMs;
    await lab.requireEqualReplicas();
    return `all ${increments} increments there, and writes again, after ${seconds(writesMs)}; 3 voters after ${seconds(votersMs)}`;
  },
};

/** Follows the printed plan. Resolves with the process whose directory is used. */
async function recoverBest(lab) {
  const folders = lab.cluster.ids.flatMap((id) => ['--data-dir', lab.dataDir(id)]);
  const plan = JSON.parse(await kvorum(['recover', '--plan', '--json', ...folders]));
  assert.equal(plan.hasQuorum, false);
  const chosen = lab.cluster.ids.find((id) => lab.dataDir(id) === plan.best);
  assert.ok(chosen !== undefined, `the plan names ${plan.best}`);
  await kvorum(['recover', '--apply', '--json', '--data-dir', plan.best]);
  return chosen;
}
