/** Locks of the last release's client and of this one exclude each other, on a node of either version. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { root } from '../../scripts/lib/root.mjs';
import { isMissingCommit, LAST_RELEASE, prepareOldVersion } from './lib/old-version.mjs';
import { requireExclusion } from './lib/through-nodes.mjs';

const { folder, problem } = await prepareOldVersion(LAST_RELEASE);
const skip = problem !== undefined && isMissingCommit(problem) && problem;
const load = (from, name) => import(pathToFileURL(join(from, 'packages', name, 'dist', 'index.js')).href);

for (const [version, nodeFolder] of Object.entries({ 'the last release': folder, 'this version': root })) {
  test(`locks of both clients exclude each other on a node of ${version}`, { skip }, async (t) => {
    assert.equal(problem, undefined);
    const { startServer } = await load(nodeFolder, 'server');
    const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0' });
    const connect = async (from) => (await load(from, 'client')).connect(node.clientAddress);
    const clients = await Promise.all([folder, root, folder, root].map(connect));
    t.after(() => Promise.all(clients.map((kv) => kv.close())).then(() => node.close()));
    const [old, current] = clients;
    await requireExclusion('old', old, current);
    await requireExclusion('current', current, old, { isOneKey: true });

    // Callers come and go, so that the lock is often free, and often has waiters of one client or of several.
    let [holders, lastToken] = [0, 0];
    const hold = async (kv, lock) => {
      assert.deepEqual([(holders += 1), lock.token > lastToken], [1, true]);
      lastToken = lock.token;
      await lock.guard(kv.txn()).increment('turns').commit();
      holders -= 1;
    };
    let turns = 0;
    for (let round = 1; round < 2 ** 6; round += 1) {
      const callers = [...clients, current, old].filter((_, at) => (round >> at) & 1);
      const take = async (kv, at) => {
        for (let read = 0; read < (at * round) % 3; read += 1) await kv.get('turns');
        await kv.withLock('shared', (lock) => hold(kv, lock));
      };
      await Promise.all(callers.map(take));
      turns += callers.length;
    }
    assert.deepEqual([(await old.get('turns')).text(), await old.count({ prefix: 'lock' })], [String(turns), 0]);
  });
}
