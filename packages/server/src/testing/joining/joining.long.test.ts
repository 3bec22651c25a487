import assert from 'node:assert/strict';
import { test } from 'node:test';
import { wishToLeaveOnStop } from '../../registry/leave-on-stop.js';
import { RegistryStore } from '../../registry/registry-store.js';
import { silentLog } from '../../env/silent-log.js';
import type { Server } from '../../node/server.js';
import { NodeFailedError } from '../../node/errors.js';
import { writeCorruption } from '../../storage/stores/corruption-mark.js';
import { DataDirectoryError } from '../../storage/directory/data-directory.js';
import { DEAD_NODE_GRACE_MS, hideLinks, inWorld, votersOf } from './joining-world.js';

const text = (bytes: Uint8Array | undefined) => (bytes === undefined ? undefined : new TextDecoder().decode(bytes));

test('four nodes that expect three create one cluster, which accepts writes when three of them vote', () =>
  inWorld(async (world) => {
    const all = { join: '10.0.0.1,10.0.0.2,10.0.0.3,10.0.0.4', bootstrapExpect: 3 };
    const early = world.machine(2).start(all);
    await world.pass(3000);
    assert.equal(early.node, undefined);
    assert.ok(
      world.lines.some((line) =>
        line.includes('no cluster found yet; to create a cluster, 3 nodes must run; running so far: 1'),
      ),
    );
    for (const number of [1, 3, 4]) world.machine(number).start(all);
    const nodes = () => [1, 2, 3, 4].flatMap((number) => world.machine(number).life?.node ?? []);
    await world.until(() => nodes().length === 4, 'four nodes');
    assert.equal(new Set(nodes().map((node) => node.status().clusterId)).size, 1);
    assert.deepEqual(new Set(nodes().map((node) => node.status().nodeId)), new Set([1, 2, 3, 4]));
    for (const node of nodes()) await world.drive(node.ready(20_000));
    const [first] = nodes();
    assert.ok(first !== undefined);
    assert.equal(votersOf(first).length, 3);
    await world.drive(first.put('key', 'value'));
  }));

test('a new cluster is ready as soon as its members can be changed', () =>
  inWorld(async (world) => {
    const node = await world.start(1, { bootstrap: true });
    await world.until(() => node.status().isReady, 'readiness');
    await world.drive(node.cluster.setWantedVoters(1));
    await world.drive(node.cluster.unpin(1));
  }));

test('a new cluster refuses writes, and says so, until it has its first voters', () =>
  inWorld(async (world) => {
    const all = { join: '10.0.0.1', bootstrapExpect: 3 };
    for (const number of [1, 2, 3]) world.machine(number).start(all);
    await world.until(() => [1, 2, 3].some((number) => world.machine(number).life?.node !== undefined), 'a node');
    const node = [1, 2, 3].map((number) => world.machine(number).life?.node).find((one) => one !== undefined);
    assert.ok(node !== undefined);
    await assert.rejects(
      world.drive(node.put('key', 'value')),
      /accepts no writes until it has 3 running nodes in total/,
    );
    assert.equal(node.status().isReady, false);
    await world.drive(node.ready(20_000));
    await world.drive(node.put('key', 'value'));
  }));

test('if fewer voters are wanted meanwhile, a new cluster does not wait for more', () =>
  inWorld(async (world) => {
    const all = { join: '10.0.0.1', bootstrapExpect: 3 };
    for (const number of [1, 2, 3]) world.machine(number).start(all);
    const nodes = () => [1, 2, 3].flatMap((number) => world.machine(number).life?.node ?? []);
    await world.until(() => nodes().length > 0, 'a node');
    const [first] = nodes();
    assert.ok(first !== undefined);
    await world.until(() => first.status().members.length > 1, 'a registry');
    await world.drive(first.cluster.setWantedVoters(1));
    await world.until(() => first.status().isReady, 'a cluster that takes writes');
    await world.drive(first.put('key', 'value'));
  }));

