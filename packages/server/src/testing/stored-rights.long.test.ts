/** The store of users and rights in whole clusters; in virtual time, but for the recovery. */
import assert from 'node:assert/strict';
import { createReadStream } from 'node:fs';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { RegistryShard } from '../registry/registry-shard.js';
import type { Server } from '../node/server.js';
import { type StartOptions, startServer } from '../node/start.js';
import { applyRecovery } from '../recovery/recover.js';
import type { RightsChange } from '../rights/changes.js';
import { ACKNOWLEDGE_MS } from '../rights/local-rights.js';
import type { Rights } from '../rights/rights.js';
import { LOGGED_CHANGES_MAX, type RightsStore } from '../rights/rights-store.js';
import { verifyBackup } from '../storage/snapshots/verify-backup.js';
import { PROTOCOL_MIN } from '../transport/handshake-codec.js';
import { fastTimings, startCluster } from './cluster.js';
import { inWorld, type JoiningWorld } from './joining/joining-world.js';

const TRUSTED = { passwordHash: 'secret-hash', trustNetwork: true };
const JOIN = { join: '10.0.0.1' };
const key = new TextEncoder().encode('key');
const content = ({ isEnabled, users, usersById, roles, tokens }: Rights) => [
  isEnabled,
  users,
  usersById,
  roles,
  tokens,
];
const isOpen = (store: RightsStore | undefined): boolean => store?.local().isEnabled === false;

function storeOf(world: JoiningWorld, number: number): RightsStore {
  const store = world.machine(number).life?.rights;
  assert.ok(store !== undefined);
  return store;
}

function isolate({ network }: JoiningWorld, number: number): void {
  for (const other of [1, 2, 3, 4].filter((one) => one !== number)) {
    network.cut(`10.0.0.${number}`, `10.0.0.${other}`);
    network.cut(`10.0.0.${other}`, `10.0.0.${number}`);
  }
}

/** Turns rights on, with one of each thing, and a grant in the keyspace `a`. */
async function fill(node: Server, store: RightsStore): Promise<Rights> {
  await node.cluster.keyspaces.create('a');
  await store.enable(TRUSTED);
  const changes: readonly RightsChange[] = [
    { kind: 'addRole', role: 'app' },
    { kind: 'grantAbility', role: 'app', ability: 'observe' },
    { kind: 'grant', role: 'app', keyspace: 'a', start: key, end: undefined, permission: 'read' },
    { kind: 'addUser', user: 'ann', passwordHash: 'secret-hash', roles: ['app'] },
    { kind: 'addToken', user: 'ann', token: 'ci', hash: 'secret-hash' },
  ];
  for (const change of changes) await store.change(change);
  return store.local();
}

function grantsOfApp(store: RightsStore): number {
  const role = store.local().roles.get('app');
  return role === undefined ? -1 : store.grantsOf(role).length;
}

async function withPassword(world: JoiningWorld, number: number, password: string): Promise<StartOptions> {
  const machine = world.machine(number);
  machine.disk = machine.disk.afterProcess();
  await machine.disk.placeFile('root.txt', Buffer.from(password));
  return { rootPasswordFile: 'root.txt' };
}

test('changes through all nodes at once are all kept, also if answers are lost', () =>
  inWorld(async (world) => {
    await world.cluster(3);
    const stores = [1, 2, 3].map((number) => storeOf(world, number));
    let isDone = false;
    const adding = stores.flatMap((store, at) =>
      Array.from({ length: 40 }, async (_, number) => {
        const user = `user-${at}-${number}`;
        await store.change({ kind: 'addUser', user, passwordHash: 'secret-hash' }, { name: 'ann' });
        for (const other of stores) assert.ok(other.local().users.has(user), 'every node has it');
      }),
    );
    const all = Promise.all(adding).finally(() => (isDone = true));
    all.catch(() => undefined);
    for (let round = 0; round < 40 && !isDone; round += 1) {
      await world.steps(7 + (round % 5));
      world.network.resetLink('10.0.0.1', `10.0.0.${2 + (round % 2)}`);
    }
    await world.drive(all);
    assert.equal(storeOf(world, 3).local().usersById.size, 120);
    assert.equal(world.lines.filter((line) => line === '10.0.0.2: a user was added').length, LOGGED_CHANGES_MAX);
    await world.machine(2).stop();
    const summary = world.lines.indexOf('10.0.0.2: further changes of users and rights were made');
    assert.deepEqual(world.fields[summary], { event: 'rightsChanged', changes: 40 - LOGGED_CHANGES_MAX });
    assert.doesNotMatch(JSON.stringify([world.lines, world.fields]), /secret/);
  }));

