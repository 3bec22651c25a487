/** A watch that leaves a far server. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { KeyPrefix } from '../base/key-prefix.js';
import { VirtualClock } from '../testing/virtual-clock.js';
import { ResumePace } from './resume-pace.js';
import { changeName, ScriptedServers } from './testing/scripted-server.js';
import { Watch } from './watch.js';
import type { WatchBatch } from './watch-types.js';

const histories = fc.array(fc.subarray(['a', 'b', '-c', 'd', 'e']), { minLength: 1, maxLength: 12 });
const inParts = { messages: Infinity, eventsMax: 2, fragments: true, replays: 0, lag: 0, isRefused: false };

test('a watch that moves to a nearer server delivers each change once, and blames no server', async () => {
  await fc.assert(
    fc.asyncProperty(histories, fc.array(fc.boolean()), fc.boolean(), async (history, moves, fragment) => {
      const [clock, servers] = [new VirtualClock(), new ScriptedServers()];
      servers.write(...history, ['last']);
      const left = [true, ...moves];
      let moved = 0;
      servers.isFar = () => left.shift() === true && (moved += 1) > 0;
      servers.scripts.push(...left.map(() => ({ ...inParts, end: 'silent' as const })));
      const deps = { clock, pace: new ResumePace(clock), random: { next: () => 0.5 }, prefix: KeyPrefix.none };
      const hooks = { pick: servers.pick, onEnded: () => undefined, show: (batch: WatchBatch) => [batch] };
      const watch = new Watch({ ...deps, ...hooks }, { fromRevision: 1, fragment }, 'default');
      const names: string[] = [];
      while (names.at(-1)?.endsWith('last') !== true) {
        const { value } = await clock.until(watch.next());
        assert.ok(value !== undefined);
        names.push(...value.events.map(({ revision, key }) => changeName(revision, Buffer.from(key).toString())));
      }
      assert.deepEqual(names, servers.changesFrom(1));
      assert.ok(moved > 0);
      assert.deepEqual([servers.asked.length, servers.failed, servers.silent], [moved + 1, 0, 0]);
      await watch.close();
    }),
    { numRuns: 30 },
  );
});