test('a node that was replaced while it was away joins as a new one, and keeps its old data separately', () =>
  inWorld(async (world) => {
    const [first, second] = await world.cluster(4);
    assert.ok(first !== undefined && second !== undefined);
    await world.drive(first.put('key', 'value'));
    const { nodeId } = second.status();
    await world.machine(2).stop();
    await world.until(() => !votersOf(first).includes(nodeId) && votersOf(first).length === 3, 'a new voter');
    await world.drive(first.cluster.remove(nodeId));
    const again = await world.start(2, { join: '10.0.0.1' });
    assert.ok(world.lines.some((line) => line.includes('this node was removed from the cluster while it was stopped')));
    assert.equal(again.status().nodeId, 5);
    await world.drive(again.ready(20_000));
    assert.equal(text((await world.drive(again.get('key'))).kv?.value), 'value');
    const isApart = () => world.lines.some((line) => line.includes('the old data of this node is no longer needed'));
    await world.until(isApart, 'the old data to be moved');
    await world.machine(2).stop();
    const lifted = await world.start(2, { join: '10.0.0.1' });
    assert.equal(lifted.status().nodeId, 5);
    const names = await world.drive(world.machine(2).disk.list('data'));
    assert.ok(!names.includes('next') && names.some((name) => /^removed-[-0-9]+$/.test(name)), names.join());
    await world.drive(lifted.ready(20_000));
    assert.equal(text((await world.drive(lifted.get('key'))).kv?.value), 'value');
  }));

test('a learner by option never votes, whatever happens, until an operator promotes it', () =>
  inWorld(async (world) => {
    const [first, second] = await world.cluster(3);
    assert.ok(first !== undefined && second !== undefined);
    const replica = await world.start(4, { join: '10.0.0.1', role: 'learner' });
    await world.drive(replica.ready(20_000));
    await world.drive(first.put('key', 'value'));
    assert.equal(text((await world.drive(replica.get('key'))).kv?.value), 'value');
    const fourth = async () => (await first.cluster.members()).members.find(({ nodeId }) => nodeId === 4);
    assert.equal((await fourth())?.pin, 'learner');
    world.machine(3).kill();
    await world.pass(3 * DEAD_NODE_GRACE_MS);
    assert.equal(votersOf(first).join(), '1,2,3');
    const seat = first.cluster.promote(4);
    await world.drive(seat);
    assert.equal(votersOf(first).join(), '1,2,4');
    await world.machine(4).stop();
    await world.start(4, { join: '10.0.0.1', role: 'learner' });
    await world.pass(1000);
    assert.equal((await fourth())?.pin, 'voter', 'what an operator says stands');
  }));

test('a node that an operator removes stops and says why', () =>
  inWorld(async (world) => {
    const [first, , , fourth] = await world.cluster(4);
    assert.ok(first !== undefined && fourth !== undefined);
    const { life } = world.machine(4);
    // A node that is removed before it has met a leader counts as having been away.
    await world.until(() => life?.shards?.hasHadLeader === true, 'a leader');
    await world.drive(first.cluster.remove(fourth.status().nodeId));
    await world.until(() => life?.failure !== undefined, 'its end');
    assert.ok(life?.failure instanceof NodeFailedError);
    assert.deepEqual([life.failure.kind, life.failure.removal], ['removed', 'operator']);
    const late = fourth.keyspace('orders').get(new Uint8Array(1));
    await assert.rejects(world.drive(late), { code: 'STOPPED', message: /^the node is stopping/ });
  }));

