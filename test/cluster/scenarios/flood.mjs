/** A busy leader gets new connections without a pause. It must accept them, and still lead. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import https from 'node:https';
import { createSecureContext } from 'node:tls';
import { until } from '../../lib/until.mjs';
import { useTls } from '../lib/rights.mjs';

const WRITERS = 1_000;
const PROBERS = 100;
const NEW_CLIENTS = 30;
const PROBES_MIN = 2_000;
/** Less than a machine has ports for. */
const PROBES_MAX = 25_000;
const PROBE_MS_MAX = 5_000;
const ELECTION_MS_MAX = 20_000;

export const floods = [false, true].map((hasTls) => ({
  name: hasTls ? 'flood-tls' : 'flood',
  about: 'a busy leader gets a flood of connections while a follower restarts',
  needs: [],
  limitMs: 180_000,
  async run(lab) {
    const { flags, tls, secureContext } = hasTls ? await certificates(lab) : {};
    await lab.startStatic({ flags });
    const leader = lab.node(await lab.leader());
    // The system shard can elect its first leader after the shard of the keys.
    const before = await until(ELECTION_MS_MAX, async () => {
      const shards = await shardsOf(lab, leader);
      return shards.every((shard) => shard.leader !== undefined) ? shards : undefined;
    });
    assert.ok(before, 'a shard has no leader');
    const follower = lab.cluster.nodes.find(({ id }) => before.every((shard) => shard.leader !== id));
    const client = await lab.client(undefined, { tls, maxBatchOperations: 1 });
    const arrive = async () => (await lab.client(undefined, { tls })).set('new', '');
    const seen = { writes: 0, probes: 0, slowestMs: 0, isBack: false };
    const repeat = (loops, step) =>
      Array.from({ length: loops }, async () => {
        while (seen.probes < (seen.isBack ? PROBES_MIN : PROBES_MAX) && !lab.signal.aborted) await step();
      });
    await Promise.all([
      ...repeat(WRITERS, () => client.set(`key/${seen.writes++ % WRITERS}`, 'value')),
      ...repeat(PROBERS, async () => {
        seen.slowestMs = Math.max(await probe(leader, secureContext), seen.slowestMs);
        seen.probes += 1;
      }),
      lab
        .restart(follower, () => undefined)
        .then(() => Promise.all(Array.from({ length: NEW_CLIENTS }, arrive)))
        .then(() => (seen.isBack = true)),
    ]);
    assert.ok(seen.probes < PROBES_MAX, 'the follower or the new clients got in only after the flood');
    assert.deepEqual(await shardsOf(lab, leader), before, 'there was an election');
    return `${seen.writes} writes and ${seen.probes} probes; the slowest probe took ${Math.round(seen.slowestMs)} ms`;
  },
}));

async function certificates(lab) {
  const { ca, flags } = await useTls(lab);
  return {
    tls: { ca },
    // The first choice of Node.js 20. A system can prefer P-384, which takes three times the CPU of this process.
    secureContext: createSecureContext({ ca, ecdhCurve: 'X25519' }),
    flags,
  };
}

async function shardsOf(lab, { address }) {
  const { body } = await lab.http.send(address, { method: 'GET', path: '/health' });
  return JSON.parse(body).shards.map(({ leader, term }) => ({ leader, term }));
}

/** Asks on a new connection, and resolves with the time that it took. */
async function probe({ port }, secureContext) {
  const startedMs = performance.now();
  const options = {
    host: '127.0.0.1',
    port,
    secureContext,
    path: '/livez',
    agent: false,
    signal: AbortSignal.timeout(PROBE_MS_MAX),
  };
  const [response] = await once((secureContext === undefined ? http : https).get(options), 'response');
  await once(response.resume(), 'end');
  assert.equal(response.statusCode, 200);
  return performance.now() - startedMs;
}
