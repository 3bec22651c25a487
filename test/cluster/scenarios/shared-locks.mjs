/** Programs of released versions and of this one share locks, elections and rate limits. */
import assert from 'node:assert/strict';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { RECIPES_COMMIT, releasesFrom } from '../lib/old-version.mjs';

const SHARING = releasesFrom(RECIPES_COMMIT);
const WAITERS = 120;
const ROUNDS = 15;

export const sharedLocks = {
  name: 'shared-locks',
  about: `clients of ${SHARING.join(', ')} and this version share locks, elections and rate limits, before and after an upgrade`,
  needs: SHARING,
  limitMs: 120_000,
  async run(lab, versions) {
    const old = versions[RECIPES_COMMIT];
    const [place] = await lab.places(1);
    const node = lab.addNode({ id: 1, place, flags: [], script: old.script });
    for (const name of ['old', 'new']) {
      assert.ok(await node.start(), `the ${name} node starts`);
      const clients = [await lab.client(old), await lab.client(), await lab.client(old), await lab.client()];
      for (const commit of SHARING.slice(1)) clients.push(await lab.client(versions[commit]));
      await requireOrder(clients, `line-${name}`);
      await requireOneHolder(clients, `race-${name}`);
      await requireSameLeader(clients, name);
      await requireSharedLimit(clients, name);
      await Promise.all(clients.map((client) => client.close()));
      await node.kill();
      node.change({ script: undefined });
    }
    return `${WAITERS} waiters served in order; no lock was held twice, and no limit passed`;
  },
};

/** Waiters come one by one, in runs of old and new ones. Every fifth gives up. */
async function requireOrder(clients, name) {
  const holder = await clients[1].lock(name);
  const giveUp = new AbortController();
  const calls = [];
  const [served, expected] = [[], []];
  for (let at = 0; at < WAITERS; at += 1) {
    const client = clients[Math.floor((at * at) / 50) % clients.length];
    const signal = at % 5 === 2 ? giveUp.signal : undefined;
    const call = client.withLock(name, () => served.push(at), { signal });
    calls.push(signal === undefined ? call : assert.rejects(call, { code: 'CANCELLED' }));
    if (signal === undefined) expected.push(at);
    while ((await client.count({ prefix: `locks/${name}/` })) < at + 2);
  }
  giveUp.abort();
  await Promise.all(calls.filter((_, at) => at % 5 === 2));
  assert.deepEqual(served, []);
  await holder.release();
  await Promise.all(calls);
  assert.deepEqual(served, expected);
}

/** Each client has callers that wait, callers that soon give up, and callers that don't wait. */
async function requireOneHolder(clients, name) {
  let [holders, lastToken] = [0, 0];
  const repeat = async (client, wait) => {
    const hold = async (lock) => {
      holders += 1;
      assert.equal(holders, 1, 'holders');
      assert.ok(lock.token > lastToken, 'tokens grow');
      lastToken = lock.token;
      await lock.guard(client.txn()).set(name, 'x').commit();
      await nextTurn();
      holders -= 1;
    };
    for (let round = 0; round < ROUNDS; round += 1) {
      await client.withLock(name, hold, { wait }).catch((error) => {
        if (wait === undefined || !/is held by/.test(error.message)) throw error;
      });
    }
  };
  await Promise.all(clients.flatMap((client) => [undefined, undefined, 20, 0].map((wait) => repeat(client, wait))));
}

async function requireSameLeader(clients, name) {
  for (const [at, client] of clients.entries()) {
    const leadership = await client.elect(name, `${at}`);
    for (const other of clients) {
      const leaders = other.leaders(name);
      assert.deepEqual((await leaders.next()).value, { value: `${at}`, token: leadership.token });
      await leaders.return();
      await assert.rejects(other.elect(name, 'second', { wait: 0 }), { code: 'CONDITION_FAILED' });
    }
    await leadership.resign();
  }
}

async function requireSharedLimit(clients, name) {
  for (const [first, order] of [clients, clients.toReversed()].entries()) {
    const answers = [];
    for (const client of order) {
      const { allowed, remaining } = await client.rateLimit(`${name}-${first}`, { limit: 3, per: '1h' });
      answers.push(allowed ? remaining : 'refused');
      // Another period of a new program does not count.
      assert.ok((await clients[1].rateLimit(`${name}-${first}`, { limit: 9, per: '1m' })).allowed);
    }
    assert.deepEqual(answers, [2, 1, 0, ...clients.slice(3).map(() => 'refused')]);
  }
}
