/** etcd's Go client takes turns with a lock: the program in test/oracles/etcd-mutex. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { text } from 'node:stream/consumers';
import { hasReturned } from '../../failover/killer.mjs';
import { until } from '../../lib/until.mjs';

export const MUTEX_PROGRAM = 'etcd-mutex';
const KILLS = 10;
/** Before each kill, and after it. */
const TURNS = 50;
const TURNS_MS = 60_000;

export const etcdMutex = {
  name: 'etcd-mutex',
  about: `Go's concurrency.Mutex under constant compaction and ${KILLS} kills of the leader`,
  needs: [MUTEX_PROGRAM],
  limitMs: 300_000,
  async run(lab, versions) {
    await lab.startManaged();
    const { cluster } = lab;
    const client = await lab.client();
    const endpoints = cluster.nodes.map(({ address }) => address);
    const child = spawn(versions[MUTEX_PROGRAM].program, endpoints, { stdio: ['pipe', 'pipe', 'inherit'] });
    const turns = async () => (await client.get('holder'))?.version ?? 0;
    const requireTurns = async () => {
      const wanted = (await turns()) + TURNS;
      assert.ok(await until(TURNS_MS, async () => (await turns()) >= wanted || undefined), 'the lock is passed on');
    };
    try {
      for (let kill = 0; kill < KILLS; kill += 1) {
        await requireTurns();
        const leader = await lab.leader();
        await cluster.kill([leader]);
        await requireTurns();
        await cluster.startMissing();
        assert.ok(await hasReturned(cluster, leader), `node ${leader} catches up`);
      }
      child.stdin.end();
      const { mutex, service, overlaps, failed, compactions } = JSON.parse(await text(child.stdout));
      assert.equal(overlaps, 0, `the lock had two holders ${overlaps} times`);
      assert.ok(mutex > 0 && service > 0 && compactions > 0, 'all kinds of workers took part');
      await lab.requireEqualReplicas();
      return `one holder in ${mutex} turns of Mutex and ${service} of the service Lock; ${compactions} compactions, ${failed} failed turns`;
    } finally {
      child.kill();
    }
  },
};
