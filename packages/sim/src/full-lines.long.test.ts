/** Large writes on lines with a limited rate, with whole nodes in simulated time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { STAGED_ELECTION_TIMEOUT_MS, StagedCluster } from './testing/staged-cluster.js';

const LARGE = 'x'.repeat(1_000_000);

for (const where of ['leader', 'follower'] as const) {
  test(`large writes at the ${where} cause no election on lines of 5 Mbit/s`, async () => {
    const staged = await StagedCluster.form(1, {
      nodes: 3,
      latencyMs: 20,
      lineBytesPerMs: 625,
      requestTimeoutMs: 30_000,
    });
    try {
      await staged.run(3000);
      const [follower = staged.leader()] = staged.others(staged.leader());
      const fromMs = staged.nowMs;
      const answers: string[] = [];
      for (const key of ['a', 'b', 'c', 'd']) {
        const machine = where === 'leader' ? staged.leader() : follower;
        staged.askLater(machine, { kind: 'put', key, value: LARGE }, ({ kind }) => answers.push(kind));
      }
      await staged.until(() => answers.length === 4, 20_000);
      assert.deepEqual(answers, ['written', 'written', 'written', 'written']);
      assert.equal(staged.elections.filter(({ atMs }) => atMs > fromMs).length, 0);
    } finally {
      staged.close();
    }
  });
}

test('a leader whose lines have room for heartbeats, but hardly for data, is replaced', async () => {
  const staged = await StagedCluster.form(1, { nodes: 3 });
  try {
    const leader = staged.leader();
    for (const { name } of staged.others(leader)) staged.cluster.timing.rates.set(`${leader.name} ${name}`, 3);
    const fromMs = staged.nowMs;
    await staged.run(5000);
    assert.equal(staged.electionsSince(fromMs).length, 0);
    staged.askLater(leader, { kind: 'put', key: 'k', value: LARGE }, () => undefined);
    assert.ok(await staged.until(() => staged.electionsSince(fromMs).length > 0, 4 * STAGED_ELECTION_TIMEOUT_MS));
    assert.equal((await staged.put(staged.leader(), 'after')).kind, 'written');
  } finally {
    staged.close();
  }
});
