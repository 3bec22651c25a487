// CPU per request of the HTTP API alone: with values in a Map, and the load in a separate process with persistent
// connections. `node bench/http-api.mjs [connections] [seconds]`; build first.
import { ClientPort } from '../packages/server/dist/api/client-port.js';
import { noChecks } from '../packages/server/dist/service/guard.js';
import { createNodeMetrics } from '../packages/server/dist/env/node-metrics.js';
import { createRealEnv } from '../packages/server/dist/env/real-env.js';
import { silentLog } from '../packages/server/dist/env/silent-log.js';
import { FakeNodeInfo } from '../packages/server/dist/service/testing/fake-node-info.js';
import { usedBy } from './lib/cpu.mjs';
import { httpLoad, reportLoad } from './lib/http-load.mjs';

const connections = Number(process.argv[2] ?? 64);
const seconds = Number(process.argv[3] ?? 4);
const { clock } = createRealEnv({ log: silentLog });
const info = new FakeNodeInfo();
const metrics = createNodeMetrics();
const api = new ClientPort(
  { execute: lastValues(), guard: noChecks, info, clock, log: silentLog, metrics },
  { port: 0 },
);
const address = await api.start();
for (const method of ['PUT', 'GET']) {
  const load = { ports: [address.port], connections, method, keys: 10_000 };
  await httpLoad({ ...load, seconds: 1 });
  let result;
  const used = await usedBy(async () => {
    result = await httpLoad({ ...load, seconds });
  });
  reportLoad(`http api alone: ${method}, ${connections} connections`, result, used.all);
}
await api.close();

// An `execute` for gets and puts, at almost no cost.
function lastValues() {
  const values = new Map();
  let revision = 1;
  return async ({ name }, { key, value }) => {
    if (name === 'get') return { kv: values.get(key.toString('latin1')), revision };
    revision += 1;
    values.set(key.toString('latin1'), { key, value, modRevision: revision, createRevision: 2, version: 1 });
    return { revision, createRevision: 2, version: 1 };
  };
}