test('a node that was admitted, and removed before it had started, joins as a new one', () =>
  inWorld(async (world) => {
    const [first] = await world.cluster(1);
    assert.ok(first !== undefined);
    world.machine(2).start({ join: '10.0.0.1' });
    const memberIds = () => first.status().members.map(({ nodeId }) => nodeId);
    await world.until(() => memberIds().includes(2), 'the row of node 2');
    world.machine(2).kill();
    // As if it had never heard of that.
    const disk = world.machine(2).disk.afterProcess();
    for (const name of ['IDENTITY', 'NODES']) await disk.remove(`data/${name}`);
    world.machine(2).disk = disk;
    await world.drive(first.cluster.remove(2));
    const second = await world.start(2, { join: '10.0.0.1' });
    assert.equal(second.status().nodeId, 3);
    await world.drive(second.ready(20_000));
  }));

test('leaveOnStop leaves if another node can replace this one; otherwise the node only stops', () =>
  inWorld(async (world) => {
    const [first, second] = await world.cluster(4, { leaveOnStop: true });
    assert.ok(first !== undefined && second !== undefined);
    const id = second.status().nodeId;
    await world.machine(2).stop();
    await world.until(() => votersOf(first).length === 3 && !votersOf(first).includes(id), 'three other voters');
    const { removed } = await first.cluster.members();
    assert.deepEqual(
      removed.map(({ nodeId, why }) => [nodeId, why]),
      [[id, 'left']],
    );
    await world.machine(3).stop();
    assert.ok(
      world.lines.some((line) =>
        line.includes(
          'this node could not leave the cluster before it stopped, so it is still a member. To keep it, start it again; to drop it, run kvorum remove',
        ),
      ),
    );
    assert.equal((await first.cluster.members()).removed.length, 1);
  }));

test('if leaveOnStop does not succeed in time, the node stays a member, and returns as itself', (t) =>
  inWorld(async (world) => {
    const [first, second] = await world.cluster(4, { leaveOnStop: true });
    assert.ok(first !== undefined && second !== undefined);
    const { nodeId } = second.status();
    assert.deepEqual(
      first.status().shards.map(({ role }) => role),
      ['leader', 'leader'],
    );
    // The stopping node can reach the spare, but the leader cannot, and knows no better leader.
    hideLinks(t, 2, 3);
    for (const [from, to] of [
      ['10.0.0.1', '10.0.0.4'],
      ['10.0.0.4', '10.0.0.1'],
    ] as const) {
      world.network.cut(from, to);
    }
    const startMs = world.clock.nowMs();
    await world.machine(2).stop();
    assert.ok(world.clock.nowMs() - startMs >= 15_000);
    assert.ok(
      world.lines.some((line) =>
        line.includes(
          'this node could not leave the cluster before it stopped, so it is still a member. To keep it, start it again; to drop it, run kvorum remove',
        ),
      ),
    );
    world.network.heal();
    await world.pass(DEAD_NODE_GRACE_MS / 2);
    const { members, removed } = await first.cluster.members();
    assert.deepEqual([members.find((member) => member.nodeId === nodeId)?.state, removed], ['active', []]);
    assert.equal((await world.start(2, {})).status().nodeId, nodeId);
  }));

test('an interrupted stop does not leave the node marked as leaving; a removal by an operator stays for now', () =>
  inWorld(async (world) => {
    const [first, second, third] = await world.cluster(3);
    const shards = world.machine(1).life?.shards;
    assert.ok(first !== undefined && second !== undefined && third !== undefined && shards !== undefined);
    const deps = { clock: world.clock, log: silentLog, shard: shards.requests(0) };
    const registry = new RegistryStore(deps, { timeoutMs: 2000 });
    const stateOf = (node: Server) => registry.local().nodes.get(node.status().nodeId)?.state;
    await world.machine(2).stop();
    await world.drive(registry.update(second.status().nodeId, wishToLeaveOnStop));
    await world.drive(registry.update(third.status().nodeId, { state: 'leaving' }));
    assert.deepEqual([stateOf(second), stateOf(third)], ['leaving', 'leaving']);
    await world.start(2, {});
    await world.until(() => stateOf(second) === 'active', 'the wish to be taken back');
    assert.equal(stateOf(third), 'leaving');
    await world.until(() => stateOf(third) === 'active', 'the end of a leave for which there is no spare');
  }));

