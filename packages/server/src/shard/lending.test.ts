import assert from 'node:assert/strict';
import { test } from 'node:test';
import { below, createSeededRandom } from '../env/testing/seeded-random.js';
import { type Borrower, type Holding, lend } from './lending.js';
import { CONNECTION_BYTES, planMemory, WATCH_BYTES } from './memory-plan.js';

const MIB = 1024 * 1024;

class Kind implements Borrower {
  readonly unitBytes: number;
  readonly own: number;
  readonly open = new Set<Holding>();
  allowed: number;

  constructor(unitBytes: number, own: number) {
    this.unitBytes = unitBytes;
    this.own = own;
    this.allowed = own;
  }

  get used(): number {
    return this.open.size;
  }

  holdings(): Iterable<Holding> {
    return this.open;
  }

  /** As many as are allowed. */
  add(kind: Holding['kind'], owner: number, count = Number.POSITIVE_INFINITY): void {
    for (let added = 0; added < count && this.used < this.allowed; added += 1) {
      const holding: Holding = { kind, owner, weight: 1, end: () => void this.open.delete(holding) };
      this.open.add(holding);
    }
  }

  count(kind: Holding['kind'], owner: number): number {
    return [...this.open].filter((each) => each.kind === kind && each.owner === owner).length;
  }
}

/** With the heap that Node.js takes in a container. */
function nodeOf(mebibytes: number, heapMebibytes = Math.max(256, mebibytes / 2)) {
  const memory = { limitBytes: mebibytes * MIB, heapBytes: heapMebibytes * MIB, limitGarbage: () => undefined };
  const plan = planMemory({ memory }, { memoryBytes: 'auto', storage: 'disk' });
  const watches = new Kind(WATCH_BYTES, plan.watchesMax);
  const connections = new Kind(CONNECTION_BYTES, plan.connectionsMax);
  const tick = (dataBytes: number) => lend(plan, dataBytes, [watches, connections]);
  tick(0);
  return { plan, watches, connections, tick };
}

test('an empty node lends its memory, within its heap', () => {
  const allowed = [nodeOf(64), nodeOf(256), nodeOf(512), nodeOf(1_024), nodeOf(1_024, 96)].map(
    ({ watches, connections }) => [watches.own, watches.allowed, connections.own, connections.allowed],
  );
  assert.deepEqual(allowed, [
    [546, 546, 102, 102],
    [2_184, 9_830, 409, 3_686],
    [8_738, 28_508, 1_638, 10_690],
    [26_214, 59_965, 4_915, 22_487],
    [4_915, 8_847, 1_152, 3_317],
  ]);
});

test('what malloc keeps makes the parts smaller only where the limit has no room for it', () => {
  const memory = { limitBytes: 512 * MIB, heapBytes: 256 * MIB, mallocBytes: 64 * MIB, limitGarbage: () => undefined };
  const parts = (['auto', 512 * MIB, 448 * MIB, 256 * MIB] as const).map((memoryBytes) => {
    const { total, data, watchesMax } = planMemory({ memory }, { memoryBytes, storage: 'disk' });
    return [total / MIB, data / MIB, watchesMax];
  });
  assert.deepEqual(parts, [
    [512, 132, 6_553],
    [512, 132, 6_553],
    [448, 132, 6_553],
    [256, 48, 2_184],
  ]);
});

test('keys get their room from the user who holds most, idle connections first', () => {
  const { plan, watches, connections, tick } = nodeOf(512);
  connections.add('connection', 1, 2_000);
  connections.add('idleConnection', 1, 1_000);
  connections.add('idleConnection', 2, 500);
  watches.add('watch', 2, 1_000);
  tick(0);
  watches.add('watch', 1);
  const [oldest] = [...watches.open].filter(({ owner }) => owner === 1);
  const counts = () => [
    connections.count('idleConnection', 1),
    connections.count('connection', 1),
    watches.count('watch', 1),
    connections.count('idleConnection', 2),
    watches.count('watch', 2),
  ];
  assert.deepEqual([tick(20 * MIB).ended, counts()], [0, [1_000, 2_000, 18_174, 500, 1_000]]);
  assert.equal(watches.allowed, watches.used, 'the reserve for other users stays on top of what is open');
  tick(30 * MIB);
  assert.deepEqual(counts(), [0, 2_000, 17_500, 500, 1_000]);
  tick(plan.data);
  assert.deepEqual(counts(), [0, 1_138, 7_738, 500, 1_000]);
  assert.deepEqual([watches.allowed, connections.allowed], [watches.own, connections.own]);
  assert.ok(oldest !== undefined && watches.open.has(oldest));
});

test('each kind always gets its own part, and nothing is ended twice for the same need', () => {
  for (let seed = 1; seed <= 20; seed += 1) {
    const random = createSeededRandom(seed);
    const { plan, watches, connections, tick } = nodeOf(200 + below(random, 200));
    for (let step = 0; step < 10; step += 1) {
      const dataBytes = below(random, 1.5 * plan.data);
      watches.add('watch', below(random, 3), below(random, 5_000));
      connections.add('idleConnection', below(random, 3), below(random, 2_000));
      const floors = [watches, connections].map(({ used, own }) => Math.min(used, own));
      tick(dataBytes);
      for (const [at, { used, allowed, own }] of [watches, connections].entries())
        assert.ok(used >= (floors[at] ?? 0) && allowed >= own, `seed ${seed}`);
      const bytes = watches.used * WATCH_BYTES + connections.used * CONNECTION_BYTES;
      const hasBorrowed = watches.used > watches.own || connections.used > connections.own;
      assert.ok(!hasBorrowed || dataBytes + bytes + 2 * plan.transfers <= plan.rest, `seed ${seed}`);
      assert.equal(tick(dataBytes).ended, 0, `seed ${seed}`);
    }
  }
});
