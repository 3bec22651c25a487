/** Tokens and passwords are replaced under load, on three real nodes. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { createRealEnv } from '@kvorum/server/internal/env/real-env.js';
import { silentLog } from '@kvorum/server/internal/env/silent-log.js';
import { cheapScrypt } from '@kvorum/server/internal/rights/passwords.js';
import type { ClientOptions } from './base/options.js';
import type { Kv } from './kv-interface.js';
import { rightsOf } from './testing/guarded-node.js';
import { realCluster } from './testing/real-cluster.js';

const ROTATIONS = 10;
const WAIT = { timeoutMs: 60_000 };

async function setUp(t: TestContext, keyspace: string) {
  const deps = () => ({ env: { ...createRealEnv({ log: silentLog }), scrypt: cheapScrypt } });
  const { nodeOf, connectTo } = await realCluster(t, 3, { heartbeatMs: 100, electionTimeoutMs: 2_000 }, deps);
  const { clientAddress = '', cluster } = nodeOf(1);
  if (keyspace !== 'default') await cluster.keyspaces.create(keyspace, { shards: 4 });
  const rights = rightsOf(t, clientAddress);
  await rights.addUser('ann', [{ access: 'readwrite', keyspace, prefix: 'app/' }], 'password-0');
  await rights.enable();
  const connect = (options: ClientOptions): Kv =>
    connectTo(clientAddress, { keyspace, timeoutMs: 60_000, ...options }, () => ({})).prefix('app/');
  const newToken = async (name: string): Promise<string> =>
    String(JSON.parse(await rights.post('tokens', { name, user: 'ann' })).token);
  return { rights, connect, newToken };
}

/** Every kind of call goes on while `rotate` replaces the secret. `plain` has no session to catch a repeated write. */
async function rotateUnderLoad(kv: Kv, plain: Kv, rotate: (round: number) => Promise<unknown>): Promise<void> {
  const held = await kv.lock('held', { ttl: '3s' });
  const waiting = kv.lock('held');
  const watch = kv.watch({ prefix: 'n/' });
  await watch.started();
  const stop = new AbortController();
  const [jobs, errors]: [unknown[], unknown[]] = [[], []];
  const onError = (error: unknown): void => void errors.push(error);
  const working = kv.queue('q').work(({ value }) => void jobs.push(value), { signal: stop.signal, onError });
  const seen = new Map<string, number[]>();
  const watching = (async () => {
    for await (const { kv: row } of watch.events()) {
      const key = Buffer.from(row?.key ?? []).toString();
      seen.getOrInsert(key, []).push(Number(row?.text()));
    }
  })();
  let isOver = false;
  let rounds = 0;
  const keys = Array.from({ length: 20 }, (_, at) => `n/${at}`);
  const load = async (): Promise<void> => {
    for (; !isOver; rounds += 1)
      await Promise.all([
        ...keys.flatMap((key, at) => [(at % 2 ? kv : plain).increment(key), kv.get(key)]),
        ...[kv.list({ prefix: 'n/' }).toArray(), kv.withLock('short', () => 0), kv.queue('q').add(rounds)],
      ]);
  };
  const rotations = async (): Promise<void> => {
    for (let round = 1; round <= ROTATIONS; round += 1) {
      await rotate(round);
      const until = rounds + 3;
      await waitFor(() => isOver || rounds >= until, 'calls with the new secret', WAIT);
    }
  };
  const ended = [load(), rotations()].map((running) => running.finally(() => (isOver = true)));
  await Promise.race([Promise.all(ended), working, watching, waiting]);

  const counted = Array.from({ length: rounds }, (_, at) => at + 1);
  const isComplete = (): boolean => jobs.length >= rounds && keys.every((key) => seen.get(key)?.at(-1) === rounds);
  await waitFor(isComplete, 'all jobs and events', WAIT);
  for (const key of keys) assert.deepEqual(seen.get(key), counted, key);
  assert.deepEqual([jobs.length, new Set(jobs).size, errors], [rounds, rounds, []]);
  assert.equal(held.signal.aborted, false);
  await held.guard(kv.txn()).commit();
  await held.release();
  await (await waiting).release();
  stop.abort();
  await watch.close();
  await Promise.all([working, watching]);
}

for (const keyspace of ['default', 'sharded'])
  test(`${keyspace}: nothing fails or is lost while a token is replaced and revoked ten times`, async (t) => {
    const { rights, connect, newToken } = await setUp(t, keyspace);
    let token = await newToken('t0');
    let reads = 0;
    const getToken = async (): Promise<string> => {
      reads += 1;
      return `${token}\n`;
    };
    const kv = connect({ getToken });
    await rotateUnderLoad(kv, connect({ getToken, session: false }), async (round) => {
      token = await newToken(`t${round}`);
      await rights.remove(`tokens/t${round - 1}`);
    });
    assert.equal(reads, 2 * (1 + ROTATIONS));

    const watch = kv.watch({ key: 'a' });
    await watch.started();
    const ending = [watch.next(), kv.queue('q').work(() => undefined)];
    const refused = ending.map((call) => assert.rejects(call, { code: 'UNAUTHENTICATED' }));
    await Promise.all([rights.remove(`tokens/t${ROTATIONS}`), ...refused]);
  });

test('nothing fails or is lost while a password is changed ten times', async (t) => {
  const { rights, connect } = await setUp(t, 'default');
  let password = 'password-0';
  const options = { user: 'ann', getPassword: () => password };
  const [kv, plain] = [connect(options), connect({ ...options, session: false })];
  await Promise.all([kv.get('a'), plain.get('a')]);
  await rotateUnderLoad(kv, plain, (round) => {
    password = `password-${round}`;
    return rights.post('users/ann/password', { password });
  });
});
