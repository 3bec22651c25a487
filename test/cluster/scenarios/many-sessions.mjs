/**
 * A keyspace of sessions begins with one shard. Its values are small, so its keys fill a node's memory long before the
 * shard has the bytes for a split. It must split anyway, or the fourth node is of no use.
 */
import assert from 'node:assert/strict';
import { requireSoon } from '../../lib/until.mjs';
import { kvorum } from '../lib/commands.mjs';
import { placedShards } from '../lib/placement.mjs';
import { percents } from '../lib/words.mjs';
import { MIB, SmallNodes } from '../room/small-nodes.mjs';

const NAME = 'sessions';
const NODES = 4;
/** Of the memory for keys, as the mean of the nodes. */
const WANTED_SHARE = 0.75;
const DISK_BYTES = 4096 * MIB;
const SESSION = 's'.repeat(300);
const BATCH_SESSIONS = 5000;
const WAIT = { timeoutMs: 180_000, pollMs: 500 };

export const manySessions = {
  name: 'many-sessions',
  about: 'a keyspace with one shard takes small sessions until four nodes are at 75 %',
  needs: ['network'],
  limitMs: 1_200_000,
  async run(lab) {
    const nodes = new SmallNodes(lab, NODES);
    await nodes.start({ diskBytes: DISK_BYTES });
    await kvorum(['keyspace', 'create', NAME, '--shards', '1'], { endpoint: lab.anyAddress() });
    const kv = (await lab.client(undefined, { timeoutMs: 60_000 })).keyspace(NAME);

    let stored = 0;
    let shares;
    const isFilled = async () => {
      shares = await Promise.all(nodes.ids.map(async (id) => (await nodes.measure(id)).keys));
      return shares.reduce((sum, share) => sum + share) / NODES >= WANTED_SHARE;
    };
    let shards;
    // A shard that splits or moves counts twice for a while, so only a cluster at rest is measured.
    do {
      for (; !(await isFilled()); stored += BATCH_SESSIONS) {
        const batch = Array.from({ length: BATCH_SESSIONS }, (_, at) => [keyOf(stored + at), SESSION]);
        await kv.setMany(batch, { ttl: '1h' }).catch(({ code, message }) => {
          assert.fail(`${code}: ${message}, after ${stored} sessions, with the nodes at ${percents(shares)}`);
        });
      }
      shards = await requireSoon(() => shardsAtRest(lab), 'splits and moves to end', WAIT);
    } while (!(await isFilled()));

    assert.ok(Math.min(...shares) >= WANTED_SHARE / 2, `a node holds too little: ${percents(shares)}`);
    assert.equal(await kv.count(), stored, 'stored sessions');
    const result = `${stored} sessions in ${shards.length} shards, none refused`;
    return `${result}; the nodes are at ${percents(shares)}; ${nodes.describePeak()}`;
  },
};

/** As long as the keys of `kvorum/express-session`. */
function keyOf(number) {
  return `session/${String(number).padStart(32, '0')}`;
}

/** The shards, if none moves, and the nodes run no other replicas, such as the halves of a split. */
async function shardsAtRest(lab) {
  const shards = await placedShards(lab);
  const statuses = [...(await lab.cluster.statuses()).values()];
  const running = statuses.flatMap((status) => status.shards).filter(({ keyspace }) => keyspace === NAME);
  return shards?.every(({ movesLeft }) => movesLeft === 0) && running.length === 3 * shards.length && shards;
}
