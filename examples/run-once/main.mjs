// A daily report: many hosts start this program, and one writes the report.
// `node main.mjs [address of a node]`
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'kvorum/client';

const kv = await connect(process.argv[2]);
const key = `reports/${new Date().toISOString().slice(0, 10)}`;

await kv.withLock('report', async (lock) => {
  const found = await kv.get(key);
  if (found !== undefined) {
    console.log(`there is ${found.text()}`);
    return;
  }
  await sleep(500); // The work. If the lock is lost meanwhile, `guard` rejects the result.
  await lock.guard(kv.txn()).set(key, `the report of process ${process.pid}`).commit();
  console.log('written');
});
await kv.close();
