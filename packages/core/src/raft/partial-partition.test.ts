/**
 * Partial partitions, with Raft cores only. The simulator's partial-connectivity.test does the same with whole nodes.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryLogStorage } from './memory-log-storage.js';
import { RawNode } from './raw-node.js';
import { confStateOf } from './snapshot.js';

const ELECTION_TICKS = 10;
/** Ten minutes in ticks of 100 ms. */
const TEN_MINUTES = 6000;

class Group {
  readonly nodes: readonly RawNode[];
  readonly #storages: readonly MemoryLogStorage[];
  /** Links that are cut in both directions. */
  readonly #cuts: ReadonlySet<string>;
  leaders: string[] = [];

  constructor(size: number, preVote: boolean, cuts: readonly (readonly [number, number])[]) {
    const ids = Array.from({ length: size }, (_, at) => at + 1);
    this.#storages = ids.map(() => new MemoryLogStorage(confStateOf(ids)));
    this.#cuts = new Set(cuts.flatMap(([a, b]) => [`${a} ${b}`, `${b} ${a}`]));
    this.nodes = this.#storages.map((storage, at) => {
      let draws = at;
      const random = (): number => {
        draws += 1;
        return (draws * 0.37) % 1;
      };
      return new RawNode({ id: at + 1, electionTicks: ELECTION_TICKS, heartbeatTicks: 1, storage, random, preVote });
    });
    this.nodes[0]?.campaign();
    this.#settle(new Set());
  }

  /** Ticks every node, and delivers all resulting messages. */
  tick(): void {
    for (const node of this.nodes) node.tick();
    this.#settle(this.#cuts);
  }

  #settle(cuts: ReadonlySet<string>): void {
    for (let isBusy = true; isBusy;) {
      isBusy = false;
      for (const [at, node] of this.nodes.entries()) {
        if (!node.hasReady) continue;
        isBusy = true;
        const { softState, hardState, entries, messages } = node.ready();
        if (softState?.role === 'leader') this.leaders.push(`${node.id} in term ${node.term}`);
        this.#storages[at]?.append(entries);
        if (hardState !== null) this.#storages[at]?.setHardState(hardState);
        for (const message of messages) {
          if (!cuts.has(`${message.from} ${message.to}`)) this.nodes[message.to - 1]?.step(message);
        }
        node.advance();
      }
    }
  }
}

for (const size of [3, 5]) {
  test(`of ${size} nodes, one that can’t reach only the leader causes no leader change in ten minutes`, () => {
    const group = new Group(size, true, [[1, 2]]);
    for (let ticks = 0; ticks < TEN_MINUTES; ticks += 1) group.tick();
    assert.deepEqual(group.leaders, ['1 in term 1']);
  });
}

test('without pre-vote the same node starts new terms again and again', () => {
  const group = new Group(3, false, [[1, 2]]);
  for (let ticks = 0; ticks < 10 * ELECTION_TICKS; ticks += 1) group.tick();
  assert.ok((group.nodes[1]?.term ?? 0) > 3);
});
