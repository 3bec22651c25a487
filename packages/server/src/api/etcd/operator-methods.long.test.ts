import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import type { NodeStatus } from '../../service/kv-service.js';
import { verifyBackup } from '../../storage/snapshots/verify-backup.js';
import { freePorts } from '../../testing/free-ports.js';
import { temporaryDirectory } from '../../testing/temporary-directory.js';
import { clientAddressOf } from './cluster.js';
import { linesOf, post, type Reachable, refusal, send, startEtcdNode } from './testing/gateway-client.js';

const text = (letters: string): Uint8Array => new TextEncoder().encode(letters);

test('a wildcard in a client address is replaced by a host that works', () => {
  const cases = [
    ['10.0.0.1:1', true, 'proxy:9', '10.0.0.1:1'],
    ['0.0.0.0:1', true, 'proxy:9', 'proxy:9'],
    ['0.0.0.0:1', true, 'no/address', 'peer:1'],
    ['[::]:1', false, 'proxy:9', 'peer:1'],
    [undefined, true, 'proxy:9', undefined],
  ] as const;
  for (const [clientAddress, isSelf, authority, expected] of cases)
    assert.equal(clientAddressOf({ clientAddress, peerAddress: 'peer:2', isSelf }, authority), expected);
});

test('members are listed, lead, are promoted and removed', async (t) => {
  const [seed, ...others] = (await freePorts(4)).map((port) => `127.0.0.1:${port}`);
  const leader = await startEtcdNode(t, { gossipAddress: seed ?? '', bootstrap: true });
  const all = [leader];
  for (const gossipAddress of others) all.push(await startEtcdNode(t, { gossipAddress, join: [seed ?? ''] }));
  const isSettled = ({ members }: NodeStatus): boolean =>
    members.filter(({ membership }) => membership === 'voter').length === 3 &&
    members.filter(({ clientAddress }) => clientAddress !== undefined).length === 4;
  await waitFor(() => all.every((node) => isSettled(node.status())) || undefined, 'three voters', {
    timeoutMs: 60_000,
  });
  const other = (kind: string) =>
    all.slice(1).find((node) => node.status().members.some(({ isSelf, membership }) => isSelf && membership === kind));
  const [follower, learner] = [other('voter') ?? assert.fail(), other('learner') ?? assert.fail()];
  const idOf = (node: typeof leader): string => String(node.status().nodeId);
  const members = all.map((node) => ({
    ID: idOf(node),
    name: `node-${idOf(node)}`,
    peerURLs: [`http://${node.status().peerAddress}`],
    clientURLs: [`http://${node.clientAddress}`],
    ...(node === learner && { isLearner: true }),
  }));
  assert.deepEqual((await post(follower, 'cluster/member/list', { linearizable: true })).body, { members });
  const { header, leader: leaderId, version } = JSON.parse(await (await send(follower, 'maintenance/status')).text());
  assert.deepEqual([header.member_id, leaderId, version], [idOf(follower), idOf(leader), '3.7.0']);
  assert.equal(header.cluster_id, BigInt(`0x${leader.status().clusterId}`).toString());
  assert.equal((await post(learner, 'maintenance/status')).body['isLearner'], true);

  const move = (at: Reachable, targetID: string) => post(at, 'maintenance/transfer-leadership', { targetID });
  assert.deepEqual(await move(follower, idOf(follower)), refusal(400, 9, 'not leader'));
  assert.deepEqual(await move(leader, idOf(learner)), refusal(400, 9, 'bad leader transferee'));
  assert.deepEqual(await move(leader, idOf(follower)), { status: 200, body: {} });
  const moved = (await post(leader, 'maintenance/status')).body;
  assert.deepEqual([moved['leader'], Number(moved['raftTerm']) > Number(header.raft_term)], [idOf(follower), true]);

  const change = (name: string, ID: string) => post(follower, `cluster/member/${name}`, { ID });
  assert.deepEqual(await change('promote', idOf(leader)), refusal(400, 9, 'can only promote a learner member'));
  assert.deepEqual(await change('remove', '18446744073709551615'), refusal(404, 5, 'member not found'));
  assert.equal((await change('promote', idOf(learner))).status, 200);
  assert.equal(follower.status().members.find(({ nodeId }) => `${nodeId}` === idOf(learner))?.membership, 'voter');
  const { body } = await change('remove', idOf(leader));
  const left = members.filter(({ ID }) => ID !== idOf(leader)).map(({ isLearner: _, ...member }) => member);
  assert.deepEqual(body, { members: left });
});

