// A Fastify app with sessions and rate limits that all its processes share.
// `node main.mjs [port] [address of a node]`
import { callbackify } from 'node:util';
import cookie from '@fastify/cookie';
import rateLimit from '@fastify/rate-limit';
import session from '@fastify/session';
import Fastify from 'fastify';
import { connect } from 'kvorum/client';
import { kvorumStore } from 'kvorum/express-session';

const [port = '8080', address] = process.argv.slice(2);
const kv = await connect(address);

const countRequest = callbackify(async (name, limit, per) => {
  const { allowed, remaining, resetMs } = await kv.rateLimit(name, { limit, per });
  return { current: allowed ? limit - remaining : limit + 1, ttl: resetMs };
});

class RateLimitStore {
  constructor({ routeInfo, max }) {
    // A route with its own limit has its own count. A limiter from `app.rateLimit(options)` has no route.
    this.scope = routeInfo ? `${routeInfo.method ?? max}${routeInfo.url ?? ''}` : 'all';
  }

  child(options) {
    return new RateLimitStore(options);
  }

  incr(visitor, done, per, limit) {
    countRequest(`fastify/${this.scope}/${visitor}`, limit, per, done);
  }
}

const app = Fastify();
app.addHook('onClose', () => kv.close());
await app.register(rateLimit, { store: RateLimitStore, max: 100, timeWindow: '1 minute' });
await app.register(cookie);
await app.register(session, {
  store: kvorumStore(session, kv),
  secret: process.env.SESSION_SECRET ?? 'for trying only, 32 characters or more',
  cookie: { maxAge: 3_600_000, secure: 'auto' },
  saveUninitialized: false,
});

app.get('/', async ({ session }) => {
  session.visits = (session.visits ?? 0) + 1;
  return `visit ${session.visits}\n`;
});
app.get('/login', { config: { rateLimit: { max: 3 } } }, async ({ session }) => {
  await session.regenerate(['visits']);
  return 'welcome\n';
});
app.get('/logout', async ({ session }) => {
  await session.destroy();
  return 'bye\n';
});

for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => app.close());
console.log(await app.listen({ port: Number(port), host: '127.0.0.1' }));
