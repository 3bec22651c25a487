/** `replace` while a worker holds the job, with each step by a release or by this version. */
import assert from 'node:assert/strict';
import { CHAINS_COMMIT, releasesFrom } from './old-version.mjs';

const ROLES = ['firstWorker', 'firstProducer', 'laterProducer', 'secondWorker'];
const replacing = { id: 'a', replace: true };

/** Each runs after `old` was taken, and `new` was added to replace it. It resolves with the value that must be done. */
const STORIES = {
  async 'replaced again, then a failure'({ laterProducer }, { first }) {
    await laterProducer.add('last', replacing);
    await first.retry();
    return 'last';
  },
  async 'a failure, then replaced again'({ laterProducer }, { first }) {
    await first.retry();
    await laterProducer.add('last', replacing);
    return 'last';
  },
  async 'done, then replaced again'({ laterProducer }, { first }) {
    await first.done();
    await laterProducer.add('last', replacing);
    return 'last';
  },
  async 'both are held'({ laterProducer, secondWorker }, { first, id }) {
    const second = await secondWorker.take();
    assert.equal(second.id, id);
    await laterProducer.add('last', replacing);
    await second.retry();
    await first.retry();
    return 'last';
  },
  async 'the second is removed'({ laterProducer }, { first, id }) {
    assert.ok(await laterProducer.remove(id));
    await first.retry();
    return 'old';
  },
  async 'the second is cleared'({ laterProducer }, { first }) {
    assert.equal(await laterProducer.clear('waiting'), 1);
    await first.retry();
    return 'old';
  },
};

export async function requireReplacementsBeside(lab, commit, release) {
  const hasChains = releasesFrom(CHAINS_COMMIT).includes(commit);
  const clients = [await lab.client(), await lab.client(release)];
  const mixes = Array.from({ length: 2 ** ROLES.length }, (_, mix) => mix);
  for (const [name, story] of Object.entries(STORIES)) {
    const play = async (mix) => {
      const queues = Object.fromEntries(
        ROLES.map((role, at) => [role, clients[(mix >> at) & 1].queue(`${name} ${commit} ${mix}`)]),
      );
      await queues.firstProducer.add('old', replacing);
      const first = await queues.firstWorker.take();
      const wanted = await story(queues, { first, id: await queues.firstProducer.add('new', replacing) });
      const done = await drain(queues.secondWorker);
      const released = ROLES.filter((_, at) => (mix >> at) & 1);
      assert.ok(done.includes(wanted), `${name}: the job is lost if these are of ${commit}: ${released.join(', ')}`);
      if (hasChains || released.length === 0) assert.deepEqual(done, [wanted], name);
    };
    await Promise.all(mixes.map(play));
  }
  return `no replacement lost in ${mixes.length * Object.keys(STORIES).length} mixes with ${commit}`;
}

/** Each job fails once, which must not drop the last value. */
async function drain(queue) {
  const done = [];
  for (;;) {
    const job = await queue.take({ wait: 0 });
    if (job === undefined) return done;
    if (job.attempt === 1) await job.retry();
    else await job.done().then(() => done.push(job.value));
  }
}
