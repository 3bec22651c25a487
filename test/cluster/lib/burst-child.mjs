/** The process of `burst.mjs`. */
import { setTimeout as sleep } from 'node:timers/promises';
import {
  bytesCodec,
  createRealClock,
  createRuntime,
  GrpcClient,
  Metadata,
  socketConnector,
  Status,
} from '@kvorum/grpc';
import { defaultLimits } from '@kvorum/grpc/internal/http2/http2-options.js';
import { kvMethods } from '@kvorum/protocol/etcd/kv.js';

const CONNECTIONS_PER_NODE = 4;
const KEYS = 5_000;
const TIMEOUT_MS = 2_000;
const QUICK_MS = 1_000;

// Most calls fail, and their stacks would take all of this process's time.
Error.stackTraceLimit = 0;
// etcd's clients keep their connection, however many calls they cancel. By these limits, ours would open another.
Object.assign(defaultLimits, { resetBurstMax: 1_000_000, resetsPerSecond: 1_000_000 });

const { addresses, ca, token } = JSON.parse(process.argv[2]);
const runtime = createRuntime(createRealClock());
const clients = Array.from({ length: CONNECTIONS_PER_NODE * addresses.length }, (_, at) => {
  const { hostname: host, port } = new URL(`http://${addresses[at % addresses.length]}`);
  const connector = socketConnector({ host, port: Number(port), tls: ca && { ca } });
  return new GrpcClient({ runtime, connector }, { connectTimeoutMs: 10_000 });
});
const options = { timeoutMs: TIMEOUT_MS, metadata: token && new Metadata().append('token', token) };
const value = Buffer.alloc(256, 'x');
const requests = Array.from({ length: KEYS }, (_, n) => Buffer.from(`load/${n}`)).flatMap((key) =>
  [kvMethods.put, kvMethods.range].map(({ path, request }) => ({
    method: { path, request: bytesCodec, response: bytesCodec },
    bytes: request.encode({ key, value }).slice(),
  })),
);
let made = 0;

function call() {
  made += 1;
  // Each connection gets puts and gets in turn.
  const { method, bytes } = requests[made % requests.length];
  return clients[Math.floor(made / 2) % clients.length].unary(method, bytes, options);
}

async function callAndWait({ callers, seconds }) {
  const endMs = performance.now() + seconds * 1_000;
  const halfMs = endMs - seconds * 500;
  let answered = 0;
  const count = () => {
    const nowMs = performance.now();
    if (nowMs >= halfMs && nowMs < endMs) answered += 1;
  };
  const caller = async () => {
    while (performance.now() < endMs) await call().then(count, () => sleep(50));
  };
  await Promise.all(Array.from({ length: callers }, caller));
  return Math.round((2 * answered) / seconds);
}

async function callAtRate({ rate, seconds }) {
  const startMs = performance.now();
  const rows = Array.from({ length: seconds + 1 }, () => ({ sent: 0, quick: 0, answered: 0, refused: 0, failed: 0 }));
  const rowAt = (ms) => rows[Math.min(seconds, Math.floor((ms - startMs) / 1_000))];
  const onFailed = ({ code }) => {
    rowAt(performance.now())[code === Status.RESOURCE_EXHAUSTED ? 'refused' : 'failed'] += 1;
  };
  let sent = 0;
  for (let sentMs = startMs; sentMs < startMs + seconds * 1_000; sentMs = performance.now()) {
    const [row, dueMs] = [rowAt(sentMs), sentMs + QUICK_MS];
    const onAnswered = () => {
      const nowMs = performance.now();
      rowAt(nowMs).answered += 1;
      if (nowMs < dueMs) row.quick += 1;
    };
    for (; sent < (rate * (sentMs - startMs)) / 1_000; sent += 1) {
      row.sent += 1;
      call().then(onAnswered, onFailed);
    }
    await sleep(4);
  }
  return rows.slice(0, seconds);
}

process.on('disconnect', () => process.exit());
process.on('message', async (order) => process.send(await (order.rate ? callAtRate(order) : callAndWait(order))));
