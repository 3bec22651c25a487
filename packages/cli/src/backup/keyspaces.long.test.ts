/** Backups and recoveries of clusters with keyspaces, by the commands that kvorum prints. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePorts } from '@kvorum/server/internal/testing/free-ports.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { contentOf, fill, lineIn, serve, type } from '../testing/filled-keyspaces.js';

test('backup, restore and the printed command bring all keyspaces back', async (t) => {
  const folder = await temporaryDirectory();
  const [file, dataDir] = [join(folder, 'kvorum.backup'), join(folder, 'data')];
  const source = await serve(t, { storage: 'memory' });
  for (const name of ['orders', 'users']) {
    await source.cluster.keyspaces.create(name);
    await fill(source, name, 0, 100);
  }
  const saved = await type(`backup ${file} -e ${source.clientAddress}`, 0, { KVORUM_KEYSPACE: 'users' });
  assert.match(
    saved,
    /: 3 keyspaces, 3.8 MiB, verified\nKEYSPACE .*\ndefault +1 +0 .*\norders +101 +100 .*\nusers +101 /,
  );

  const clientAddress = `127.0.0.1:${(await freePorts(1))[0]}`;
  const restored = await type(
    `restore ${file} --data-dir ${dataDir} --client-address ${clientAddress} --bump-revision 500`,
  );
  const node = await serve(t, { dataDir, clientAddress });
  await node.ready();
  assert.match(
    await type(`backup ${file}2 -e ${clientAddress}`, 7),
    /orders: it waits for its data.*--skip-unavailable/,
  );
  assert.match(
    await type(`backup ${file}2 -e ${clientAddress} --skip-unavailable`),
    /^The keyspace users is missing: /m,
  );

  const line = lineIn(restored, /^ {2}(kvorum keyspace restore .*)$/m);
  assert.equal(await type(`${line} users`), 'ok, restored users on node 1: 100 records, revision 101, now 601\n');
  assert.equal(await type(line), 'ok, restored orders on node 1: 100 records, revision 101, now 601\n');
  for (const name of ['orders', 'users']) assert.deepEqual(await contentOf(node, name), [100, 601, name]);

  assert.match(await type(line), /^ok, nothing to restore/);
  assert.match(await type(`${line} users`, 1), /the keyspace users exists, and a restore never overwrites one/);
  assert.match(await type(`${line} other`, 1), /has no keyspace "other"\n {2}Its keyspaces: default, orders, users\n/);
  assert.match(await type(`${line} default`, 2), /restored offline/);
  await node.cluster.keyspaces.drop('users');
  assert.match(await type(line, 1), /The cluster has no keyspace users. To create it from this backup, add its name/);
  await type(`${line} users`);
  assert.deepEqual(await contentOf(node, 'users'), [100, 601, 'users']);
});
