import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeCompact, encodeDelete, encodePut, encodeSetQuota } from '@kvorum/core/kv/command.js';
import { buildBatch } from '@kvorum/core/kv/entry-codec.js';
import { MemoryStore } from '@kvorum/core/kv/testing/memory-store.js';
import * as fc from 'fast-check';
import { silentLog } from '../env/silent-log.js';
import { ManualClock } from '../env/testing/manual-clock.js';
import type { HistoryLimits } from '../registry/settings.js';
import { earlierSamples } from './earlier-samples.js';
import { HistoryKeeper } from './history-keeper.js';
import { HISTORY_POLL_MS } from './limits.js';

const key = new TextEncoder().encode('key');

/** One key, written once a second while `isWriting`; proposals are applied at once. */
class Rig {
  readonly clock = new ManualClock();
  readonly store = new MemoryStore();
  machine = this.store.open();
  isDamaged = false;
  limits: HistoryLimits | undefined = { keepMs: 60_000, keepBytes: 2 ** 40 };
  needed = Number.POSITIVE_INFINITY;
  /** Which of the two keepers, one per replica, is on the leader. */
  leader = 0;
  share = 0;
  /** The keeper whose disk the history is about to fill. */
  filling: number | undefined;
  readonly warnings: unknown[] = [];
  /** Whether another node has them, and whether its answer has said so. */
  etcdClients: 'none' | 'elsewhere' | 'known' = 'none';
  isUrgent = false;
  readonly keepers: readonly HistoryKeeper[];
  proposals = 0;
  asked = 0;
  /** The time at which each revision was written. */
  readonly writtenMs: number[] = [0, 0];

  constructor() {
    this.keepers = [this.keeper(0), this.keeper(1)];
    let round = 0;
    this.clock.setInterval(HISTORY_POLL_MS, () => {
      round += 1;
      for (const keeper of this.keepers) keeper.tick(round);
    });
  }

  keeper(id: number): HistoryKeeper {
    return new HistoryKeeper({
      clock: this.clock,
      log: { ...silentLog, warn: (_, fields) => void this.warnings.push(fields) },
      fields: { keyspace: 'a', shard: 2 },
      shard: {
        machine: () => this.machine,
        foundCorrupt: () => void (this.isDamaged = true),
        propose: (command, _, onResult) => {
          this.proposals += 1;
          this.apply(command);
          onResult({ kind: 'failure', reason: 'timeout', mayHaveHappened: true });
        },
      },
      isLeader: () => this.leader === id,
      limits: () => this.limits,
      shareToCompact: () => this.share,
      isFillingDisk: () => this.filling === id,
      hasEtcdClients: () => this.etcdClients === 'known',
      releaseBelow: () => undefined,
      compactable: (revision) => {
        if (this.etcdClients === 'elsewhere') this.etcdClients = 'known';
        this.asked += 1;
        return Promise.resolve({ revision: Math.min(revision, this.needed), isUrgent: this.isUrgent });
      },
    });
  }

  apply(command: Uint8Array): void {
    const entry = buildBatch({ shardTimeMs: 0, wallClockMs: 0 }, [command]);
    this.machine.apply(entry, this.machine.appliedIndex + 1, 1);
    while (this.machine.compactSlice());
  }

  /** Only the store is left, as after a crash or a snapshot. */
  restart(): void {
    this.store.commit(this.machine.takeFlushBatch());
    this.machine = this.store.open();
  }

  async seconds(count: number, bytes = 10): Promise<void> {
    for (let second = 0; second < count; second += 1) {
      if (bytes > 0) {
        this.apply(encodePut(key, new Uint8Array(bytes)));
        this.writtenMs.push(this.clock.nowMs());
      }
      this.clock.advance(1_000);
      for (let tick = 0; tick < 5; tick += 1) await Promise.resolve();
    }
  }

  /** The age of the oldest readable state. */
  get historyMs(): number {
    const { compactRevision } = this.machine;
    return this.clock.nowMs() - (this.writtenMs[compactRevision + 1] ?? 0);
  }
}

test('history is never shorter than the setting and hardly longer, also after a change of leader', async () => {
  const rig = new Rig();
  for (let minute = 0; minute < 10; minute += 1) {
    await rig.seconds(60);
    if (minute >= 1) assert.ok(rig.historyMs >= 60_000 && rig.historyMs <= 72_000, String(rig.historyMs));
    rig.leader = minute % 2;
  }
  assert.ok(rig.proposals < 120);
});

