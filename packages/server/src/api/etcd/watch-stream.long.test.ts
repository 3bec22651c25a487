import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { encodeCompact } from '@kvorum/core/kv/command.js';
import { createSeededRandom } from '../../env/testing/seeded-random.js';
import type { Watch, WatchOptions } from '../../service/kv-service.js';
import { WATCH_LEADERLESS_MS } from '../../service/watch/limits.js';
import { openWatch } from '../../service/watch/open-watch.js';
import { bytes, put, WatchRig } from '../../service/watch/testing/watch-rig.js';
import { NO_WATCH_ID, OUTPUT_BYTES_MAX, type WatchAnswer, WatchStream } from './watch-stream.js';

/** A stream whose client reads only as many answers as the test allows. */
function openStream(rig: WatchRig) {
  const requests = new PassThrough({ objectMode: true });
  const counts = { uses: 0 };
  const get = (watch: Watch, name: keyof Watch): unknown => {
    counts.uses += 1;
    return watch[name];
  };
  const stream = new WatchStream({
    open: async (options) => new Proxy(openWatch(rig.hub, options), { get }),
    revision: () => rig.machine.currentRevision,
  });
  const received: WatchAnswer[] = [];
  let allowed = 0;
  let wake: (() => void) | undefined;
  const ended = (async () => {
    for await (const answer of stream.answers(requests)) {
      if (received.push(answer) >= allowed) await new Promise<void>((resolve) => (wake = resolve));
    }
  })();
  return {
    stream,
    counts,
    received,
    ended,
    create: (options: WatchOptions) =>
      requests.write({ kind: 'create', id: 0n, options: { fromRevision: 0, ...options } }),
    askProgress: () => requests.write({ kind: 'progress' }),
    /** Runs turns, in which the client reads up to `count` answers. */
    async read(count: number, turns = 1): Promise<void> {
      allowed = received.length + count;
      if (count > 0) wake?.();
      for (let turn = 0; turn < turns; turn += 1) {
        rig.clock.runDeferred();
        await new Promise(setImmediate);
      }
    },
  };
}

const isProgress = ({ id }: WatchAnswer): boolean => id === NO_WATCH_ID;

test('under constant writes, progress comes, and is exactly between the events before and after it', async () => {
  for (let seed = 1; seed <= 12; seed += 1) {
    const random = createSeededRandom(seed);
    const below = (count: number): number => Math.floor(random.float() * count);
    const rig = new WatchRig();
    const client = openStream(rig);
    const written: number[][] = [[], [], []];
    const write = (count: number): void => {
      const keys = Array.from({ length: count }, () => below(2) * below(3));
      for (const [at, key] of keys.entries()) written[key]?.push(rig.machine.currentRevision + 1 + at);
      rig.apply(...keys.map((key) => put(`${key}`, '')));
    };
    write(1 + below(2) * 700);
    const watches: { key: number; from: number }[] = [];
    for (let step = 0; step < 60; step += 1) {
      if (step === 0 || below(6) === 0) {
        const watch = { key: below(3), from: 1 + below(rig.machine.currentRevision + 3) };
        watches.push(watch);
        client.create({ key: bytes(`${watch.key}`), fromRevision: watch.from });
      }
      if (below(3) === 0) client.askProgress();
      await client.read(below(4) * 4);
      write(1 + below(3));
    }
    assert.ok(client.received.some(isProgress), `seed ${seed}: no progress`);
    client.askProgress();
    await client.read(Number.POSITIVE_INFINITY, 20);
    const seen = new Map<bigint, number[]>();
    for (const answer of client.received) {
      if (answer.kind === 'created') seen.set(answer.id, []);
      if (answer.kind === 'events') seen.get(answer.id)?.push(...answer.events.map(({ kv }) => kv.modRevision));
      if (!isProgress(answer)) continue;
      for (const [id, revisions] of seen) {
        const { key, from } = watches[Number(id)] ?? assert.fail();
        const expected = written[key]?.filter((revision) => revision >= from && revision <= answer.revision);
        assert.deepEqual(revisions, expected, `seed ${seed}: watch ${id} at progress ${answer.revision}`);
        assert.ok(from <= answer.revision + 1, `seed ${seed}: progress before the start of watch ${id}`);
      }
    }
    assert.equal(client.received.at(-1)?.revision, rig.machine.currentRevision);
    client.stream.close();
    await client.ended;
    assert.equal(rig.hub.size, 0);
  }
});

test('a client that stops reading keeps a limited number of events, and later gets all of them', async () => {
  const rig = new WatchRig();
  const client = openStream(rig);
  const value = 'v'.repeat(1 << 20);
  const kept = OUTPUT_BYTES_MAX / value.length;
  const count = kept + 8;
  for (let n = 0; n < count; n += 1) client.create({ key: bytes(`${n}`) });
  await client.read(count, 2);
  for (let n = 0; n < count; n += 1) {
    rig.apply(put(`${n}`, value));
    await client.read(0, 2);
    rig.flush();
  }
  assert.deepEqual([rig.hub.size, rig.hub.keptBytes], [kept, 0]);
  for (let n = 0; n < count; n += 1) rig.apply(put(`${n}`, ''));
  await client.read(Number.POSITIVE_INFINITY, 60);
  const revisions = Array.from({ length: count }, (): number[] => []);
  for (const answer of client.received)
    if (answer.kind === 'events') revisions[Number(answer.id)]?.push(...answer.events.map(({ kv }) => kv.modRevision));
  assert.deepEqual(
    revisions,
    revisions.map((_, n) => [2 + n, 2 + count + n]),
  );
});