for (const timings of [{}, { heartbeatMs: 1_000, electionTimeoutMs: 5_000, deadNodeGraceMs: 60_000 }]) {
  test(`a busy node is fresh until it is cut off, and not when a change is acknowledged without it: ${JSON.stringify(timings)}`, () =>
    inWorld(async (world) => {
      await world.cluster(3, timings);
      const [one, three] = [storeOf(world, 1), storeOf(world, 3)];
      await world.drive(one.enable(TRUSTED));
      await world.drive(three.whenFresh(1_000));
      for (let ms = 0; ms < 6_000; ms += 100) {
        assert.ok(three.isFresh());
        await world.pass(100);
      }
      isolate(world, 3);
      const startMs = world.clock.nowMs();
      const isFresh = await world.drive(one.change({ kind: 'addUser', user: 'ann' }).then(() => three.isFresh()));
      const tookMs = world.clock.nowMs() - startMs;
      assert.ok(tookMs >= ACKNOWLEDGE_MS && tookMs < ACKNOWLEDGE_MS + 200, `${tookMs}`);
      assert.deepEqual([isFresh, three.local().users.has('ann')], [false, false]);
      await assert.rejects(world.drive(three.whenFresh(100)), { code: 'UNAVAILABLE', message: /cannot check rights/ });
      world.network.heal();
      await world.drive(three.whenFresh(30_000));
      assert.ok(three.local().users.has('ann'));
    }));
}

test('rights are turned on only with all nodes, which then stay closed after a power failure', () =>
  inWorld(async (world) => {
    const options = { deadNodeGraceMs: 60_000 };
    const [first] = await world.cluster(3, options);
    assert.ok(first !== undefined);
    const one = storeOf(world, 1);
    // The nodes have the option trustNetwork, so root need not say it again.
    const enable = () => world.drive(one.enable({ passwordHash: 'secret-hash' }));

    await world.machine(3).stop();
    await assert.rejects(enable(), {
      message: /^rights stay off, because no answer came from node 3 \(10.0.0.3:2380\),/,
    });
    isolate(world, 3);
    await world.start(3, options);
    assert.ok(isOpen(storeOf(world, 3)) && storeOf(world, 3).isFresh(), 'without rights, it needs no quorum');
    world.network.heal();
    await world.pass(1_000);

    const end = one.onChange(() => isolate(world, 3));
    await assert.rejects(enable(), { message: /^rights are on, but no confirmation came from node 3 / });
    end();
    world.network.heal();
    assert.deepEqual(await enable(), { wasEnabled: true });
    for (const number of [1, 2, 3]) world.machine(number).cut();
    for (const number of [1, 2, 3]) isolate(world, number);
    for (const number of [1, 2, 3]) {
      await world.start(number, options);
      const store = storeOf(world, number);
      assert.deepEqual([store.local().isEnabled, store.local().isKnown, store.isFresh()], [true, true, false]);
      assert.deepEqual(store.warnings(), []);
      assert.match(store.suggestions().join(), /^the network is trusted .* whoever reaches a peer port/);
    }
  }));

test('a change leaves the registry as it is, and outlasts the copy of a node that was just removed', () =>
  inWorld(async (world) => {
    const [node] = await world.cluster(4);
    const shards = world.machine(1).life?.shards;
    assert.ok(node !== undefined && shards !== undefined);
    const [one, four] = [storeOf(world, 1), storeOf(world, 4)];
    await world.pass(500);
    const rows = new RegistryShard(shards.requests(0));
    const before = rows.look();
    await world.drive(one.enable(TRUSTED));
    assert.equal(rows.look(), before);
    await world.drive(four.whenFresh(1_000));
    // Not earlier: the removal would wait for its health report until its copy is old anyway.
    shards.requests(0).onChange(() => isolate(world, 4));
    await world.drive(node.cluster.remove(4));
    await world.until(() => node.status().members.length === 3, 'the removal');
    assert.ok(four.isFresh());
    assert.equal(await world.drive(one.change({ kind: 'addUser', user: 'ann' }).then(() => four.isFresh())), false);
  }));

