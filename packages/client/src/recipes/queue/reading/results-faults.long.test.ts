/** Results, progress and `clear` on a node that is stopped, restored or full. In virtual time. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import { ownClientDeps } from '@kvorum/server/internal/embedded/own-client.js';
import { silentLog } from '@kvorum/server/internal/env/silent-log.js';
import { executeOf } from '@kvorum/server/internal/node/server.js';
import { Rig, SMALL } from '@kvorum/server/internal/node/space/testing/memory-rig.js';
import type { Channel } from '../../../base/deps.js';
import type { ClientError } from '../../../base/errors.js';
import { createClient } from '../../../connect.js';
import { numbers } from '../../../testing/queue-workers.js';
import { clearStates } from '../managing/clear.js';

const MIB = 1024 * 1024;
const ADDRESS = '127.0.0.1:2379';
const outcome = (result: Promise<unknown>): Promise<unknown> => result.catch(({ code }: ClientError) => code);

/** The client outlasts the node's restarts. */
async function setUp(t: TestContext) {
  const rig = new Rig();
  t.after(() => rig.end());
  let running: Channel | undefined;
  const start = async () => {
    const sizes = { memoryBytes: SMALL, walSegmentBytes: MIB, diskReserveBytes: 8 * MIB };
    const node = await rig.start(1, { bootstrap: true, ...sizes });
    await rig.drive(node.ready());
    const env = { clock: rig.clock, random: rig.random, log: silentLog };
    const deps = ownClientDeps({ execute: executeOf(node), info: node, env });
    running = deps.connections.open(ADDRESS);
    return deps;
  };
  const stop = (): Promise<void> => {
    running = undefined;
    return rig.machine(1).stop();
  };
  const reach = (): Channel => {
    if (running === undefined) throw Object.assign(new Error('connection refused'), { code: 14, delivery: 'not_sent' });
    return running;
  };
  const opened = { watches: 0, lists: 0 };
  const channel: Channel = {
    async unary(path, request, options) {
      const batched = path === kvMethods.batch.path ? kvMethods.batch.request.decode(request).operations : [];
      opened.lists += path === kvMethods.listPage.path ? 1 : batched.filter(({ listPage }) => listPage).length;
      return reach().unary(path, request, options);
    },
    async *stream(...call) {
      if (call[0].endsWith('/Watch')) opened.watches += 1;
      yield* reach().stream(...call);
    },
    close: () => Promise.resolve(),
  };
  const { clock, random } = await start();
  const kv = createClient(ADDRESS, { timeoutMs: 1_000 }, { clock, random, connections: { open: () => channel } });
  const queue = kv.queue<number>('q');
  const errors: string[] = [];
  const work = (): void =>
    void queue.work(
      async (job) => {
        void job.progress('half');
        await new Promise<void>((resolve) => clock.schedule(500, resolve));
        return job.value;
      },
      { keep: '1h', onError: (error) => errors.push(`${(error as ClientError).code} ${(error as ClientError).field}`) },
    );
  const follow = async (id: string): Promise<unknown[]> => {
    const seen: unknown[] = [];
    for await (const value of queue.progress(id)) seen.push(value);
    return seen;
  };
  const soon = async (waits: readonly Promise<unknown>[]): Promise<unknown[]> => {
    const beganMs = clock.nowMs();
    const outcomes = await rig.drive(Promise.all(waits));
    assert.ok(clock.nowMs() - beganMs < 10_000);
    return outcomes;
  };
  return { rig, opened, kv, queue, errors, start, stop, work, follow, soon };
}

test('a long wait costs one watch and no list, whatever its job is', async (t) => {
  const { rig, opened, queue, soon } = await setUp(t);
  const ids = await rig.drive(Promise.all([{}, { id: 'a' }, { delay: '1h' }].map((options) => queue.add(1, options))));
  opened.lists = 0;
  const waits = ids.map((id) => outcome(queue.result(id, { timeoutMs: 62_000 })));
  await rig.pass(61_000);
  assert.deepEqual([opened, await soon(waits)], [{ watches: 3, lists: 0 }, ids.map(() => 'TIMEOUT')]);
});

for (const outageMs of [5_000, 70_000]) {
  test(`waits that begin before or during an outage of ${outageMs} ms outlast the client's timeout`, async (t) => {
    const { rig, queue, start, stop, work, follow, soon } = await setUp(t);
    const id = await rig.drive(queue.add(7));
    const wait = () => [queue.result(id), follow(id), queue.result(id, { timeoutMs: 3_000 })].map(outcome);
    const before = wait();
    await rig.pass(100);
    await stop();
    const during = wait();
    await rig.pass(outageMs);
    await start();
    await rig.pass(3_000);
    work();
    assert.deepEqual(await soon([...before, ...during]), [7, ['half'], 'TIMEOUT', 7, ['half'], 'TIMEOUT']);
  });
}

for (const options of [{}, { bumpRevision: 0 }]) {
  test(`after a restore with ${JSON.stringify(options)}, waits get what the new history has`, async (t) => {
    const { rig, kv, queue, start, stop, work, follow, soon } = await setUp(t);
    await rig.drive(Promise.all([queue.add(1, { id: 'kept' }), queue.add(2, { id: 'replaced' })]));
    await rig.drive(kv.set('queues/q/results/done', '3'));
    const backup = await rig.backupOf(rig.node(1));
    const ids = ['kept', 'replaced', 'done', 'lost'];
    for (const id of ids.slice(1)) await rig.drive(queue.add(9, { id, replace: true }));
    const waits = [...ids.map((id) => queue.result(id)), follow('kept'), follow('lost')].map(outcome);
    await rig.pass(100);
    await stop();
    await rig.machine(1).restore(backup, options);
    await start();
    await rig.pass(3_000);
    work();
    assert.deepEqual(await soon(waits), [1, 2, 3, 'JOB_NOT_FOUND', ['half'], []]);
  });
}

const fillers: Readonly<Record<string, (rig: Rig) => Promise<void>>> = {
  async disk(rig) {
    const { disk } = rig.machine(1);
    disk.capacityBytes -= (await disk.space('data')).freeBytes - 6 * MIB;
    await rig.untilWarning(1, 'DISK_FULL');
  },
  memory: (rig) => assert.rejects(rig.fill(200), { code: 'NO_SPACE' }),
};

for (const [part, fill] of Object.entries(fillers)) {
  test(`with a full ${part}, clear and runNow work, and a job ends without its result and progress`, async (t) => {
    const { rig, kv, queue, errors, work, follow, soon } = await setUp(t);
    const other = kv.queue<number>('other');
    const id = await rig.drive(queue.add(7, { delay: '1h' }));
    await rig.drive(
      Promise.all([0, '1h'].map((delay) => other.addMany(numbers(4), { delay, id: (at) => `${delay}/${at}` }))),
    );
    await rig.drive(other.take().then((job) => job?.bury('no')));
    await fill(rig);
    const waits = [queue.result(id), follow(id), queue.runNow(id)].map(outcome);
    work();
    assert.deepEqual(await soon(waits), ['RESULT_DROPPED', [], true]);
    assert.deepEqual(await soon(clearStates.map((state) => other.clear(state))), [3, 4, 1]);
    assert.deepEqual(errors, ['NO_SPACE progress', 'NO_SPACE result']);
    // The notice is in the workers' reserve only for a moment.
    await rig.pass(6_000);
    assert.deepEqual(await soon([kv.count({ prefix: 'queues/' }), outcome(queue.add(1))]), [0, 'NO_SPACE']);
  });
}
