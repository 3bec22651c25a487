/**
 * One name, and the keyspaces that have it one after the other. Two writers use the name all the time, also while it
 * is dropped and given out again: one with the real client, and one that calls any node and knows no ids.
 */
import type { Placement } from '@kvorum/server/internal/registry/placement.js';
import { askApi } from '../api-clients/ask-api.js';
import { checkHistories } from '../checkers/histories.js';
import type { WriteNote } from '../restores/notes.js';
import type { Violate } from '../run-report.js';
import type { Answer, Request } from '../workload/history.js';
import { perform } from '../workload/perform.js';
import { exponential, pick, stream } from '../world/chance.js';
import { KeyspaceLoad } from './keyspace-load.js';
import type { LoadDeps } from './shard-load.js';

/** Clients go on for this long after their keyspace is gone, because some nodes don't know it yet. */
const AFTER_DROP_MS = 1_500;
/** Revisions of faults and of the end of the run. */
const OTHER_WRITES_MAX = 100;

export class KeyspaceName {
  readonly name: string;
  readonly loads: KeyspaceLoad[] = [];
  /** The keyspace that the registry has under this name. */
  current: KeyspaceLoad | undefined;
  readonly #writes: WriteNote[] = [];
  readonly #bugs: string[] = [];
  #written = 0;
  #isStopped = false;
  readonly #deps: LoadDeps;

  constructor(name: string, deps: LoadDeps) {
    this.name = name;
    this.#deps = deps;
  }

  /** Whether a new keyspace may get the name without disturbing the check of an earlier one. */
  get isFree(): boolean {
    return this.current === undefined && !this.loads.some(({ isCalling }) => isCalling);
  }

  /** The registry has changed. */
  follow(placement: Placement): void {
    const row = placement.keyspaces.get(this.name);
    const { cluster, counts } = this.#deps;
    const { queue } = cluster;
    const { current } = this;
    if (current !== undefined && row?.state !== 'active') current.isDropping = true;
    if (current?.row.id === row?.id) return;
    if (current !== undefined) {
      counts.add('keyspaces dropped');
      for (const shard of current.shards) shard.droppedMs = Math.min(shard.droppedMs, queue.nowMs);
      queue.after(0, () => current.releaseName());
      queue.after(AFTER_DROP_MS, () => current.stop());
    }
    const next = row && new KeyspaceLoad(row, placement, this.loads.length > 0, this.#deps);
    this.current = next;
    if (next === undefined) return;
    if (next.row.isSharded === true) counts.add('sharded keyspaces');
    if (this.loads.push(next) > 1) counts.add('names reused');
    queue.after(0, () => next.start());
  }

  startWriters(): void {
    const { cluster, seed, knobs, host, client } = this.#deps;
    const random = stream(seed, `writers of ${this.name}`);
    const real = client.keyspace(this.name);
    const write = (knowsHistory: boolean): void => {
      if (this.#isStopped) return;
      cluster.queue.after(exponential(random, 4 * knobs.thinkMs), () => write(knowsHistory));
      const { node, processor } = pick(random, cluster.machines);
      if (knowsHistory) host.processor.input(() => void this.#write(true, (request) => askApi(real, request)));
      else if (node !== undefined)
        processor?.input(
          () => void this.#write(false, (request) => perform(node.keyspace(this.name), request), processor),
        );
    };
    for (const knowsHistory of [true, false]) write(knowsHistory);
  }

  stopCalls(): void {
    this.#isStopped = true;
    for (const load of this.loads) load.stopCalls();
  }

  check(violate: Violate): void {
    for (const load of this.loads) load.check(this.#written + OTHER_WRITES_MAX, violate);
    for (const bug of this.#bugs) violate('typed errors', `a writer of ${this.name}: ${bug}`);
    // A keyspace without content was never sealed: the run was cut short, or the keyspace never served.
    const writes = this.#writes.filter(({ first, last }) =>
      this.loads.slice(first, last + 1).every(({ keys }) => keys),
    );
    const histories = this.loads.map(({ keys = [] }) => ({
      backupRevision: undefined,
      revisions: new Map(keys.map(({ key, modRevision }) => [key, modRevision])),
    }));
    const report = (message: string): void => violate('histories', `${this.name}: ${message}`);
    checkHistories({ histories, writes, watches: [], tokens: [] }, report);
  }

  /** Never rejects. The keyspaces of the name are its histories. */
  async #write(
    knowsHistory: boolean,
    ask: (request: Request) => Promise<Answer>,
    process = { isDead: false },
  ): Promise<void> {
    const { log } = this.#deps.cluster;
    this.#written += 1;
    const key = `writes/${this.#written}`;
    const first = this.loads.length - (this.current === undefined ? 0 : 1);
    log.add(this.name, `writes ${key}`);
    const answer = await ask({ kind: 'put', key, value: 'x' });
    if (process.isDead) return;
    log.add(this.name, `wrote ${key}: ${JSON.stringify(answer)}`);
    if (answer.kind === 'refused' && answer.code.startsWith('BUG')) this.#bugs.push(answer.code);
    const outcome = answer.kind === 'written' ? answer.revision : answer.kind === 'refused' ? 'refused' : 'unknown';
    this.#writes.push({ key, outcome, first, last: this.loads.length - 1, knowsHistory });
  }
}