test('without writes nothing is proposed, and nobody is asked', async () => {
  const rig = new Rig();
  await rig.seconds(100);
  await rig.seconds(100, 0);
  const { proposals, asked } = rig;
  await rig.seconds(1_000, 0);
  assert.deepEqual([rig.proposals, rig.asked], [proposals, asked]);
  assert.equal(rig.machine.compactRevision, rig.machine.currentRevision);
});

test('excessive history is removed early, if it is more than four times the live data', async () => {
  const rig = new Rig();
  rig.limits = { keepMs: 3_600_000, keepBytes: 2_000_000 };
  for (let round = 0; round < 40; round += 1) {
    await rig.seconds(5, 100_000);
    assert.ok(rig.machine.sizes.historyBytes <= 2_110_000, String(rig.machine.sizes.historyBytes));
    if (round > 4) assert.ok(rig.machine.sizes.historyBytes >= 1_300_000);
  }
  rig.limits = { keepMs: 3_600_000, keepBytes: 100_000 };
  await rig.seconds(5, 100_000);
  assert.ok(rig.machine.sizes.historyBytes >= 190_000);
});

for (const [name, valueBytes, rounds, restarts] of [
  ['large values', 10_000, 1, false],
  ['empty values', 0, 1, false],
  ['keys that have much history', 1_000, 5, false],
  ['keys just before a restart', 10_000, 1, true],
  ['keys that have much history, just before a restart', 1_000, 5, true],
] as const) {
  test(`a delete of ${name} keeps its history until that is too old`, async () => {
    const rig = new Rig();
    rig.limits = { keepMs: 60_000, keepBytes: 1_000 };
    const keys = Array.from({ length: 1_000 }, (_, at) => Buffer.from(`customers/${at}`));
    for (let round = 0; round < rounds; round += 1) {
      for (const each of keys) rig.apply(encodePut(each, new Uint8Array(valueBytes)));
      await rig.seconds(3, 0);
    }
    const before = rig.machine.currentRevision;
    for (const each of keys) rig.apply(encodeDelete(each));
    if (restarts) rig.restart();
    await rig.seconds(50);
    assert.equal(rig.machine.get(Buffer.from('customers/0'), before)?.value.length, valueBytes);
    await rig.seconds(30, 500);
    assert.ok(rig.machine.sizes.historyBytes < 3_000, 'the usual limit holds again');
  });
}

test('restarts neither raise the size limit, nor cost the history that fits', async () => {
  const rig = new Rig();
  rig.limits = undefined;
  await rig.seconds(300, 10_000);
  rig.limits = { keepMs: 3_600_000, keepBytes: 400_000 };
  for (let round = 0; round < 6; round += 1) {
    rig.restart();
    rig.leader = round % 2;
    await rig.seconds(round * 4, 10_000);
    await rig.seconds(2, 0);
    const { historyBytes } = rig.machine.sizes;
    assert.ok(historyBytes >= 250_000 && historyBytes <= 400_000, `${historyBytes} in round ${round}`);
  }
});

test('a peak between two checks counts, as in a replica that catches up', async () => {
  const rig = new Rig();
  rig.limits = { keepMs: 60_000, keepBytes: 1_000 };
  await rig.seconds(3);
  rig.apply(encodePut(key, new Uint8Array(100_000)));
  const before = rig.machine.currentRevision;
  rig.apply(encodeDelete(key));
  await rig.seconds(30, 0);
  assert.equal(rig.machine.get(key, before)?.value.length, 100_000);
});

test('a history that cannot be read is reported, and not deleted for its size', async () => {
  const rig = new Rig();
  await rig.seconds(20, 1_000);
  rig.restart();
  [...rig.store.records.values()][5]?.fill(0);
  rig.limits = { keepMs: 60_000, keepBytes: 1_000 };
  await rig.seconds(5, 0);
  assert.deepEqual([rig.isDamaged, rig.proposals], [true, 0]);
});