test('a watch that was idle during a compaction goes on after the output was full', async () => {
  const rig = new WatchRig();
  const client = openStream(rig);
  const value = 'v'.repeat(1 << 20);
  const count = OUTPUT_BYTES_MAX / value.length + 2;
  for (let n = 0; n < count; n += 1) client.create({ key: bytes(`${n}`) });
  await client.read(count, 2);
  rig.apply(put('other', ''), put('other', ''), encodeCompact(3));
  for (let n = 0; n < count; n += 1) {
    rig.apply(put(`${n}`, value));
    await client.read(0, 2);
    rig.flush();
  }
  await client.read(Number.POSITIVE_INFINITY, 20);
  assert.deepEqual(
    client.received.slice(count).map(({ kind }) => kind),
    new Array(count).fill('events'),
  );
});

test('a compaction cancels only the watch that is behind; without a leader the stream fails', async () => {
  const rig = new WatchRig();
  const client = openStream(rig);
  for (const key of ['busy', 'quiet']) client.create({ key: bytes(key) });
  await client.read(2, 2);
  for (const count of [700, 600]) {
    rig.apply(...Array.from({ length: count }, () => put('busy', '')));
    await client.read(0, 5);
  }
  rig.apply(encodeCompact(1_301));
  await client.read(Number.POSITIVE_INFINITY, 5);
  client.askProgress();
  await client.read(Number.POSITIVE_INFINITY, 5);
  assert.deepEqual(
    client.received.map(({ id, kind }) => `${id} ${kind}`),
    ['0 created', '1 created', '0 events', '0 canceled', '-1 progress'],
  );
  rig.isInTouch = false;
  rig.clock.advance(WATCH_LEADERLESS_MS);
  await assert.rejects(client.ended, { code: 'UNAVAILABLE' });
});

test('a progress request does the same work with 500 idle watches as with five, and overtakes no event', async () => {
  const uses: number[] = [];
  for (const count of [5, 500]) {
    const rig = new WatchRig();
    const client = openStream(rig);
    for (let n = 0; n < count; n += 1) client.create({ key: bytes(`${n}`) });
    await client.read(Number.POSITIVE_INFINITY, 2);
    client.askProgress();
    await client.read(Number.POSITIVE_INFINITY, 2);
    client.counts.uses = 0;
    for (const key of ['other', '0', 'other']) {
      rig.apply(put(key, ''));
      client.askProgress();
      // The request arrives before the hub has read the change.
      await new Promise(setImmediate);
      await client.read(Number.POSITIVE_INFINITY, 4);
    }
    assert.deepEqual(
      client.received.slice(count).map(({ id, kind, revision }) => `${id} ${kind} ${revision}`),
      ['-1 progress 1', '-1 progress 2', '0 events 3', '-1 progress 3', '-1 progress 4'],
    );
    uses.push(client.counts.uses);
  }
  assert.equal(uses[1], uses[0]);
});

test("after each automatic compaction, Go's client could resume every watch, also one compaction later", async () => {
  for (let seed = 1; seed <= 10; seed += 1) {
    const random = createSeededRandom(seed);
    const below = (count: number): number => Math.floor(random.float() * count);
    const rig = new WatchRig();
    const client = openStream(rig);
    const resumesAt = new Map<bigint, number>();
    for (let step = 0; step < 25; step += 1) {
      client.create({ key: bytes(`${below(20)}`), prevKv: below(2) === 0 });
      await client.read(Number.POSITIVE_INFINITY, 2);
      rig.apply(...Array.from({ length: 1 + below(2) * 8 }, () => put(`${below(20)}`, '')));
      await client.read(Number.POSITIVE_INFINITY, 2);
      const kept = 2 * below(4);
      const revision = rig.machine.currentRevision - kept;
      rig.hub.reportBefore(revision);
      if (below(4) === 0) client.askProgress();
      await client.read(Number.POSITIVE_INFINITY, 4);
      for (const answer of client.received.splice(0)) {
        const last = answer.kind === 'events' ? (answer.events.at(-1)?.kv.modRevision ?? 0) : answer.revision;
        for (const id of isProgress(answer) ? resumesAt.keys() : [answer.id])
          resumesAt.set(id, answer.kind === 'created' ? last : last + 1);
      }
      assert.equal(rig.hub.neededFrom(revision), revision);
      assert.ok(Math.min(...resumesAt.values()) >= revision + kept / 2, `seed ${seed}, step ${step}`);
      rig.hub.reportBefore(revision);
      await client.read(Number.POSITIVE_INFINITY, 2);
      assert.deepEqual(client.received, [], 'no progress without need');
    }
  }
});

test('a watch that waits for a leader ends only if its replica is paused or removed', async () => {
  const rig = new WatchRig();
  const client = openStream(rig);
  rig.hasLeader = false;
  client.create({ waitsForLeader: true });
  await client.read(Number.POSITIVE_INFINITY, 2);
  rig.clock.advance(2 * WATCH_LEADERLESS_MS);
  assert.equal(rig.hub.size, 1);
  rig.isInTouch = false;
  rig.clock.advance(WATCH_LEADERLESS_MS);
  await assert.rejects(client.ended, { code: 'UNAVAILABLE' });
});
