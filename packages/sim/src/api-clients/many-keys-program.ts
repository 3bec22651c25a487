/** One client calls `setMany` again and again on keys of its own, and another reads them with `getMany`. */
import { ClientError, type KeyValue, type Kv } from '@kvorum/client';
import { checkManyKeys, type ManyRead, type ManyRow, type ManyWrite } from '../checkers/many-keys.js';
import type { Violate } from '../run-report.js';
import type { SimCluster } from '../sim-cluster.js';
import { chance, exponential, pick, shuffled } from '../world/chance.js';
import type { Tally } from '../world/tally.js';
import { failure } from './ask-api.js';
import { type ClientHost, newClient } from './client-host.js';

interface ManyKeysDeps {
  readonly cluster: SimCluster;
  readonly counts: Tally;
  readonly violate: Violate;
  /** Default: `default`. Any other must be sharded. */
  readonly keyspace?: string;
  readonly prefix?: string;
  /** Whether a replica may have served a wrong value. */
  readonly wasCorrupt?: () => boolean;
}

/** From 16 keys on, `getMany` reads pages. A command has up to 128 keys, and a page up to 256. */
const KEY_COUNTS = [4, 20, 20, 140, 270];
const THINK_MS = 300;
/** More keys make the calls rarer. */
const THINK_MS_PER_KEY = 6;

export class ManyKeysProgram {
  /** Each key that was sent can have made one revision. */
  revisionsMax = 0;
  readonly #deps: ManyKeysDeps;
  readonly #keys: readonly string[];
  readonly #writes: ManyWrite[] = [];
  readonly #reads: ManyRead[] = [];
  #ended = 0;
  #isStopped = false;

  constructor(deps: ManyKeysDeps) {
    this.#deps = deps;
    const [writer, reader] = [deps.cluster.addClientHost('setMany'), deps.cluster.addClientHost('getMany')];
    const length = pick(writer.random, KEY_COUNTS);
    this.#keys = Array.from({ length }, (_, at) => `{${at % 4 === 3 ? 'n' : 'm'}}${at}`);
    writer.processor.input(() => void this.#repeat(writer, (kv, keys) => this.#write(kv, keys)));
    reader.processor.input(() => void this.#repeat(reader, (kv, keys) => this.#read(kv, keys)));
  }

  /** Begins no more calls. */
  stop(): void {
    this.#isStopped = true;
  }

  check(): void {
    checkManyKeys(this.#writes, this.#reads, (message) => this.#deps.violate('many keys', message));
  }

  async #repeat(host: ClientHost, call: (kv: Kv, keys: readonly string[]) => Promise<void>): Promise<void> {
    const { cluster, counts, violate, keyspace = 'default', prefix = '' } = this.#deps;
    const { name, processor, random } = host;
    // Without a session, a write with an unknown outcome could take effect after later ones.
    const client = newClient(
      { ...host, needsSession: true },
      cluster.machines.map((machine) => machine.name),
    );
    const kv = client.keyspace(keyspace).prefix(`${prefix}many/`);
    const meanMs = THINK_MS + THINK_MS_PER_KEY * this.#keys.length;
    for (;;) {
      await new Promise<void>((resolve) => processor.setTimer(exponential(random, meanMs), resolve));
      if (this.#isStopped) return client.close();
      const share = pick(random, [0.3, 1]);
      const keys = shuffled(random, this.#keys).filter((_, at) => at === 0 || chance(random, share));
      cluster.log.add(name, `ask for ${keys.length} keys`);
      const failed = await call(kv, keys).catch((error: unknown) => failure(error, name === 'setMany'));
      cluster.log.add(name, `told ${JSON.stringify(failed ?? 'ok')}`);
      counts.add(`${name} ${failed?.kind ?? 'done'}`);
      if (failed?.kind === 'refused' && failed.code.startsWith('BUG')) violate('typed errors', failed.code);
    }
  }

  async #write(kv: Kv, keys: readonly string[]): Promise<void> {
    const write: ManyWrite = { keys: new Set(keys), outcome: 'unknown' };
    const value = String(this.#writes.push(write));
    this.revisionsMax += keys.length;
    try {
      // The first key comes twice, and only its last value may count.
      const entries = [[keys[0] ?? '', '-1'] as const, ...keys.map((key) => [key, value] as const)];
      const { written, revision } = await kv.setMany(entries);
      if (written !== keys.length) this.#deps.violate('many keys', `setMany wrote ${written} of ${keys.length} keys`);
      write.outcome = revision;
    } catch (error) {
      if (error instanceof ClientError && !error.mayHaveHappened) write.outcome = 'refused';
      throw error;
    } finally {
      this.#ended += 1;
    }
  }

  async #read(kv: Kv, keys: readonly string[]): Promise<void> {
    const { keyspace = 'default', wasCorrupt } = this.#deps;
    const after = this.#ended;
    const found = await kv.getMany(keys);
    if (wasCorrupt?.() === true) return;
    const all = keys.map((key, at) => rowOf(key, found[at]));
    const bySlot = Map.groupBy(all, ({ key }) => keyspace !== 'default' && key.startsWith('{m}'));
    for (const rows of bySlot.values()) this.#reads.push({ after, rows });
  }
}

function rowOf(key: string, row: KeyValue | undefined): ManyRow {
  return { key, value: Number(row?.text() ?? 0), version: row?.version ?? 0, modRevision: row?.modRevision ?? 0 };
}
