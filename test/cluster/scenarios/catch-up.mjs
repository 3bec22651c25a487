/** How much a new node that must fetch all data slows down the others. */
import assert from 'node:assert/strict';
import { latencySummary, openLoop } from '../../lib/open-loop.mjs';
import { until } from '../../lib/until.mjs';
import { seconds } from '../lib/words.mjs';

const DATA_BYTES = 1e9;
const VALUE_BYTES = 10_000;
/** Number of writers; the client sends their concurrent writes in batches. */
const FILLERS = 64;
const RATE = 200;
const ROUND_SECONDS = 5;
const ROUNDS_BEFORE = 3;
const RATIO_MAX = 2;
const CAUGHT_UP_MS = 240_000;
const LAST = 'data/last';

/**
 * Both values of the ratio are measured within a minute on one machine, whose disk and cores all four nodes share. So
 * the ratio says more than the times.
 */
export const catchUp = {
  name: 'catch-up',
  about: 'a new node fetches 1 GB while others write',
  needs: [],
  limitMs: 420_000,
  async run(lab) {
    const places = await lab.startManaged();
    const client = await lab.client();
    await fill(client);
    // Lets the nodes finish background work from the initial load before measuring.
    await writes(client);
    const before = [];
    for (let round = 0; round < ROUNDS_BEFORE; round += 1) before.push(...(await writes(client)));
    const [place] = await lab.places(1);
    const startedMs = performance.now();
    await lab.join({ id: 4, place, by: places[0] });
    let tookMs;
    const catchingUp = hasLast(lab, 4).then((isThere) => {
      tookMs = performance.now() - startedMs;
      return isThere;
    });
    const meanwhile = [];
    while (tookMs === undefined) meanwhile.push(...(await writes(client)));
    assert.ok(await catchingUp, `the new node does not have all data after ${CAUGHT_UP_MS} ms`);
    await lab.requireEqualReplicas();
    const [quiet, busy] = [before, meanwhile].map((latencies) => latencySummary(latencies).p99Ms);
    const ratio = busy / quiet;
    const text = `all data there after ${seconds(tookMs)}; write p99 ${quiet.toFixed(1)} ms before, ${busy.toFixed(1)} ms during it: ${ratio.toFixed(1)} ×`;
    assert.ok(ratio <= RATIO_MAX, `${text}, limit ${RATIO_MAX} ×`);
    return text;
  },
};

/** Latencies of writes at a fixed rate, from the time when each was due. A failed write counts as infinite. */
async function writes(client) {
  const value = Buffer.alloc(256, 'w');
  const send = (n) => client.set(`writes/${n}`, value);
  return (await openLoop({ rate: RATE, count: RATE * ROUND_SECONDS, send })).latenciesMs;
}

async function fill(client) {
  const value = Buffer.alloc(VALUE_BYTES, 'v');
  let left = DATA_BYTES / VALUE_BYTES;
  const work = async () => {
    while (left > 0) {
      left -= 1;
      await client.set(`data/${left}`, value);
    }
  };
  await Promise.all(Array.from({ length: FILLERS }, work));
  await client.set(LAST, '1');
}

/** True if the node has the last write in its own state. */
function hasLast(lab, id) {
  return until(CAUGHT_UP_MS, async () => {
    const { address } = lab.node(id);
    const answer = await lab.http.send(address, { method: 'GET', path: `/kv/${LAST}?serializable` });
    return answer.kind === 'answer' && answer.status === 200 ? true : undefined;
  });
}
