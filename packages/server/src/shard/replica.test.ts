import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeMeta, INITIAL_META } from '@kvorum/core/kv/meta.js';
import { NOT_YET } from '@kvorum/core/raft/log-storage.js';
import { newMessage } from '@kvorum/core/raft/message.js';
import { confStateOf } from '@kvorum/core/raft/snapshot.js';
import { DiskError } from '../env/disk.js';
import { createNodeMetrics } from '../env/node-metrics.js';
import { silentLog } from '../env/silent-log.js';
import { ManualClock } from '../env/testing/manual-clock.js';
import { FlushMutex } from '../storage/stores/flush-mutex.js';
import { MemoryShardStores } from '../storage/stores/memory-shard-stores.js';
import type { ShardStore } from '../storage/stores/shard-stores.js';
import { snapshotSendMsMax } from '../storage/snapshots/send-limit.js';
import type { OutgoingSnapshot, Transport } from '../transport/transport.js';
import { encodeConfState } from './configuration/conf-state-codec.js';
import { MemoryNodeLog } from './log/node-log.js';
import { openShard } from './open/open-shard.js';
import { Replica } from './replica.js';

const options = {
  shard: 1,
  nodeId: 1,
  isKnownNode: (nodeId: number) => nodeId <= 3,
  electionTicks: 10,
  inflightMessagesMax: 8,
  inflightBytesMax: 1 << 20,
  queueBytesMax: 1 << 20,
  queueCommandsMax: 100,
  logCapBytes: 1 << 20,
  logWindowBytes: 1 << 20,
  machine: {},
  comparison: { entries: 1000, ms: 1000 },
  quietAfterTicks: 100,
  featureLevelMax: 2,
  hasDeadlines: true,
  tickMs: 50,
};

async function setup(change: (store: ShardStore) => ShardStore, transport?: Transport) {
  const clock = new ManualClock();
  const store = change(await new MemoryShardStores().open(1));
  const failures: unknown[] = [];
  const metrics = createNodeMetrics();
  const opened = await openShard(
    { clock, store: store.store, nodeLog: { readEntries: () => assert.fail('a new shard has no entries') } },
    options,
    undefined,
    confStateOf([1, 2, 3]),
  );
  const deps = {
    clock,
    log: silentLog,
    random: () => 0.5,
    loop: { schedule: () => undefined, turnEnd: () => Promise.resolve(), roleChanged: () => undefined },
    nodeLog: new MemoryNodeLog(clock),
    gate: new FlushMutex(),
    storeMetrics: metrics.store,
    metrics: metrics.shard,
    store,
    transport: () => transport,
    fail: (error: unknown) => failures.push(error),
  };
  return { replica: new Replica(deps, options, opened), failures, clock };
}

function incoming(error: Error) {
  const message = newMessage('MsgSnap', 1, 2);
  message.snapshot = { index: 9, term: 1, confState: confStateOf([1, 2, 3]), data: new Uint8Array(0) };
  const chunks = { [Symbol.asyncIterator]: () => ({ next: () => Promise.reject(error) }) };
  return { from: 2, shard: 1, message, chunks };
}

test('a disk failure during an incoming snapshot stops the node', async () => {
  const broken = new DiskError('rename', 'CURRENT', 'EIO');
  const { replica, failures } = await setup((store) => ({
    ...store,
    store: store.store,
    generation: 1,
    beginInstall: () => Promise.reject(broken),
    close: () => store.close(),
  }));
  await assert.rejects(replica.installs.receive(incoming(new Error('never read'))), broken);
  assert.deepEqual(failures, [broken]);
});

test('a broken stream ends only itself', async () => {
  const { replica, failures } = await setup((store) => store);
  await assert.rejects(replica.installs.receive(incoming(new Error('cut off'))), /cut off/);
  assert.deepEqual(failures, []);
});

/** Never connected, and snapshots end only when they are given up. */
class StuckTransport implements Transport {
  readonly taken: string[] = [];

  send = (): boolean => false;
  forward = (): boolean => false;
  answer = (): void => undefined;
  notify = (): void => undefined;
  isDown = (): boolean => false;
  flush = (): void => undefined;
  isConnected = (): boolean => false;
  roundTripMs = (): undefined => undefined;
  introductionOf = (): undefined => undefined;
  metPeers = (): readonly number[] => [];
  close = (): Promise<void> => Promise.resolve();

  sendSnapshot(to: number, _shard: number, { chunks, signal }: OutgoingSnapshot): Promise<'installed'> {
    const iterator = chunks[Symbol.asyncIterator]();
    return new Promise((_resolve, reject) => {
      signal?.addEventListener('abort', () => {
        this.taken.push(`given up to node ${to}`);
        void iterator.return?.().then(() => reject(new Error('given up')));
      });
    });
  }
}

test('a follower that does not read its snapshot keeps the reader open for a limited time', async () => {
  const store = await new MemoryShardStores().open(1);
  const confState = encodeConfState(confStateOf([1, 2, 3]));
  await store.store.commit({ puts: [], deletes: [], meta: encodeMeta({ ...INITIAL_META, confState }) });
  const transport = new StuckTransport();
  const { replica, clock } = await setup(() => store, transport);
  replica.snapshots.want();
  const message = newMessage('MsgSnap', 2, 1);
  const snapshot = replica.log.snapshot();
  assert.notEqual(snapshot, NOT_YET);
  if (snapshot !== NOT_YET) message.snapshot = snapshot;
  replica.snapshots.send(message);
  await new Promise(setImmediate);
  clock.advance(snapshotSendMsMax(0) - 1);
  assert.deepEqual(transport.taken, []);
  clock.advance(1);
  assert.deepEqual(transport.taken, ['given up to node 2']);
  // An open reader would keep the store from closing.
  await replica.close();
  await store.close();
});

test('a snapshot that waits for a flush while the node stops opens no reader: the store closes', async () => {
  for (const end of ['close', 'abandon'] as const) {
    const store = await new MemoryShardStores().open(1);
    const confState = encodeConfState(confStateOf([1, 2, 3]));
    await store.store.commit({ puts: [], deletes: [], meta: encodeMeta({ ...INITIAL_META, confState }) });
    const { replica, failures } = await setup(() => store);
    // A configuration entry was applied but not flushed.
    replica.confHistory.note(7, confState);
    replica.snapshots.want();
    await replica[end]();
    let isClosed = false;
    void store.close().then(() => (isClosed = true));
    for (let turns = 0; turns < 5; turns += 1) await new Promise(setImmediate);
    assert.deepEqual([isClosed, failures], [true, []], end);
  }
});
