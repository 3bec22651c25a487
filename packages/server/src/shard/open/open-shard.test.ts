import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeMeta, INITIAL_META } from '@kvorum/core/kv/meta.js';
import { type Entry, entriesBytes } from '@kvorum/core/raft/entry.js';
import { NOT_YET } from '@kvorum/core/raft/log-storage.js';
import { confStateOf } from '@kvorum/core/raft/snapshot.js';
import { MemoryShardStores } from '../../storage/stores/memory-shard-stores.js';
import { openWal } from '../../storage/wal/open-wal.js';
import {
  entries,
  entry,
  newDisk,
  openFixture,
  SMALL,
  state,
  WAL_DIR,
  write,
} from '../../storage/wal/testing/wal-fixture.js';
import { silentLog } from '../../env/silent-log.js';
import { openShard } from './open-shard.js';

/** No padding in the log. */
const DATA_BYTES = 103;
const change = (index: number, term: number): Entry => ({ ...entry(index, term, DATA_BYTES), type: 'confChangeV2' });
const LOG = [
  ...entries(11, 12, 1, DATA_BYTES),
  change(12, 1),
  ...entries(13, 35, 2, DATA_BYTES),
  change(35, 2),
  ...entries(36, 41, 2, DATA_BYTES),
];
const bytesOf = (count: number): number => entriesBytes(LOG.slice(0, count));

/** Opens a shard whose log has LOG, after a compaction and a truncation, and whose store ends at the given position. */
async function open(appliedIndex: number, appliedTerm: number, logWindowBytes: number) {
  const { wal: first, disk, clock } = await openFixture(await newDisk());
  const replaced = [change(13, 1), change(14, 1)];
  await write(first, { shard: 1, entries: [change(1, 1), ...entries(2, 11, 1), ...LOG.slice(0, 2), ...replaced] });
  first.compact(1, { index: 10, term: 1 });
  for (const one of LOG.slice(2)) await write(first, { shard: 1, entries: [one], hardState: state(2, 0, 12) });
  await first.close();
  const events = { onFailure: assert.fail, onSpace: () => undefined };
  const { wal, recovered } = await openWal({ disk, clock, log: silentLog }, WAL_DIR, SMALL, events);
  const { store } = await new MemoryShardStores().open(1);
  await store.commit({ puts: [], deletes: [], meta: encodeMeta({ ...INITIAL_META, appliedIndex, appliedTerm }) });
  const found = recovered.get(1);
  assert.ok(found !== undefined);
  const options = { shard: 1, machine: {}, logWindowBytes };
  const opened = await openShard(
    { clock, store, nodeLog: wal },
    options,
    { ...found.hardState, ...found },
    confStateOf([1]),
  );
  await wal.close();
  return opened;
}

const cases = [
  { name: 'the entries that the store lacks', applied: 30, windowBytes: bytesOf(30), held: 10 },
  { name: 'the newest of them, if not all fit', applied: 30, windowBytes: bytesOf(5) - 1, held: 4 },
  { name: 'nothing, if the store has everything', applied: 40, windowBytes: bytesOf(30), held: 0 },
  { name: 'nothing, without a window', applied: 30, windowBytes: 0, held: 0 },
];
for (const { name, applied, windowBytes, held } of cases) {
  test(`after a start, memory has ${name}`, async () => {
    const { log } = await open(applied, 2, windowBytes);
    assert.deepEqual(log.held(), LOG.slice(LOG.length - held));
    assert.deepEqual(
      [log.firstIndex(), log.lastIndex(), log.bytes, log.bytesInMemory],
      [11, 40, bytesOf(30), bytesOf(held)],
    );
    assert.deepEqual(
      LOG.map(({ index }) => log.term(index)),
      LOG.map(({ term }) => term),
    );
    assert.equal(log.entries(40 - held, 41, 1000), NOT_YET);
  });
}

test('a store ahead of the log leaves none of its entries', async () => {
  const { log, confStateIndex, mustRepairWal } = await open(50, 3, bytesOf(30));
  assert.deepEqual(
    [log.firstIndex(), log.lastIndex(), log.bytes, confStateIndex, mustRepairWal],
    [51, 50, 0, 50, true],
  );
});

test('the membership counts from its last change up to the applied index, or from the start of the log', async () => {
  for (const [index, term, since] of [
    [11, 1, 10],
    [12, 1, 12],
    [34, 2, 12],
    [40, 2, 35],
  ] as const)
    assert.equal((await open(index, term, 0)).confStateIndex, since, `applied ${index}`);
});