test('the sizes that are read from a store are those that the shard had, also beside a compaction', async () => {
  const write = fc.tuple(fc.nat(5), fc.constantFrom(-1, -1, 0, 77, 5_001, 400_001));
  await fc.assert(
    fc.property(fc.array(write, { maxLength: 40, size: 'max' }), fc.nat(10), fc.nat(30), (writes, before, beside) => {
      const rig = new Rig();
      const mark = () => {
        const { currentRevision: revision, supersededBytes, sizes } = rig.machine;
        return { atMs: 0, revision, supersededBytes, liveBytes: sizes.liveBytes };
      };
      const seen = [{ ...mark(), revision: 0 }, mark()];
      for (const [id, bytes] of writes) {
        rig.apply(bytes < 0 ? encodeDelete(Uint8Array.of(id)) : encodePut(Uint8Array.of(id), new Uint8Array(bytes)));
        seen[rig.machine.currentRevision] = mark();
      }
      const last = mark();
      if (before > 0) rig.apply(encodeCompact(before));
      rig.restart();
      const first = mark();
      const reading = earlierSamples(rig.machine, first);
      let step = reading.next();
      if (beside > 0) rig.apply(encodeCompact(beside));
      while (step.done !== true) step = reading.next();
      const marks = [...step.value, first];
      assert.ok(Number(marks[0]?.revision) <= Math.max(1, rig.machine.compactRevision));
      for (const [at, { revision, liveBytes, supersededBytes }] of marks.entries()) {
        const covered = seen.slice(revision, marks[at + 1]?.revision);
        assert.equal(liveBytes, Math.max(...covered.map((each) => each.liveBytes)));
        assert.equal(
          first.supersededBytes - supersededBytes,
          last.supersededBytes - Number(covered[0]?.supersededBytes),
        );
      }
    }),
    { numRuns: 40 },
  );
});

test('with clients of etcd, the last ten minutes are not removed for their size, but for their age or a full disk', async () => {
  const rig = new Rig();
  rig.limits = { keepMs: 3_600_000, keepBytes: 10_000 };
  rig.etcdClients = 'elsewhere';
  await rig.seconds(590, 1_000);
  assert.deepEqual([rig.machine.compactRevision, rig.asked], [0, 1]);
  await rig.seconds(300, 1_000);
  assert.ok(rig.historyMs >= 600_000 && rig.historyMs <= 620_000, String(rig.historyMs));
  rig.share = 1;
  await rig.seconds(2, 0);
  assert.equal(rig.machine.compactRevision, rig.machine.currentRevision);
  rig.share = 0;
  rig.limits = { keepMs: 60_000, keepBytes: 10_000 };
  await rig.seconds(500, 1_000);
  assert.ok(rig.historyMs >= 60_000 && rig.historyMs <= 72_000, String(rig.historyMs));
});

test('with clients of etcd, the ten minutes end at four times the quota', async () => {
  for (const [maxBytes, isCut] of [
    [160_000, false],
    [100_000, true],
  ] as const) {
    const rig = new Rig();
    rig.limits = { keepMs: 3_600_000, keepBytes: 10_000 };
    rig.etcdClients = 'known';
    rig.apply(encodeSetQuota({ maxBytes, whenFull: 'refuse' }));
    for (let round = 0; round < 59; round += 1) {
      await rig.seconds(10, 1_000);
      assert.ok(rig.machine.sizes.historyBytes <= 4 * maxBytes + 2_200);
    }
    assert.equal(rig.machine.compactRevision > 0, isCut);
    assert.ok(rig.machine.sizes.historyBytes > 2.9 * maxBytes);
  }
});

test('a client of etcd that compacts every five minutes, as Kubernetes does, finds all its revisions', async () => {
  const rig = new Rig();
  rig.limits = { keepMs: 3_600_000, keepBytes: 10_000 };
  rig.etcdClients = 'known';
  rig.apply(encodeSetQuota({ maxBytes: 170_000, whenFull: 'refuse' }));
  for (let round = 0; round < 8; round += 1) {
    const revision = rig.machine.currentRevision;
    await rig.seconds(300, 1_000);
    if (round > 0) rig.apply(encodeCompact(revision));
  }
  assert.equal(rig.proposals, 0);
});

for (const [role, filling] of [
  ['leader', 0],
  ['follower', 1],
] as const) {
  test(`a ${role} halves the history that fills its disk, down to the setting for its size`, async () => {
    const rig = new Rig();
    rig.limits = { keepMs: 3_600_000, keepBytes: 20_000 };
    rig.etcdClients = 'known';
    await rig.seconds(100, 1_000);
    rig.filling = filling;
    const versions: number[] = [];
    for (let second = 0; second < 5; second += 1) {
      await rig.seconds(1, 0);
      versions.push(rig.machine.currentRevision - rig.machine.compactRevision);
    }
    assert.deepEqual(versions, [49, 24, 18, 18, 18]);
    assert.deepEqual(rig.warnings, [{ keyspace: 'a', shard: 2, fromRevision: 0, toRevision: 51 }]);
  });
}

