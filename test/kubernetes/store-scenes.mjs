/** Faults of the kvorum nodes in which Kubernetes itself keeps its state. They need none of the other scenes. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { requireSoon } from '../lib/until.mjs';
import { ELECTION_MS } from './lib/store.mjs';
import { WatchedObjects } from './lib/watched-objects.mjs';

const WAIT = { timeoutMs: 120_000, pollMs: 100 };
/** Objects that must be created in each phase. */
const OBJECTS = 10;
const BACKUP = '/run/store.backup';
const TEMPLATE = { template: { spec: { containers: [{ name: 'none', image: 'none' }] } } };

export const storeScenes = [
  {
    name: 'store: its leader is killed, then cut off; no object is lost, and no watch misses an event',
    async run({ node: { api, store } }) {
      const [cached, direct] = objectsOf(api);
      const both = [cached, direct];
      const goesOn = async () => {
        const wanted = both.map(({ created }) => created.size + OBJECTS);
        await requireSoon(() => both.every(({ created }, at) => created.size >= wanted[at]), 'new objects', WAIT);
        const names = both.map(({ created }) => new Set(created));
        await requireSoon(
          () => both.every(({ unseen }, at) => !unseen.some((name) => names[at].has(name))),
          'their events',
          WAIT,
        );
      };
      await Promise.all(both.map((objects) => objects.start()));
      await goesOn();
      const killed = await requireSoon(() => store.leader(), 'a leader', WAIT);
      await store.kill(killed);
      await goesOn();
      store.start(killed);
      const reconnect = await store.cutOff(await requireSoon(() => store.leader(), 'all nodes', WAIT));
      // The old leader has to notice that it is alone, and to end its watches.
      await Promise.all([sleep(6 * ELECTION_MS), goesOn()]);
      await reconnect();
      await Promise.all(both.map((objects) => objects.stopWriting()));
      for (const objects of both) {
        await requireSoon(() => objects.unseen.length === 0, 'the last events', WAIT);
        await objects.stopWatching();
        assert.deepEqual((await objects.list()).names, objects.created);
      }
      assert.equal(direct.relists, 0);
      return `${cached.created.size + direct.created.size} objects`;
    },
  },
  {
    name: 'store: a snapshot of etcdctl is restored under the running API server, and the revision rises',
    async run({ node: { api, store } }) {
      const both = objectsOf(api);
      const leader = await requireSoon(() => store.leader(), 'all nodes', WAIT);
      const saved = await Promise.all(both.map((objects) => objects.list()));
      const { code, output } = await store.etcdctl(['snapshot', 'save', BACKUP], [leader]);
      assert.equal(code, 0, output);
      const lost = await Promise.all(both.map((objects) => objects.create('after-the-backup')));
      await store.restore(BACKUP);
      for (const [at, objects] of both.entries()) {
        const { names, version } = await objects.list();
        assert.deepEqual(names, saved[at].names);
        assert.ok(version > lost[at], `${version} is not above ${lost[at]}`);
        await objects.create('after-the-restore');
        await requireSoon(
          async () => {
            const cache = (await objects.list('&resourceVersion=0')).names;
            return cache.has('after-the-restore') && !cache.has('after-the-backup');
          },
          'the cache to follow',
          WAIT,
        );
      }
    },
  },
];

/** The API server has no cache for the second resource, so that its watches reach the store. */
function objectsOf(api) {
  return [new WatchedObjects(api, 'configmaps'), new WatchedObjects(api, 'podtemplates', TEMPLATE)];
}
