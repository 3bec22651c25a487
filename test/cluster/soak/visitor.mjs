/**
 * A program that is about to be killed: `visitor.mjs ADDRESS NAME OPTIONS`. Its clients hold a lease, watches, a lock
 * and a job, and wait for the lock. It sends the id of its job when it has all that, or null after a timeout.
 */
import { connect } from '@kvorum/client';
import { isTimeout } from './timeouts.mjs';

const CLIENTS = 5;
const TTL = '3s';
const [address, name, options] = process.argv.slice(2);

process.on('disconnect', () => process.exit(1));
process.on('uncaughtException', (error) => {
  if (!isTimeout(error)) throw error;
  process.send(null);
});

// A killed client leaves its session for an hour, so only one has a session.
const clients = await Promise.all(
  Array.from({ length: CLIENTS }, (_, n) => connect(address, { ...JSON.parse(options), session: n === 0 })),
);
const [holder, waiter] = clients;
const job = await holder.queue('abandoned', { timeout: TTL }).take();
await holder.lock(name, { ttl: TTL });
const line = holder.watch({ prefix: `locks/${name}/` });
await line.started();
void waiter.lock(name, { ttl: TTL });
await line.events()[Symbol.asyncIterator]().next();
for (const [n, client] of clients.entries()) {
  await client.set(`visitors/${name}/${n}`, 'here', { lease: await client.lease({ ttl: TTL }) });
  // Nobody reads these.
  await client.watch({ prefix: 'ttl/' }).started();
}
process.send(job.id);