test('a disk that fills up leaves the history of a large delete, also after a restart, and with everything kept', async () => {
  for (const kind of ['delete', 'restart', 'everything']) {
    const rig = new Rig();
    rig.limits = kind === 'everything' ? undefined : { keepMs: 3_600_000, keepBytes: 1_000 };
    rig.apply(encodePut(Buffer.from('customers'), new Uint8Array(100_000)));
    await rig.seconds(3, 0);
    rig.apply(encodeDelete(Buffer.from('customers')));
    if (kind === 'restart') rig.restart();
    rig.filling = 0;
    await rig.seconds(50, kind === 'everything' ? 100_000 : 1_000);
    assert.equal(rig.machine.compactRevision, 0, kind);
  }
});

test('a full disk removes all history, unless everything should be kept', async () => {
  const rig = new Rig();
  rig.limits = undefined;
  rig.share = 1;
  await rig.seconds(10);
  assert.equal(rig.machine.compactRevision, 0);
  rig.limits = { keepMs: 3_600_000, keepBytes: 2 ** 40 };
  await rig.seconds(2, 0);
  assert.equal(rig.machine.compactRevision, rig.machine.currentRevision);
});

test('a shortage takes the oldest history first, more while it lasts, and the log names all of it', async () => {
  const rig = new Rig();
  rig.limits = { keepMs: 3_600_000, keepBytes: 2 ** 40 };
  await rig.seconds(999);
  rig.share = 0.1;
  const steps = new Set<number>();
  while (rig.proposals < 3) {
    await rig.seconds(1, 0);
    steps.add(rig.machine.compactRevision);
  }
  rig.share = 0;
  await rig.seconds(70, 0);
  assert.deepEqual([...steps.add(rig.machine.compactRevision)].filter(Boolean), [100, 280, 568]);
  assert.deepEqual(rig.warnings, [
    { keyspace: 'a', shard: 2, fromRevision: 0, toRevision: 99 },
    { keyspace: 'a', shard: 2, fromRevision: 100, toRevision: 567 },
  ]);
});

test('without the setting everything is kept; needed versions stay as long as they are needed', async () => {
  const rig = new Rig();
  rig.limits = undefined;
  await rig.seconds(1_000);
  assert.equal(rig.machine.compactRevision, 0);
  rig.limits = { keepMs: 10_000, keepBytes: 2 ** 40 };
  rig.needed = 500;
  await rig.seconds(100);
  assert.equal(rig.machine.compactRevision, 500);
  rig.needed = Number.POSITIVE_INFINITY;
  await rig.seconds(32);
  assert.ok(rig.machine.compactRevision > 1_110);
  rig.apply(encodeCompact(rig.machine.currentRevision));
  await rig.seconds(2);
});

test('a compaction that waits asks ever less often, unless a node lacks room or has changed', async () => {
  const rig = new Rig();
  const askedIn = async (seconds: number): Promise<number> => {
    const before = rig.asked;
    await rig.seconds(seconds);
    return rig.asked - before;
  };
  rig.needed = 0;
  await rig.seconds(128);
  assert.equal(await askedIn(128), 4);
  rig.keepers[0]?.endPause();
  rig.isUrgent = true;
  assert.equal(await askedIn(10), 10);
  rig.isUrgent = false;
  await rig.seconds(64);
  rig.needed = Number.POSITIVE_INFINITY;
  await rig.seconds(32);
  assert.ok(rig.historyMs <= 70_000, `${rig.historyMs} ms`);
});

test('after a wait, what the settings do not keep goes first, and may end the shortage', async () => {
  const rig = new Rig();
  rig.needed = 0;
  rig.isUrgent = true;
  await rig.seconds(300);
  rig.share = 1;
  await rig.seconds(5);
  rig.needed = Number.POSITIVE_INFINITY;
  await rig.seconds(1);
  assert.ok(rig.historyMs >= 60_000 && rig.historyMs <= 70_000, `${rig.historyMs} ms`);
  await rig.seconds(1);
  assert.equal(rig.machine.compactRevision, rig.machine.currentRevision, 'the shortage has lasted');
});
