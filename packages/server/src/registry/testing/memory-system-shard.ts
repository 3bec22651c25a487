/**
 * The system shard of several nodes in memory, for tests: one order of commands, lagging replicas, lost responses and
 * new leaders. Everything waits until a test lets it happen, in random order.
 */
import { encodeSetFeatureLevel } from '@kvorum/core/kv/command.js';
import { buildBatch } from '@kvorum/core/kv/entry-codec.js';
import { BASE_LEVEL } from '@kvorum/core/kv/feature-level.js';
import { EMPTY_STORE } from '@kvorum/core/kv/ports.js';
import type { Outcome } from '@kvorum/core/kv/outcome.js';
import { createStateMachine, type StateMachine } from '@kvorum/core/kv/state-machine.js';
import { assert } from '@kvorum/core/base/assert.js';
import { below } from '../../env/testing/seeded-random.js';
import type { Random } from '../../env/env.js';
import { type CommandResult, definite, unknown } from '../../shard/outcome.js';
import type { ShardAccess } from '../../shard/shard-requests.js';

interface Replica {
  readonly machine: StateMachine;
  readonly listeners: Set<() => void>;
}

export class MemorySystemShard {
  /** Percentage of commands that are lost, answered too late, or applied after a reported failure. */
  troublePercent = 0;
  readonly #random: Random;
  /** Entries of one command each, and their results. */
  readonly #log: Uint8Array[] = [];
  readonly #outcomes: Outcome[] = [];
  readonly #replicas = new Map<number, Replica>();
  #waiting: (() => void)[] = [];

  constructor(random: Random) {
    this.#random = random;
    this.write(encodeSetFeatureLevel(BASE_LEVEL));
  }

  /** The shard on `node`. */
  access(node: number): ShardAccess {
    const replica = { machine: createStateMachine({ store: EMPTY_STORE }), listeners: new Set<() => void>() };
    this.#replicas.set(node, replica);
    this.#catchUp(replica, 1);
    return {
      propose: (command, _timeoutMs, onResult) => this.#propose(replica, command, onResult),
      hasLeader: () => true,
      mayReadAtOnce: () => false,
      readBarrier: (_timeoutMs, onReady) =>
        this.#later(() => {
          this.#catchUp(replica, this.#log.length);
          onReady(undefined);
        }),
      machine: () => replica.machine,
      stalenessMs: () => undefined,
      now: () => ({ shardMs: 0, keyMs: 0 }),
      knowsTime: () => true,
      timeMarks: () => [],
      uncountedMsSince: () => 0,
      hasCaughtUp: () => true,
      isInTouch: () => true,
      onChange: (listener) => {
        replica.listeners.add(listener);
        return () => replica.listeners.delete(listener);
      },
      keepsDamagedValues: () => false,
      foundCorrupt: (error) => {
        throw error;
      },
      openBackup: () => Promise.resolve('catchingUp'),
    };
  }

  /** Writes a row without checks. */
  write(command: Uint8Array): void {
    this.#log.push(buildBatch({ shardTimeMs: 0, wallClockMs: 0 }, [command]));
  }

  /** Lets one waiting thing happen, with its immediate consequences. False if nothing waits. */
  async step(): Promise<boolean> {
    const [next] = this.#waiting.splice(below(this.#random, this.#waiting.length), 1);
    next?.();
    for (let tick = 0; tick < 10; tick += 1) await Promise.resolve();
    return next !== undefined;
  }

  /** Goes on until `work` is done. */
  async drive<T>(work: Promise<T>): Promise<T> {
    let isDone = false;
    const settled = work.finally(() => (isDone = true));
    settled.catch(() => undefined);
    for (let steps = 0; !isDone; steps += 1) {
      assert(steps < 100_000, 'the work comes to no end');
      await this.step();
    }
    return settled;
  }

  #propose(replica: Replica, command: Uint8Array, onResult: (result: CommandResult) => void): void {
    const fate = below(this.#random, 100) < this.troublePercent ? below(this.#random, 3) : 3;
    if (fate === 0) {
      this.#later(() => onResult(definite('superseded')));
      return;
    }
    if (fate < 3) this.#later(() => onResult(unknown(fate === 1 ? 'timeout' : 'disconnected')));
    this.#later(() => {
      this.write(command);
      const index = this.#log.length;
      if (fate < 3) return;
      this.#later(() => {
        this.#catchUp(replica, index);
        const outcome = this.#outcomes[index - 1];
        assert(outcome !== undefined, 'what is applied has an outcome');
        onResult({ kind: 'outcome', outcome });
      });
    });
  }

  #catchUp({ machine, listeners }: Replica, index: number): void {
    while (machine.appliedIndex < index) {
      const at = machine.appliedIndex;
      const entry = this.#log[at];
      assert(entry !== undefined, 'only what is in the log is applied');
      const result = machine.apply(entry, at + 1, 1);
      assert(result.status === 'done', 'small commands are applied at once');
      // The same on all replicas.
      this.#outcomes.splice(at, 1, ...result.outcomes);
      for (const listener of listeners) listener();
    }
  }

  #later(run: () => void): void {
    this.#waiting.push(run);
  }
}
