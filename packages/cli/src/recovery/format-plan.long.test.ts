import assert from 'node:assert/strict';
import { test } from 'node:test';
import { applyRecovery, planRecovery, saveRecoverable } from '@kvorum/server';
import { setUp } from '@kvorum/server/internal/node/replicas/testing/damage-rig.js';
import { formatPlan, formatRecovered } from './format-plan.js';

const LEFT_OUT = 'This plan leaves out damaged or corrupt shards. To take them, plan again with --accept-corrupt.';

for (const [isDamaged, acceptCorrupt, flag, saved] of [
  [false, false, '', ['orders']],
  [false, true, '', ['orders']],
  [true, false, '', []],
  [true, true, ' --accept-corrupt', ['orders']],
] as const) {
  test(`the printed command saves what the plan shows: damaged ${isDamaged}, accepted ${acceptCorrupt}`, async (t) => {
    const { cluster, damage } = await setUp(t, 'orders', 2);
    if (isDamaged) damage(1);
    for (const machine of cluster.machines) await machine.stop();
    const machine = cluster.machine(1);
    const plan = await cluster.drive(planRecovery({ dataDirs: ['data'], acceptCorrupt }, machine.offline()));
    const lines = formatPlan(plan, 'kvorum');
    assert.equal(lines.at(-1), `To recover: kvorum recover --apply --data-dir data${flag}`);
    assert.equal(lines.includes(LEFT_OUT), saved.length === 0);
    const options = { dataDirs: ['data'], acceptCorrupt: flag !== '' };
    const recovered = await cluster.drive(applyRecovery(options, machine.offline()));
    assert.deepEqual(recovered.saved?.keyspaces.map(({ name }) => name) ?? [], saved);
    assert.deepEqual(
      plan.keyspaces.flatMap(({ name, copy }) => (copy === undefined ? [] : name)),
      saved,
    );
    const save = '  kvorum recover --save damaged.backup --accept-corrupt --data-dir data';
    assert.equal(formatRecovered(recovered, 'kvorum').includes(save), saved.length === 0);
    if (saved.length > 0) return;
    const late = { dataDirs: ['data'], acceptCorrupt: true, file: 'damaged.backup' };
    const { keyspaces } = await cluster.drive(saveRecoverable(late, machine.offline()));
    assert.deepEqual(
      keyspaces.map(({ name, problem }) => [name, problem]),
      [['orders', '']],
    );
  });
}
