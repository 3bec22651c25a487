/** The calls of `burst-child.mjs`. Each function connects, and returns the function that makes the next call. */
import { bytesCodec, createRealClock, createRuntime, GrpcClient, Metadata, socketConnector } from '@kvorum/grpc';
import { defaultLimits } from '@kvorum/grpc/internal/http2/http2-options.js';
import { kvMethods } from '@kvorum/protocol/etcd/kv.js';

const CONNECTIONS_PER_NODE = 4;
const KEYS = 5_000;
const TIMEOUT_MS = 2_000;
const value = Buffer.alloc(256, 'x');

/** What an application does: of 100 calls, so many are of each kind. */
const MIX = [
  [30, (kv, n) => kv.get(`load/${n}`)],
  [10, (kv, n) => kv.set(`load/${n}`, value)],
  [15, (kv, n) => kv.set(`session/${n}`, value, { ttl: '30s' })],
  [5, (kv, n) => kv.list({ start: `load/${n}`, limit: 20 }).toArray()],
  [10, (kv, n) => kv.txn().set(`order/${n}`, value).increment(`orders/${n}`).commit()],
  [10, (kv, n) => kv.json.update(`cart/${n}`, (items = 0) => items + 1)],
  [10, (kv, n) => kv.rateLimit(`user/${n}`, { limit: 100, per: '1m' })],
  [8, (kv, n) => kv.queue('mails').add({ n })],
  [2, (kv, n) => kv.withLock(`invoice/${n}`, () => undefined, { wait: '10s' })],
].flatMap(([count, call]) => Array.from({ length: count }, () => call));

/** Half puts and half gets, through etcd's API. */
export function putsAndGets({ addresses, ca, token }) {
  // etcd's clients keep their connection, however many calls they cancel. By these limits, ours would open another.
  Object.assign(defaultLimits, { resetBurstMax: 1_000_000, resetsPerSecond: 1_000_000 });
  const runtime = createRuntime(createRealClock());
  const clients = Array.from({ length: CONNECTIONS_PER_NODE * addresses.length }, (_, at) => {
    const { hostname: host, port } = new URL(`http://${addresses[at % addresses.length]}`);
    const connector = socketConnector({ host, port: Number(port), tls: ca && { ca } });
    return new GrpcClient({ runtime, connector }, { connectTimeoutMs: 10_000 });
  });
  const options = { timeoutMs: TIMEOUT_MS, metadata: token && new Metadata().append('token', token) };
  const requests = Array.from({ length: KEYS }, (_, n) => Buffer.from(`load/${n}`)).flatMap((key) =>
    [kvMethods.put, kvMethods.range].map(({ path, request }) => ({
      method: { path, request: bytesCodec, response: bytesCodec },
      bytes: request.encode({ key, value }).slice(),
    })),
  );
  let made = 0;

  return () => {
    made += 1;
    // Each connection gets puts and gets in turn.
    const { method, bytes } = requests[made % requests.length];
    return clients[Math.floor(made / 2) % clients.length].unary(method, bytes, options);
  };
}

/** Programs with kvorum's client and its defaults. */
export async function application({ addresses, ca, token, client }) {
  const { connect } = await import(client);
  const options = { ...(ca && { tls: { ca } }), token, connectTimeoutMs: 10_000 };
  const length = CONNECTIONS_PER_NODE * addresses.length;
  const programs = await Promise.all(Array.from({ length }, () => connect(addresses.join(), options)));
  let made = 0;
  return () => {
    made += 1;
    // Each program goes through the whole mix, in steps that shuffle it.
    const [program, round] = [made % length, Math.floor(made / length)];
    return MIX[(37 * (round + 9 * program)) % MIX.length](programs[program], (made + round * round) % KEYS);
  };
}