test('rootPasswordFile closes a cluster during a rolling upgrade', () =>
  inWorld(async (world) => {
    for (const number of [1, 2, 3]) world.machine(number).protocolMax = PROTOCOL_MIN;
    await world.cluster(3);
    // The founder, too, must become ready beside an older node.
    for (const number of [1, 2, 3]) {
      await world.machine(number).stop();
      world.machine(number).protocolMax = undefined;
      const node = await world.start(number, await withPassword(world, number, 'secret'));
      await world.drive(node.ready(10_000));
    }
    await world.until(() => [1, 2, 3].every((number) => storeOf(world, number).local().users.has('root')), 'root');
  }));

test('a new node gets the rights from a snapshot, and is never open; a grant ends with its keyspace', () =>
  inWorld(async (world) => {
    const [node] = await world.cluster(1, {
      walSegmentBytes: 8192,
      logRetainBytes: 16_384,
      logRetainBytesNode: 32_768,
    });
    assert.ok(node !== undefined);
    const one = storeOf(world, 1);
    await world.drive(fill(node, one));
    for (let round = 0; round < 30; round += 1) {
      await world.drive(one.change({ kind: 'setPassword', user: 'ann', passwordHash: 'h'.repeat(3_000) }));
      await world.pass(200);
    }
    const before = one.local();
    const life = world.machine(2).start(JOIN);
    await world.until(() => !isOpen(life.rights) && life.rights?.isFresh() === true, 'the rights');
    assert.deepEqual(storeOf(world, 2).local(), before);
    assert.ok(world.fields.some((fields) => fields?.['event'] === 'snapshotInstalled'));
    assert.equal(grantsOfApp(one), 1);
    await world.drive(node.cluster.keyspaces.drop('a'));
    await world.drive(node.cluster.keyspaces.create('a'));
    assert.equal(grantsOfApp(one), 0);
    assert.equal(one.local(), before, 'changes of the registry do not build them again');
  }));

test('with rootPasswordFile a new cluster is never open; only resetRoot changes the password later', () =>
  inWorld(async (world) => {
    const first = await withPassword(world, 1, 'first');
    const lives = [1, 2, 3].map((at) => world.machine(at).start(at === 1 ? { bootstrap: true, ...first } : JOIN));
    await world.until(() => {
      assert.ok(!lives.some(({ rights }) => isOpen(rights)));
      return lives.every(({ rights, node }) => rights?.isFresh() === true && node?.status().isReady === true);
    }, 'all nodes');
    await world.pass(1_000);
    for (const resetRoot of [false, true]) {
      await world.machine(2).stop();
      await world.start(2, { ...(await withPassword(world, 2, 'second')), resetRoot });
      await world.pass(1_000);
      assert.equal(storeOf(world, 1).local().users.get('root')?.passwordNumber, resetRoot ? 2 : 1);
    }
    assert.equal(world.alarms.filter((line) => line.includes('the password of root was reset')).length, 1);
  }));

test('nodes that create a cluster together create root once', async () => {
  const peers = Object.fromEntries([1, 2, 3].map((id) => [id, `10.0.0.${id}:2380`]));
  const ways = [(nodeId: number) => ({ nodeId, peers }), () => ({ ...JOIN, bootstrapExpect: 3 })];
  for (const optionsOf of ways) {
    await inWorld(async (world) => {
      for (const at of [1, 2, 3])
        world.machine(at).start({ ...optionsOf(at), ...(await withPassword(world, at, 'secret')) });
      await world.until(() => {
        assert.ok(!world.machines.some(({ life }) => isOpen(life?.rights)));
        return world.machines.every(({ life }) => life?.node?.status().isReady === true);
      }, 'all nodes');
      assert.equal(storeOf(world, 3).local().users.get('root')?.passwordNumber, 1);
    });
  }
});

