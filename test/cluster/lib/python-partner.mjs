/** The Node.js side of the scenario `python`. It has the roles and events of python-program.py. */
import { once } from 'node:events';
import { openSync, readFileSync, writeSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '@kvorum/client';
import { nowMs } from './queue-workers.mjs';

const task = JSON.parse(process.argv[2]);
const file = openSync(task.path, 'a');
const note = (event, more) => writeSync(file, `${JSON.stringify({ event, ms: nowMs(), ...more })}\n`);

const stop = new AbortController();
process.once('SIGTERM', () => stop.abort());
const { KVORUM_ENDPOINTS, KVORUM_AUTH_TOKEN: token, KVORUM_CA, KVORUM_KEYSPACE } = process.env;
const options = { token, tls: { ca: readFileSync(KVORUM_CA) }, timeoutMs: 30_000, connectTimeoutMs: 30_000 };
const client = await connect(KVORUM_ENDPOINTS, options);
const kv = client.keyspace(KVORUM_KEYSPACE);

async function run({ id, group, value, attempt, signal }) {
  note('began', { id, group, value });
  await sleep(10, undefined, { signal });
  note('held', { id, group, value });
  if (value % 97 === 0 && attempt === 1) throw new Error('the first attempt fails');
  note('succeeded', { id, group, value });
}

/** Resolves with whether the counter has reached its end. */
async function count(lock) {
  const value = (await kv.get(task.key)).json();
  if (value >= task.end) return true;
  await lock
    .guard(kv.txn())
    .set(task.key, String(value + 1))
    .commit();
  note('counted', { value: value + 1 });
  return false;
}

const roles = {
  work: () =>
    kv
      .queue(task.queue, { timeout: '5s', attempts: 100, backoff: 100 })
      .work(run, { signal: stop.signal, onError() {} }),
  async count() {
    const ifLost = (error) => (error.code === 'CONDITION_FAILED' ? false : Promise.reject(error));
    for (let isOver = false; !isOver;) isOver = await kv.withLock('counter', count, { ttl: '5s' }).catch(ifLost);
  },
  async limit() {
    note('ready');
    await once(process.stdin, 'data');
    for (let call = 0; call < task.calls; call += 1) {
      note((await kv.rateLimit(task.name, { limit: task.limit, per: '1h' })).allowed ? 'passed' : 'refused');
      await sleep(20);
    }
  },
};
await roles[task.role]();
await client.close();
process.exit(0);