test('a node with damaged data joins anew beside it; the data moves away when the node is replaced', () =>
  inWorld(async (world) => {
    const [first, second] = await world.cluster(4);
    assert.ok(first !== undefined && second !== undefined);
    for (let i = 0; i < 20; i += 1) await world.drive(first.put(`key-${i}`, 'value'));
    const { nodeId } = second.status();
    await world.machine(2).stop();
    await world.machine(2).damageLog();
    // Its own list of nodes is enough, without options.
    const again = await world.start(2, {});
    assert.ok(
      world.lines.some((line) => line.includes('the data of this node is damaged, so it rejoins with a new id')),
    );
    assert.equal(again.status().nodeId, 5);
    await world.drive(again.ready(20_000));
    const isOver = () => world.lines.some((line) => line.includes('the old data of this node is no longer needed'));
    await world.until(isOver, 'the old data to be moved');
    const { removed } = await first.cluster.members();
    assert.deepEqual(
      removed.map((row) => [row.nodeId, row.why]),
      [[nodeId, 'replaced']],
    );
    assert.equal(votersOf(first).length, 3);
  }));

test('a damaged node that cannot start anew because its disk fails says so, and does it at its next start', () =>
  inWorld(async (world) => {
    await world.cluster(3);
    await world.machine(2).stop();
    await world.machine(2).damageLog();
    const { disk } = world.machine(2);
    const { capacityBytes } = disk;
    disk.capacityBytes = 0;
    await assert.rejects(
      world.start(2, {}),
      (error) =>
        error instanceof DataDirectoryError && error.code === 'DATA_DIR_UNUSABLE' && /ENOSPC/.test(error.message),
    );
    world.machine(2).kill();
    world.machine(2).disk.capacityBytes = capacityBytes;
    assert.equal((await world.start(2, {})).status().nodeId, 4);
  }));

test('a node whose new start is damaged as well returns once more, and no data is lost', () =>
  inWorld(async (world) => {
    const [first] = await world.cluster(3);
    assert.ok(first !== undefined);
    const fill = async () => {
      for (let i = 0; i < 20; i += 1) await world.drive(first.put(`key-${i}`, 'value'));
    };
    await fill();
    // It is not replaced while there is no other learner, so the old data stays.
    await world.machine(2).stop();
    await world.machine(2).damageLog();
    const again = await world.start(2, { role: 'learner', join: '10.0.0.1' });
    assert.equal(again.status().nodeId, 4);
    await world.drive(again.ready(20_000));
    await fill();
    await world.machine(2).stop();
    await world.machine(2).damageLog('data/next');
    const names = async () => [...(await world.machine(2).disk.afterProcess().list('data'))].sort().join();
    const rest = world.machine(2).disk.afterProcess();
    const copies = ['damaged-1', 'damaged-2', 'damaged-3'].map((name) => `data/${name}`);
    for (const copy of copies) await rest.makeDir(copy);
    await assert.rejects(world.start(2, {}), {
      code: 'DATA_DIR_DAMAGED',
      message:
        /is damaged again \(earlier damaged copies: damaged-1, damaged-2, damaged-3\)\. The disk may be broken: start the node with/,
    });
    for (const copy of copies) await rest.remove(copy);
    const third = await world.start(2, {});
    assert.equal(third.status().nodeId, 5);
    await world.drive(third.ready(20_000));
    await world.until(() => votersOf(first).join() === '1,3,5', 'its old seat');
    const moved = () =>
      world.lines.filter((line) => line.includes('the old data of this node is no longer needed')).length === 2;
    await world.until(moved, 'both copies to be moved');
    assert.match(await names(), /^\.gitignore,next,removed-[-0-9]+,removed-[-0-9]+$/);
    assert.equal(text((await world.drive(third.get('key-7'))).kv?.value), 'value');
  }));