test('a restored cluster is never open, has a new signing key, and keeps the grants of its keyspaces', () =>
  inWorld(async (world) => {
    const [node] = await world.cluster(1);
    assert.ok(node !== undefined);
    const store = storeOf(world, 1);
    await world.drive(store.change({ kind: 'addUser', user: 'early' }));
    await world.drive(fill(node, store));
    // More than one section, and more than one transaction.
    const grant = { kind: 'grant', role: 'anonymous', keyspace: '', end: undefined, permission: 'read' } as const;
    const starts = Array.from({ length: 220 }, (_, at) => new Uint8Array(1_000).fill(at));
    await world.drive(Promise.all(starts.map((start) => store.change({ ...grant, start }))));
    const before = store.local();
    const backup = await world.backupOf(node);
    assert.deepEqual((await verifyBackup(Readable.from(backup))).rights, { isEnabled: true, users: 3 });
    assert.ok(!Buffer.concat(backup).includes(Buffer.from(before.signingKey ?? []).toString('base64')));
    const single = await world.drive(node.keyspace('a').backup());
    assert.ok(!Buffer.concat(await world.drive(Readable.from(single.chunks).toArray())).includes('secret'));

    await world.machine(1).stop();
    await world.machine(1).restore(backup, { bootstrap: true });
    const lives = [world.machine(1).start({ bootstrap: true }), world.machine(2).start(JOIN)];
    await world.until(() => {
      assert.ok(!lives.some(({ rights }) => isOpen(rights)));
      return lives.every(({ rights, node }) => rights?.isFresh() === true && node?.status().isReady === true);
    }, 'both nodes');
    const two = storeOf(world, 2);
    assert.deepEqual(content(two.local()), content(before));
    assert.notDeepEqual(two.local().signingKey, before.signingKey);
    await world.drive(lives[1]?.node?.restoreKeyspace('a', Readable.from(backup)) ?? assert.fail('no node'));
    assert.equal(grantsOfApp(two), 1);

    await world.drive(two.change({ kind: 'deleteUser', user: 'ann' }));
    await world.machine(1).stop();
    await world.start(1, {});
    await world.pass(1_000);
    assert.equal(storeOf(world, 1).local().users.has('ann'), false, 'the backup is loaded only once');
  }));

test('rights survive the recovery from a lost majority', async (t) => {
  const stores = new Map<number, RightsStore>();
  const depsOf = (id: number) => ({ inspect: (_: unknown, store: RightsStore) => void stores.set(id, store) });
  const cluster = await startCluster(3, {}, depsOf);
  t.after(() => cluster.close());
  const [node, store] = [cluster.nodes.get(1), stores.get(1)];
  assert.ok(node !== undefined && store !== undefined);
  await Promise.all([...cluster.nodes.values()].map((one) => one.ready(30_000)));
  const before = await fill(node, store);
  await Promise.all([1, 2, 3].map((id) => cluster.stop(id)));

  const { dataDir, saved } = await applyRecovery({ dataDirs: [cluster.dataDir(1)] });
  const options = { ...fastTimings, dataDir, clientAddress: 'off', diskReserveBytes: 0 };
  const recovered = await startServer(
    { ...options, peerAddress: '127.0.0.1:0', gossipAddress: '127.0.0.1:0' },
    depsOf(0),
  );
  cluster.nodes.set(1, recovered);
  const after = stores.get(0);
  assert.ok(after !== undefined && saved !== undefined);
  assert.deepEqual(content(after.local()), content(before));
  await recovered.ready(30_000);
  await recovered.restoreKeyspace('a', createReadStream(saved.file));
  assert.equal(grantsOfApp(after), 1);
  assert.equal((await after.change({ kind: 'deleteUser', user: 'ann' })).users.size, 1);
});

test('a token that expires ends also on one that is cut off or restarts', () =>
  inWorld(async (world) => {
    await world.cluster(3);
    const one = storeOf(world, 1);
    await world.drive(one.enable(TRUSTED));
    const change = { kind: 'addToken', user: 'root', token: 'ci', hash: 'aa', ttlMs: 5_000 } as const;
    await world.drive(one.change(change));
    const counts = () => [1, 2, 3].map((number) => storeOf(world, number).local().tokens.size);
    isolate(world, 2);
    assert.deepEqual(counts(), [1, 1, 1]);
    await world.pass(5_000);
    await restart(world, 3);
    assert.equal((await world.drive(storeOf(world, 3).read())).tokens.size, 1);
    assert.deepEqual(counts(), [0, 0, 0]);
  }));

test('users and roles can have names that are not plain', () =>
  inWorld(async (world) => {
    await world.cluster(3);
    const one = storeOf(world, 1);
    const changes = [
      { kind: 'addUser', user: 'system:master' },
      { kind: 'addRole', role: 'app/readers' },
    ] as const;
    await world.drive(one.change({ kind: 'addUser', user: 'ann@example.com' }));
    for (const change of changes) await world.drive(one.change(change));
    const { users, roles } = await world.drive(storeOf(world, 3).read());
    assert.deepEqual([...users.keys()].sort(), ['ann@example.com', 'system:master']);
    assert.ok(roles.has('app/readers'));
  }));

async function restart(world: JoiningWorld, number: number): Promise<void> {
  await world.machine(number).stop();
  await world.drive((await world.start(number, {})).ready(10_000));
}
