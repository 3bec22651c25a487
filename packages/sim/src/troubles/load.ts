/** Keys that come and go in one shard, as jobs do. None of these writes may be refused, and no watch may skip one. */
import type { KvService } from '@kvorum/server/internal/service/kv-service.js';
import type { Incident } from '../incidents/incident.js';
import type { Machine } from '../machine/machine.js';
import type { ShardPrefix } from '../operator/writes.js';
import type { Answered } from '../rights/node-calls.js';
import { KIB } from '../room/room-knobs.js';
import { pick } from '../world/chance.js';
import { isRefusedTooLong, type LoadName } from './trouble-knobs.js';

const STEP_MS = 250;
/** Keys that stay at any time. */
const BACKLOG = 8;
/** Time for an election, and for a leader whose disk hangs to hand over. */
const STALL_MS_MAX = 45_000;

/** The fullest node has room for the history of at least 25 s. Nodes need up to 15 s to notice a trouble. */
const shapes: Record<LoadName, { readonly keyBytes: number; readonly valueBytes: number }> = {
  'long keys': { keyBytes: 9 * KIB, valueBytes: 1 },
  'large values': { keyBytes: 0, valueBytes: 12 * KIB },
  light: { keyBytes: 0, valueBytes: 1 },
};

export class Load {
  readonly place: ShardPrefix;
  readonly shard: number;
  /** The nodes that have no trouble. The load calls only these. */
  healthy: readonly Machine[];
  /** True while a lack of room is real. */
  mayBeRefused = false;
  lastRefusedMs = 0;
  #lastWrittenMs = 0;
  #refusedSinceMs: number | undefined;
  #isStopped = false;
  /** Oldest first. */
  readonly #keys: Uint8Array[] = [];
  /** Of the acknowledged puts. */
  readonly #revisions: number[] = [];
  readonly #incident: Incident;

  constructor(incident: Incident, place: ShardPrefix) {
    const { writes, checks } = incident.deps;
    this.#incident = incident;
    this.place = place;
    this.shard = writes.shardOf(place, checks.registry);
    this.healthy = incident.members;
  }

  /** Until `stop`. It does not wait for answers. */
  async run(name: LoadName): Promise<void> {
    const { cluster, script } = this.#incident.deps;
    const { keyBytes, valueBytes } = shapes[name];
    this.#lastWrittenMs = cluster.queue.nowMs;
    for (let number = 0; !this.#isStopped; number += 1) {
      void this.#put(Buffer.from(`${this.#prefix}${number}`.padEnd(keyBytes, '.')), new Uint8Array(valueBytes));
      for (const key of this.#keys.splice(0, Math.min(2, this.#keys.length - BACKLOG))) void this.#delete(key);
      if (cluster.queue.nowMs > Math.max(this.#lastWrittenMs, this.lastRefusedMs) + STALL_MS_MAX)
        script.violate('writes go on', `no put has succeeded for ${STALL_MS_MAX} ms`);
      await this.#incident.sleep(STEP_MS);
    }
  }

  /** These nodes get the trouble. */
  avoid(machines: readonly Machine[]): void {
    this.#incident.log('the trouble strikes', machines);
    this.healthy = this.healthy.filter((machine) => !machines.includes(machine));
  }

  stop(): void {
    this.#isStopped = true;
  }

  call<Value>(name: string, work: (kv: KvService) => Promise<Value>, at?: Machine): Promise<Answered<Value>> {
    const { calls, random } = this.#incident.deps;
    return calls.call(name, ({ node }) => work(node.keyspace(this.place.keyspace)), at ?? pick(random, this.healthy));
  }

  /**
   * Opens a watch of the load's keys. The result reads it, up to the newest acknowledged put. That must give each put,
   * unless the watch ends with COMPACTED first.
   */
  async watch(at: Machine): Promise<() => Promise<void>> {
    const { counts, script } = this.#incident.deps;
    const opened = await this.call('watch', (kv) => kv.watch({ prefix: Buffer.from(this.#prefix) }), at);
    const watch = opened.value ?? script.end('shards serve', String(opened.problem));
    return async () => {
      const newest = Math.max(...this.#revisions);
      const seen = new Set<number>();
      let reached = 0;
      const read = async (): Promise<void> => {
        for await (const { revision, events } of watch.batches) {
          for (const { kv } of events) seen.add(kv.modRevision);
          reached = revision;
          if (reached >= newest) return;
        }
      };
      const { code, problem } = await this.call('read the watch', read, at);
      const skipped = this.#revisions.find((one) => one >= watch.fromRevision && one <= reached && !seen.has(one));
      if (skipped !== undefined) script.end('watches skip nothing', `the put of revision ${skipped} is missing`);
      if (reached < newest && code !== 'COMPACTED')
        script.end('watches skip nothing', problem ?? `the watch ends at revision ${reached}, without an error`);
      counts.add(code === 'ok' ? 'unread watches that went on' : 'unread watches that gave way');
    };
  }

  get #prefix(): string {
    return `${this.place.prefix}/jobs/`;
  }

  async #put(key: Uint8Array, value: Uint8Array): Promise<void> {
    const { counts, knobs, script } = this.#incident.deps;
    const told = await this.call('put a job', (kv) => kv.put(key, value));
    if (told.code === 'NO_SPACE') {
      this.lastRefusedMs = told.answeredMs;
      this.#refusedSinceMs ??= told.answeredMs;
      counts.add('refused jobs');
      if (!this.mayBeRefused && isRefusedTooLong(knobs, told.answeredMs - this.#refusedSinceMs))
        script.violate('writes go on', String(told.problem));
      return;
    }
    // After another error, the key may be there.
    this.#keys.push(key);
    if (told.value === undefined) return;
    this.#revisions.push(told.value.revision);
    this.#lastWrittenMs = told.answeredMs;
    this.#refusedSinceMs = undefined;
  }

  async #delete(key: Uint8Array): Promise<void> {
    const { code, problem } = await this.call('delete a job', (kv) => kv.delete(key));
    if (code === 'NO_SPACE') this.#incident.deps.script.violate('room can be freed', String(problem));
    if (code !== 'ok') this.#keys.unshift(key);
  }
}
