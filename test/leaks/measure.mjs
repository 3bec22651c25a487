/** Repeats one kind of event, and measures what stays in all nodes together. */
import { requireSoon } from '../lib/until.mjs';
import { probe } from './probe.mjs';
import { LOG_BYTES, WAIT_MS } from './rig.mjs';
import { judge } from './verdict.mjs';

/** Of one run. */
const ROUNDS = 5;
/**
 * While something grows, another run has more events. Noise and pools that still fill then count less for each event,
 * and a leak counts the same.
 */
const RUN_FACTORS = [1, 2, 4];
/** Before all those, so that code is compiled, and pools and caches are full. */
const WARM_UP_ROUNDS = 2;
const FLUSHES = 3;
const COUNTS = 3;
const AT_ONCE = 32;

/** Resolves with the result of `judge`, and the number of `events` that it has judged. */
export async function measure(rig, kind) {
  const { lab } = rig;
  let n = 0;
  const round = async (events) => {
    const end = n + events / ROUNDS;
    const work = async (_, caller) => {
      while (n < end) await kind.event(rig, n++, caller);
    };
    await Promise.all(Array.from({ length: kind.isSlow ? 1 : AT_ONCE }, work));
    // The number of idle connections is a matter of chance.
    lab.http.close();
    await (kind.isSlow ? emptyLogs(rig) : settle(rig));
  };
  const sample = (node) => (kind.isSlow ? countLasting(lab, node) : probe(lab, node));
  await kind.setUp?.(rig);
  const sampleAll = () => Promise.all(lab.cluster.nodes.map(sample));
  for (let i = 0; i < WARM_UP_ROUNDS; i += 1) await round(kind.events);
  await Promise.all(lab.cluster.nodes.map((node) => node.ask({ type: 'steady' })));
  // The probe has to warm up, too.
  await sampleAll();
  let verdict;
  for (const events of RUN_FACTORS.map((factor) => factor * kind.events)) {
    const samples = [];
    while (samples.length < ROUNDS) {
      await round(events);
      samples.push(await sampleAll());
    }
    verdict = { ...judge({ ...kind, events }, samples), events };
    if (Object.keys(verdict.failures).length === 0) break;
  }
  return verdict;
}

/** The least of several counts, because one call that happens to be open has more objects than a leak of a round. */
async function countLasting(lab, node) {
  const counts = [];
  while (counts.length < COUNTS) counts.push([await probe(lab, node), (await node.ask({ type: 'classes' })).classes]);
  const least = (all) =>
    Object.fromEntries(Object.keys(all[0]).map((name) => [name, Math.min(...all.map((each) => each[name] ?? 0))]));
  return { ...least(counts.map(([usage]) => usage)), classes: least(counts.map(([, classes]) => classes)) };
}

/** Waits until what the events have left is gone from the data. */
async function settle({ lab, call, client }) {
  await requireSoon(async () => (await client.leases()).every(({ ttlMs }) => ttlMs > 1_000), 'short leases to end', {
    timeoutMs: WAIT_MS,
  });
  const { revision } = await client.set('settled', '');
  // With a history of one second, the automatic compaction can come first.
  await call(`POST /compact?revision=${revision}`, { allowedCode: 'COMPACTED' });
  // A backup flushes the store. It takes several, because lmdb keeps the rows of its last commits.
  const flush = async (n) => {
    await call('GET /kv/settled', { n });
    await call('GET /backup?keyspace=default&serializable', { n });
  };
  for (let i = 0; i < FLUSHES; i += 1) {
    await client.set('settled', '');
    await Promise.all(lab.cluster.ids.map(flush));
  }
}

/** Slow kinds would take hundreds of events to fill the Raft logs. So larger entries push theirs out. */
async function emptyLogs({ lab, call, client }) {
  await client.set('settled', 'x'.repeat(LOG_BYTES));
  const json = { access: 'read', prefix: 'x'.repeat(1_024) };
  for (let bytes = 0; bytes < LOG_BYTES; bytes += json.prefix.length)
    for (const change of ['grant', 'revoke']) await call(`POST /auth/roles/shop/${change}`, { json });
  for (const n of lab.cluster.ids) {
    await requireSoon(
      async () => {
        const metrics = await call('GET /metrics', { n });
        const indexes = (name) => metrics.match(new RegExp(`(?<=^kvorum_shard_${name}_index).*`, 'gm')).join();
        return indexes('flushed') === indexes('applied');
      },
      'all shards to be flushed',
      { timeoutMs: WAIT_MS },
    );
  }
}
