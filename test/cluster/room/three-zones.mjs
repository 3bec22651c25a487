/** Six small nodes in three zones, with a keyspace that fills 70 % of their memory for keys. One zone can be lost. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { logEvents } from '../../../packages/server/dist/shard/log-events.js';
import { kvorum } from '../lib/commands.mjs';
import { requireBalance } from '../lib/placement.mjs';
import { joinFlags } from '../../lib/places.mjs';
import { percents } from '../lib/words.mjs';
import { memoryForKeys } from './small-nodes.mjs';

const NAME = 'data';
const SHARDS = 32;
const ZONES = ['a', 'b', 'c'];
const LOST_ZONE = 'c';
const MEMORY = '128MiB';
const FILLED_SHARE = 0.7;
/** Long keys fill the memory with few writes, and so with little CPU. */
const KEY_BYTES = 1900;
const BATCH_KEYS = 100;
const GRACE_MS = 8000;
/** Six nodes share few cores. */
const TIMEOUTS = ['--heartbeat-ms', '250', '--election-timeout-ms', '1500', '--request-timeout-ms', '30000'];
const STEP_MS = 250;

export class ThreeZones {
  /** Of the writes since the cluster was filled. */
  writes = { accepted: 0, refused: 0 };
  #lab;
  #kv;
  #lastId = 0;
  #keys = 0;
  #stored = 0;
  #shardIds;
  #copiesBefore;

  constructor(lab) {
    this.#lab = lab;
  }

  async start() {
    const lab = this.#lab;
    const voters = await this.#add(ZONES, MEMORY);
    await lab.members(voters, { voters: 3 });
    await this.#add(ZONES, MEMORY);
    await lab.members(lab.cluster.ids, { voters: 3 });
    await this.command(['keyspace', 'create', NAME, '--shards', String(SHARDS)]);
    this.#shardIds = (await requireBalance(lab)).map(({ id }) => id);
    this.#kv = (await lab.client(undefined, { timeoutMs: 60_000 })).keyspace(NAME);
  }

  async fill() {
    const meanShare = async () => (await this.shares()).reduce((sum, share) => sum + share) / (2 * ZONES.length);
    while ((await meanShare()) < FILLED_SHARE) {
      await this.#kv.setMany(Array.from({ length: BATCH_KEYS }, () => [this.#newKey(), '']));
      this.#stored += BATCH_KEYS;
    }
    const share = await meanShare();
    assert.ok(Math.abs(share - FILLED_SHARE) < 0.03, `the nodes begin at ${percents([share])}`);
  }

  /** Kills the zone's nodes for good. */
  async loseZone() {
    const lab = this.#lab;
    this.#copiesBefore = this.#installed();
    const lost = lab.cluster.ids.filter((id) => lab.flags(id).join(' ').includes(`--zone ${LOST_ZONE}`));
    await Promise.all(lost.map((id) => lab.destroy(id)));
  }

  /** Adds nodes of this size in the lost zone. */
  addNodes(count, memory) {
    return this.#add(Array(count).fill(LOST_ZONE), memory);
  }

  /** Writes `newKeys` new keys, and one that exists. Takes at least a quarter of a second. */
  async writeStep(newKeys) {
    const set = async (key, isNew) => {
      try {
        await this.#kv.set(key, 'written');
        this.writes.accepted += 1;
        if (isNew) this.#stored += 1;
      } catch (error) {
        if (error.code !== 'NO_SPACE') throw error;
        this.writes.refused += 1;
      }
    };
    const old = keyOf((this.writes.accepted + this.writes.refused) % BATCH_KEYS);
    const added = Array.from({ length: newKeys }, () => set(this.#newKey(), true));
    await Promise.all([sleep(STEP_MS, undefined, { signal: this.#lab.signal }), set(old, false), ...added]);
  }

  /** How many replicas the running nodes have received since the zone was lost. */
  get copies() {
    return this.#installed().filter((copy) => !this.#copiesBefore.includes(copy)).length;
  }

  /** Of each running node's memory for keys. */
  shares() {
    return Promise.all(this.#lab.cluster.ids.map(async (id) => (await memoryForKeys(this.#lab, id)).share));
  }

  async describe() {
    const { accepted, refused } = this.writes;
    const memory = percents(await this.shares());
    return `${refused} of ${accepted + refused} writes refused, ${this.copies} copies, nodes at ${memory}`;
  }

  async requireAllKeys() {
    assert.equal(await this.#kv.count(), this.#stored, 'stored keys');
  }

  command(words, options) {
    return kvorum(words, { endpoint: this.#lab.anyAddress(), ...options });
  }

  async #add(zones, memory) {
    const lab = this.#lab;
    const ids = [];
    for (const [at, place] of (await lab.places(zones.length)).entries()) {
      const [first] = lab.cluster.ids;
      const way = first === undefined ? ['--bootstrap'] : joinFlags(lab.place(first));
      const own = ['--zone', zones[at], '--memory-bytes', memory, '--dead-node-grace-ms', String(GRACE_MS)];
      this.#lastId += 1;
      lab.addNode({ id: this.#lastId, place, flags: [...way, ...own, ...TIMEOUTS] });
      ids.push(this.#lastId);
    }
    assert.ok(await lab.cluster.startMissing(ids), 'the nodes start');
    return ids;
  }

  #newKey() {
    this.#keys += 1;
    return keyOf(this.#keys - 1);
  }

  #installed() {
    return this.#lab.cluster.ids.flatMap((id) =>
      this.#lab
        .loggedEvents(id, logEvents.snapshotInstalled)
        .filter(({ shard }) => this.#shardIds.includes(shard))
        .map(({ shard, time }) => `${id} ${shard} ${time}`),
    );
  }
}

function keyOf(number) {
  return `${number}-`.padEnd(KEY_BYTES, 'k');
}
