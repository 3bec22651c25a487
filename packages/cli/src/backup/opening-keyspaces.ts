/** Waits for keyspaces that were loaded from a backup, while the cluster copies them to their nodes. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { SeenKeyspace } from '../client/cluster.js';
import { fetchKeyspaces, type LoadedKeyspace } from '../client/keyspaces.js';
import { CommandError } from '../command-error.js';
import type { ClientFlags } from '../commands/client-flags.js';
import { printLine } from '../output.js';
import type { Terminal } from '../terminal.js';

const POLL_MS = 200;
const REPORT_MS = 3_000;
/** How long a keyspace may be without a leader, or the cluster without an answer. */
const SILENT_MS_DEFAULT = 30_000;

interface Opening extends LoadedKeyspace {
  readonly onOpen: (nodes: readonly number[]) => void;
}

export class OpeningKeyspaces {
  readonly #terminal: Terminal;
  readonly #flags: ClientFlags;
  readonly #opening = new Set<Opening>();

  constructor(terminal: Terminal, flags: ClientFlags) {
    this.#terminal = terminal;
    this.#flags = flags;
  }

  add(loaded: LoadedKeyspace, onOpen: Opening['onOpen']): void {
    this.#opening.add({ ...loaded, onOpen });
  }

  /** Copying takes as long as the data needs, so only silence has a time limit. */
  async waitUntilAtMost(count: number): Promise<void> {
    const { json, timeout = SILENT_MS_DEFAULT } = this.#flags;
    let heardMs = performance.now();
    let reportedMs = heardMs;
    while (this.#opening.size > count) {
      await sleep(POLL_MS);
      const isLate = performance.now() - heardMs > timeout;
      const answer = await fetchKeyspaces(this.#terminal, this.#flags).catch((error: unknown) => {
        if (isLate || !(error instanceof CommandError)) throw error;
      });
      if (answer === undefined) continue;
      const waiting = [...this.#opening].flatMap((one) => this.#check(one, answer.shown.keyspaces) ?? []);
      const leaderless = waiting.find(({ shard }) => shard.leader === null);
      if (leaderless === undefined) heardMs = performance.now();
      else if (isLate)
        throw unfinished(
          leaderless.name,
          'it has no leader',
          'Start the nodes that are down, and type the command again.',
        );
      if (json === true || waiting.length === 0 || performance.now() - reportedMs < REPORT_MS) continue;
      reportedMs = performance.now();
      const lines = waiting.map(({ name, shard: { planned, replicas } }) => {
        const missing = planned.filter((nodeId) => !replicas.includes(nodeId));
        return missing.length === 0
          ? name
          : `${name} to ${missing.length === 1 ? 'node' : 'nodes'} ${missing.join(', ')}`;
      });
      printLine(this.#terminal.stderr, `copying ${lines.join('; ')}`);
    }
  }

  /** Undefined if it has opened. */
  #check(opening: Opening, states: readonly SeenKeyspace[]) {
    const { name } = opening;
    const found = states.find((one) => one.name === name);
    const last = found?.shards.find(({ id }) => id === opening.shard);
    if (found === undefined || last === undefined || found.state === 'dropping')
      throw unfinished(
        name,
        'it was dropped meanwhile, or another restore of it has begun',
        'To see which: kvorum keyspace list',
      );
    const moving = found.shards.filter(({ planned, replicas }) => String(planned) !== String(replicas));
    const shard = found.shards.find(({ leader }) => leader === null) ?? moving[0] ?? last;
    if (found.state === 'restoring') return { name, shard };
    this.#opening.delete(opening);
    opening.onOpen([...new Set(found.shards.flatMap(({ replicas }) => replicas))].sort((a, b) => a - b));
    return undefined;
  }
}

function unfinished(name: string, reason: string, hint: string): CommandError {
  return new CommandError('unavailable', `the restore of ${name} has not finished, because ${reason}`, {
    code: 'UNAVAILABLE',
    hint,
  });
}
