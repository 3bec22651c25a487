/** Backups and recoveries of sharded keyspaces, by the commands that kvorum prints. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { slotOf } from '@kvorum/protocol';
import { type Server, type StartOptions, startServer } from '@kvorum/server';
import { freePorts } from '@kvorum/server/internal/testing/free-ports.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { run } from '../testing/run.js';

const options = { diskReserveBytes: 0, walSegmentBytes: 1 << 20, heartbeatMs: 20, electionTimeoutMs: 500 } as const;
const keys = Array.from({ length: 60 }, (_, at) => Buffer.from(`k${at}`));

async function serve(t: TestContext, more: StartOptions): Promise<Server> {
  const node = await startServer({ ...options, clientAddress: '127.0.0.1:0', ...more });
  t.after(() => node.close());
  return node;
}

/** Runs a line whose words need no quotes, and resolves with all its output. */
async function type(line: string, exitCode = 0, input = ''): Promise<string> {
  const { code, out, err } = await run(line.replace(/^kvorum /, '').split(' '), { stdin: input });
  assert.equal(code, exitCode, `${line}: ${out}${err}`);
  return out + err;
}

const lineIn = (output: string, pattern: RegExp): string => pattern.exec(output)?.[1] ?? assert.fail(output);

/** Three nodes; `a` has four shards with one replica each. */
async function threeNodes(t: TestContext) {
  const folder = await temporaryDirectory();
  const ports = await freePorts(4);
  const peers = Object.fromEntries([1, 2, 3].map((id) => [id, `127.0.0.1:${ports[id]}`]));
  const clientAddress = `127.0.0.1:${ports[0]}`;
  const pathOf = (name: number | string): string => join(folder, `${name}`);
  const start = (nodeId: number) =>
    serve(t, { nodeId, peers, dataDir: pathOf(nodeId), ...(nodeId === 1 ? { clientAddress } : {}) });
  const nodes = await Promise.all([start(1), start(2), start(3)]);
  const [one] = nodes;
  await one.ready(30_000);
  const { shards } = await one.cluster.keyspaces.create('a', { replicas: 1, shards: 4 });
  await Promise.all(keys.map((key) => one.keyspace('a').put(key, key)));
  const kept = keys.filter((key) => !shards[slotOf(key) >> 12]?.replicas.includes(3));
  return { nodes, peers, clientAddress, pathOf, kept };
}

const countOf = async (node: Server): Promise<number> => (await node.keyspace('a').count()).count;

test('recover --keyspace asks first, and takes a backup for shards without a copy', async (t) => {
  const {
    nodes: [one, , three],
    clientAddress,
    pathOf,
    kept,
  } = await threeNodes(t);
  const recover = `recover --keyspace a -e ${clientAddress}`;
  const [key = assert.fail()] = kept;
  const { id: lease } = await one.keyspace('a').grantLease(600_000, undefined, { key });
  assert.match(await type(`backup ${pathOf('whole')} -e ${clientAddress}`), /^a +\(4 shards\) +6\d /m);
  assert.match(await type(recover), /^ok, nothing to recover/);
  await three.close();
  // Node 3 may have been the leader, and an election must not use up the time of the backup.
  await one.ready(30_000);

  const backup = `backup ${pathOf('partial')} -e ${clientAddress} --timeout 5s`;
  assert.match(await type(backup, 7), /cannot back up the slots \d+-\d+ of the keyspace a: .*--skip-unavailable/);
  assert.match(await type(`${backup} --skip-unavailable`), /^The keyspace a lacks the slots \d+-\d+/m);
  assert.match(await type(`${recover} --plan`), /^ +\d+ +\d+-\d+ +3 +- +none\n[^]*use --from BACKUP/m);
  assert.match(await type(`${recover} --yes`, 1), /no usable copy has survived/);
  assert.match(await type(`${recover} --yes --from ${pathOf('partial')}`, 1), /partial lacks them/);
  assert.match(await type(`${recover} --from ${pathOf('whole')}`, 2, 'b\n'), /removes node 3 [^]*nothing was changed/);
  assert.match(await type(`${recover} --from ${pathOf('whole')}`, 0, 'a\n'), /^ok, recovered the slots \d+-\d+/m);
  assert.equal(await countOf(one), keys.length);

  await one.cluster.keyspaces.drop('a');
  const restore = `keyspace restore ${pathOf('partial')} a -e ${clientAddress}`;
  assert.match(await type(restore, 1), /nothing was restored, because slots are missing/);
  assert.match(await type(`${restore} --allow-missing`), /4 shards\n {2}empty: slots \d+-\d+/);
  assert.equal(await countOf(one), kept.length);
  await one.keyspace('a').put(key, key, { lease });
  await one.cluster.keyspaces.drop('a');
  assert.match(await type(`${restore} --with ${pathOf('whole')}`), /^ {2}from .*whole: slots/m);
  assert.equal(await countOf(one), keys.length);
});