test('a node with a corrupt replica stops, and joins anew at its next start', () =>
  inWorld(async (world) => {
    const [first] = await world.cluster(4);
    assert.ok(first !== undefined);
    const { life, disk } = world.machine(3);
    const corruption = { cause: 'minority', index: 7, detail: 'staged' } as const;
    const shard = life?.shards?.shard(1);
    assert.ok(shard !== undefined);
    await world.machine(3).stop();
    const rest = disk.afterProcess();
    await writeCorruption({ disk: rest }, 'data/shards/shard-1/CORRUPT', 1, corruption);
    const again = await world.start(3, { join: '10.0.0.1' });
    assert.equal(again.status().nodeId, 5);
    await world.drive(again.ready(20_000));
  }));

test('a wiped node is a new one, and its former identity is replaced after the grace time', () =>
  inWorld(async (world) => {
    const [first] = await world.cluster(3);
    assert.ok(first !== undefined);
    world.machine(2).wipe();
    const again = await world.start(2, { join: '10.0.0.1,10.0.0.3' });
    assert.equal(again.status().nodeId, 4);
    await world.until(() => votersOf(first).join() === '1,3,4', 'the seat to go to the new node');
  }));

test('a machine that is a new node at each start does not fill the cluster with its former nodes', () =>
  inWorld(async (world) => {
    const [first] = await world.cluster(3);
    assert.ok(first !== undefined);
    for (const nodeId of [4, 5, 6]) {
      world.machine(4).wipe();
      assert.equal((await world.start(4, { join: '10.0.0.1' })).status().nodeId, nodeId);
    }
    const ids = () => first.status().members.map((member) => member.nodeId);
    await world.until(() => ids().join() === '1,2,3,6', 'the others to go');
  }));

const forgetful: Record<string, readonly string[]> = {
  'the files of its log': ['wal/*'],
  'identity, log and stores': ['IDENTITY', 'wal', 'shards'],
  'its identity': ['IDENTITY'],
};
for (const [lost, names] of Object.entries(forgetful)) {
  test(`a voter that has lost ${lost} never votes under its old id: it joins as a new node`, () =>
    inWorld(async (world) => {
      const [first, second] = await world.cluster(4);
      assert.ok(first !== undefined && second !== undefined);
      await world.drive(first.put('key', 'value'));
      const { nodeId } = second.status();
      await world.machine(2).stop();
      const disk = world.machine(2).disk.afterProcess();
      for (const name of names) {
        const folder = name.endsWith('/*') ? `data/${name.slice(0, -2)}` : undefined;
        const paths = folder ? (await disk.list(folder)).map((file) => `${folder}/${file}`) : [`data/${name}`];
        for (const path of paths) await disk.remove(path);
      }
      const again = await world.start(2, { join: '10.0.0.1,10.0.0.3' });
      assert.equal(again.status().nodeId, 5);
      await world.drive(again.ready(20_000));
      // It has reported whose data it replaces, so that node is replaced at once, not after the grace time.
      await world.until(
        () => world.lines.some((line) => line.includes('the old data of this node is no longer needed')),
        'the old data',
      );
      const { removed } = await first.cluster.members();
      assert.deepEqual(
        removed.map((row) => [row.nodeId, row.why]),
        [[nodeId, 'replaced']],
      );
    }));
}

test('a damaged node that knows no others refuses to start, and leaves its data unchanged', () =>
  inWorld(async (world) => {
    const [first] = await world.cluster(1);
    assert.ok(first !== undefined);
    for (let i = 0; i < 20; i += 1) await world.drive(first.put(`key-${i}`, 'value'));
    await world.machine(1).stop();
    await world.machine(1).damageLog();
    await assert.rejects(world.start(1, { bootstrap: true }), { kind: 'damaged' });
    assert.ok(!(await world.machine(1).disk.afterProcess().list('data')).includes('next'));
  }));