test('methods that kvorum does not need do nothing, or name its command', async (t) => {
  const node = await startEtcdNode(t);
  for (const path of ['maintenance/defragment', 'maintenance/alarm'])
    assert.deepEqual(await post(node, path), { status: 200, body: {} });
  const disarm = (memberID: number) => post(node, 'maintenance/alarm', { action: 2, alarm: 1, memberID });
  for (const memberID of [0, 1]) assert.deepEqual(await disarm(memberID), { status: 200, body: {} });
  assert.equal((await disarm(2)).status, 501, 'the alarms of other nodes are not known');
  const { hash } = (await post(node, 'maintenance/hashkv')).body;
  assert.deepEqual(await post(node, 'maintenance/hash'), { status: 200, body: { hash } });
  for (const path of ['alarm', 'downgrade', '../cluster/member/add', '../cluster/member/update']) {
    const { status, body } = await post(node, `maintenance/${path}`, { action: 1 });
    assert.deepEqual([status, body['code']], [501, 12]);
    assert.match(String(body['message']), /^kvorum does not support .*: kvorum \w+/);
  }
});

test('a full disk raises the alarm NOSPACE, and refuses puts but not deletes', async (t) => {
  const dataDir = await temporaryDirectory();
  const node = await startEtcdNode(t, { storage: 'disk', dataDir, diskReserveBytes: 2 ** 40 });
  assert.deepEqual(await post(node, 'kv/put', { key: 'YQ' }), refusal(429, 8, 'mvcc: database space exceeded'));
  assert.deepEqual(await post(node, 'kv/deleterange', { key: 'YQ' }), { status: 200, body: {} });
  assert.deepEqual((await post(node, 'maintenance/alarm')).body, { alarms: [{ memberID: '1', alarm: 'NOSPACE' }] });
  assert.deepEqual((await post(node, 'maintenance/status')).body['errors'], ['memberID:1 alarm:NOSPACE']);
  assert.equal((await post(node, 'maintenance/alarm', { action: 2, alarm: 1, memberID: 1 })).status, 501);
});

test('a snapshot is a backup with the ending that etcdctl checks, with and without other keyspaces', async (t) => {
  const node = await startEtcdNode(t);
  await node.kv.put(text('large'), new Uint8Array(600_000));
  for (const keyspaces of [['default'], ['default', 'more']]) {
    if (keyspaces.includes('more')) await node.cluster.keyspaces.create('more', { replicas: 1 });
    const results = [];
    for await (const line of linesOf(await send(node, 'maintenance/snapshot'))) results.push(JSON.parse(line).result);
    assert.deepEqual(
      results.map((result) => 'remaining_bytes' in result),
      results.map((_, at) => at < results.length - 1),
    );
    const file = Buffer.concat(results.map(({ blob }) => Buffer.from(blob, 'base64')));
    assert.equal(file.length % 512, 32);
    assert.deepEqual(file.subarray(-32), createHash('sha256').update(file.subarray(0, -32)).digest());
    const content = await verifyBackup(Readable.from([file]));
    assert.deepEqual([content.revision, content.keyspaces.map(({ name }) => name)], [2, keyspaces]);
    const changed = Buffer.concat([file.subarray(0, -1), Uint8Array.of(~(file.at(-1) ?? 0))]);
    for (const damaged of [file.subarray(0, -1), changed, Buffer.concat([file, text('x')])])
      await assert.rejects(verifyBackup(Readable.from([damaged])), { name: 'SnapshotError' });
  }
});