test('a backup from before a split fills the slots of lost children, and unequal shards are restored', async (t) => {
  const { nodes, clientAddress, pathOf } = await threeNodes(t);
  const [one, , three] = nodes;
  const { keyspaces } = one.cluster;
  const kvorum = (line: string) => type(`${line} -e ${clientAddress}`);
  await kvorum(`backup ${pathOf('before')}`);
  const { shards } = await keyspaces.describe('a');
  const { firstSlot } = shards.find(({ replicas }) => replicas.includes(3)) ?? assert.fail();
  // Only this shard exceeds the limit, and neither of its halves.
  for (const first of [firstSlot, firstSlot + 2_048]) {
    const key = keys.find((each) => slotOf(each) >> 11 === first >> 11) ?? assert.fail();
    await one.keyspace('a').put(key, new Uint8Array(7_000));
  }
  await kvorum('keyspace alter a --split-at 12KiB');
  await kvorum('rebalance --wait');
  await three.close();
  await one.ready(30_000);
  await kvorum(`backup ${pathOf('after')} --timeout 5s --skip-unavailable`);
  const state = async () => {
    const { keys: count, shards: now, splitAtBytes } = await keyspaces.describe('a');
    return [count, now.length, splitAtBytes];
  };
  await kvorum(`recover --keyspace a --yes --from ${pathOf('before')}`);
  assert.deepEqual(await state(), [keys.length, 5, 12_288]);
  await keyspaces.drop('a');
  await kvorum(`keyspace restore ${pathOf('after')} a --with ${pathOf('before')}`);
  assert.deepEqual(await state(), [keys.length, 5, 12_288]);
});

test('the offline recover joins the shards of all survivors, and names the slots that none has', async (t) => {
  const { nodes, peers, clientAddress, pathOf, kept } = await threeNodes(t);
  await Promise.all(nodes.map((node) => node.close()));
  const plan = await type(`recover --plan --data-dir ${pathOf(1)}`);
  assert.match(
    plan,
    /^The keyspace a will lack the slots \d+-\d+: no given directory has a usable copy; it was on node 3/m,
  );
  const done = await type(lineIn(plan, /^To recover: (.*)$/m));
  const saved = await type(`recover --save ${pathOf('saved')} --data-dir ${pathOf(2)}`);
  const gossipAddress = `127.0.0.1:${(await freePorts(1))[0]}`;
  const node = await serve(t, { dataDir: pathOf(1), clientAddress, peerAddress: peers[1], gossipAddress });
  await node.ready(30_000);
  const restore = `${lineIn(done, /^ {2}(kvorum keyspace restore .*)$/m)} ${lineIn(saved, /^ {2}(--with .*)$/m)}`;
  assert.match(await type(restore, 1), /add --allow-missing/);
  await type(`${restore} --allow-missing`);
  assert.equal(await countOf(node), kept.length);
  assert.equal((await node.cluster.keyspaces.describe('a')).shards.length, 4);
});

test('the flags of the two kinds of recovery do not mix', async () => {
  const lines = [
    '',
    ' --keyspace a --data-dir d',
    ' --keyspace a --apply',
    ' --keyspace a --from f --empty',
    ' --plan --data-dir d --empty',
  ];
  for (const flags of lines) await type(`recover${flags}`, 2);
});
