/** The set-up of the tests of sessions. */
import assert from 'node:assert/strict';
import { encodeOpenSession, encodePut } from '../command.js';
import { buildBatch } from '../entry-codec.js';
import type { Outcome } from '../outcome.js';
import type { StateMachine } from '../state-machine.js';
import { MemoryStore } from './memory-store.js';

export const bytes = (text: string): Uint8Array => Buffer.from(text);
const OPTIONS = { ringBytesMax: 2 << 20, sliceKeysMax: 2 };

/** A replica and its store, with manual time. */
export class Bench {
  store = new MemoryStore();
  machine: StateMachine = this.store.open(OPTIONS);
  nowMs = 0;
  readonly log: Uint8Array[] = [];

  apply(...commands: Uint8Array[]): readonly Outcome[] {
    const entry = buildBatch({ shardTimeMs: this.nowMs, wallClockMs: 0 }, commands);
    this.log.push(entry);
    return applyEntry(this.machine, entry);
  }

  flush(): void {
    const cut = this.machine.takeFlushBatch();
    this.store.commit(cut);
    this.machine.flushDone(cut);
  }

  /** Replays what was not flushed. */
  restart(): void {
    this.machine = this.store.open(OPTIONS);
    for (const entry of this.log.slice(this.machine.appliedIndex)) applyEntry(this.machine, entry);
  }

  open(sessionsMax = 10): number {
    const [outcome] = this.apply(encodeOpenSession(sessionsMax));
    assert.equal(outcome?.kind, 'sessionOpened');
    return outcome.session;
  }

  put(session: number, sequence: number, value: string, firstUnacknowledged = 1): Outcome | undefined {
    return this.apply(
      encodePut(bytes('key'), bytes(value), { session: { session, sequence, firstUnacknowledged } }),
    )[0];
  }

  get value(): string | undefined {
    const row = this.machine.get(bytes('key'));
    return row === undefined ? undefined : Buffer.from(row.value).toString();
  }
}

export function applyEntry(machine: StateMachine, entry: Uint8Array): readonly Outcome[] {
  let result = machine.apply(entry, machine.appliedIndex + 1, 1);
  while (result.status === 'more') result = machine.applyMore();
  return result.outcomes;
}

export const refused = (reason: string, revision: number): unknown => ({ kind: 'sessionRefused', reason, revision });
