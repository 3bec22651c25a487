/**
 * The rules that hold for every kind of shard, each on `default` and on a placed shard, in virtual time.
 *
 * Longer than 400 lines because the rules are one table.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { NodeStatus } from '../service/kv-service.js';
import { hasWarning, type WarningCode } from '../env/warnings.js';
import { messagesOf } from './warnings.js';
import type { Server } from '../node/server.js';
import { advise } from '../recovery/advice.js';
import { planRecovery } from '../recovery/recover.js';
import { restoreBackup } from '../recovery/restore.js';
import { DEFAULT_SHARD } from '../registry/placement.js';
import type { Replica } from '../shard/replica.js';
import { DEAD_NODE_GRACE_MS, JoiningWorld } from './joining/joining-world.js';
import type { Machine, MachineOptions } from './machines/machine.js';
import { misreadPut } from './misread.js';

const MIB = 1024 * 1024;
const options = {
  zone: 'a',
  diskReserveBytes: 8 * MIB,
  logRetainBytes: 16 * 1024,
  logRetainBytesNode: 64 * 1024,
  snapshotBytesPerSecond: MIB,
};

const isFull = (status: NodeStatus): boolean => hasWarning(status, 'DISK_FULL') || hasWarning(status, 'WRITES_REFUSED');

/** Begins with three nodes that hold the shard of one keyspace. A node's id is the number of its machine. */
class Rig extends JoiningWorld {
  keyspace = 'default';
  shard = DEFAULT_SHARD;
  /** This node applies the puts of the shard wrongly. */
  misreading = 0;
  #puts = 0;

  override addMachine(host: string, given: MachineOptions): Machine {
    const misread = (shard: number, entry: Uint8Array) =>
      (host === `10.0.0.${this.misreading}` && shard === this.shard ? misreadPut(entry, 1) : undefined) ?? entry;
    return super.addMachine(host, { ...given, deps: { misread, flushPolicy: { rows: 50, bytes: MIB, ageMsMax: 50 } } });
  }

  async begin(keyspace: string): Promise<void> {
    this.keyspace = keyspace;
    await this.cluster(3, options);
    if (keyspace !== 'default') {
      const { shards } = await this.drive(this.node(1).cluster.keyspaces.create(keyspace));
      this.shard = shards[0]?.id ?? assert.fail();
    }
    await this.untilVoters(1, 2, 3);
    await this.pass(1_000);
  }

  join(id: number, zone = 'a', storage: 'disk' | 'memory' = 'disk'): Promise<Server> {
    return this.start(id, { ...options, zone, storage, join: ['10.0.0.1', '10.0.0.2', '10.0.0.3'] });
  }

  node(id: number): Server {
    return this.machine(id).life?.node ?? assert.fail(`node ${id} is not up`);
  }

  replica(id: number): Replica {
    return this.machine(id).life?.shards?.shard(this.shard) ?? assert.fail(`node ${id} has no replica`);
  }

  get #leading(): Replica | undefined {
    const replicas = this.machines.flatMap(({ life }) =>
      life?.isAlive === true ? (life.shards?.shard(this.shard) ?? []) : [],
    );
    return replicas.find(({ isLeader }) => isLeader);
  }

  /** Empty without a leader, and during a joint change. */
  get voters(): readonly number[] {
    const confState = this.#leading?.raw.confState();
    return confState?.votersOutgoing.length === 0 ? confState.voters : [];
  }

  get roles(): readonly [leader: number, follower: number, follower: number] {
    const leader = this.#leading?.raw.id ?? assert.fail('no leader');
    const [second = 0, third = 0] = this.voters.filter((id) => id !== leader);
    return [leader, second, third];
  }

  untilVoters(...ids: readonly number[]): Promise<void> {
    return this.until(() => ids.every((id) => this.voters.includes(id)), `votes for ${ids.join()}`);
  }

  async put(count: number, valueBytes = 10): Promise<void> {
    const kv = this.node(this.roles[0]).keyspace(this.keyspace);
    const put = () => kv.put(Buffer.from(`key-${this.#puts++}`), new Uint8Array(valueBytes));
    await this.drive(Promise.all(Array.from({ length: count }, put)));
  }

  async setFree(id: number, bytes: number): Promise<void> {
    const { disk } = this.machine(id);
    disk.capacityBytes -= (await disk.space('data')).freeBytes - bytes;
  }

  async leaveFree(id: number, bytes: number): Promise<void> {
    await this.setFree(id, bytes);
    await this.until(() => isFull(this.node(id).status()), 'a full disk');
  }

  /** The node misses so much that its snapshot takes longer than two grace times. */
  async restartBehind(id: number): Promise<void> {
    this.machine(id).kill();
    await this.pass(600);
    for (let round = 0; round < 10; round += 1) await this.put(10, 64 * 1024);
    await this.pass(600);
    await this.join(id);
  }

  /** All of them without a code. */
  async warnings(code?: WarningCode): Promise<string> {
    const health = await this.drive(this.node(this.roles[0]).cluster.health());
    return code === undefined ? health.warnings.join('\n') : messagesOf(health, code);
  }

  /** How warnings name the keyspace. */
  get named(): string {
    return this.keyspace === 'default' ? '' : ` in keyspace ${this.keyspace}`;
  }
}

const rules: Readonly<Record<string, (rig: Rig) => Promise<void>>> = {
  async 'no copy gets a vote while the voters disagree about the state'(rig) {
    const [leader, right, away] = rig.roles;
    rig.misreading = leader;
    await rig.put(1);
    await rig.pass(100);
    rig.misreading = 0;
    const rightHash = rig.replica(right).machine?.contentHash;
    rig.machine(away).kill();
    await rig.join(4);
    await rig.pass(3 * DEAD_NODE_GRACE_MS);
    assert.deepEqual([rig.voters, rig.replica(right).raw.confState().learners], [[1, 2, 3], [4]]);
    assert.equal(rig.alarms.filter((line) => line.includes('different data')).length, 1);
    assert.match(await rig.warnings('REPLICAS_DIFFER'), new RegExp(`data${rig.named},`));

    await rig.join(away);
    await rig.until(() => rig.voters.length > 0 && rig.roles[0] !== leader, 'another leader');
    assert.deepEqual(rig.replica(rig.roles[0]).machine?.contentHash, rightHash);
  },

  async 'a voter that waits for a snapshot is not live'(rig) {
    const [leader, behind, lost] = rig.roles;
    await rig.restartBehind(behind);
    await rig.pass(300);
    rig.machine(lost).kill();
    await rig.join(4);
    await rig.pass(DEAD_NODE_GRACE_MS + 1_000);
    const { isChangePending, progress } = rig.replica(leader).membershipStatus();
    assert.equal(progress.find(({ nodeId }) => nodeId === behind)?.state, 'snapshot');
    assert.equal(isChangePending, false, 'no step without a live majority');
    await rig.untilVoters(leader, behind, 4);
  },

  async 'a voter that waits for a snapshot is not dead'(rig) {
    const [, behind] = rig.roles;
    await rig.restartBehind(behind);
    await rig.join(4);
    await rig.until(() => rig.node(behind).status().isReady, 'the snapshot');
    assert.deepEqual(rig.voters, [1, 2, 3]);
  },

  async 'voters spread over zones that come later'(rig) {
    await rig.join(4, 'b');
    await rig.join(5, 'c');
    await rig.untilVoters(4, 5);
    await rig.pass(2_000);
    for (const id of [1, 2, 3]) rig.machine(id).kill();
    await rig.untilVoters(4, 5);
    await rig.put(1);
    assert.equal(rig.voters.length, 3);
  },

  async 'a node with a full disk gets no vote that another can take'(rig) {
    await rig.join(4);
    await rig.leaveFree(4, 3 * MIB);
    await rig.join(5);
    await rig.pass(1_000);
    rig.machine(3).kill();
    await rig.until(() => rig.voters.length > 0 && !rig.voters.includes(3), 'a new voter');
    assert.deepEqual(rig.voters, [1, 2, 5]);
  },

  async 'a node in memory votes only while nodes with disks are too few'(rig) {
    await rig.join(4, 'b', 'memory');
    await rig.pass(3_000);
    assert.deepEqual([rig.voters, await rig.warnings()], [[1, 2, 3], '']);
    rig.machine(3).kill();
    await rig.untilVoters(1, 2, 4);
    assert.match(await rig.warnings('VOTER_IN_MEMORY'), new RegExp(`node 4 .*${rig.keyspace}`));
    await rig.join(5);
    await rig.untilVoters(1, 2, 5);
    assert.equal(rig.voters.length, 3);
  },

  async 'a full leader gives away its leadership and its vote'(rig) {
    await rig.join(4);
    await rig.pass(1_000);
    const [leader, second, third] = rig.roles;
    await rig.leaveFree(leader, MIB);
    await rig.untilVoters(second, third, 4);
    await rig.put(1);
    if (rig.keyspace !== 'default')
      await rig.until(() => rig.machine(leader).life?.shards?.shard(rig.shard) === undefined, 'a deleted replica');
  },

  async 'a vote returns to a full node only well above the reserve'(rig) {
    await rig.join(4, 'b');
    await rig.untilVoters(4);
    await rig.leaveFree(4, 7 * MIB);
    await rig.untilVoters(1, 2, 3);
    await rig.setFree(4, 9.5 * MIB);
    await rig.pass(4_000);
    assert.deepEqual(rig.voters, [1, 2, 3]);
    assert.match(await rig.warnings('DISK_ALMOST_FULL'), /^node 4 .* 1 MiB$/);
    assert.equal(await rig.warnings(), await rig.warnings('DISK_ALMOST_FULL'));
    await rig.setFree(4, 20 * MIB);
    await rig.untilVoters(4);
  },

  async 'a full node that nobody can replace pauses its copy, and catches up when it has room'(rig) {
    const [full, other] = rig.roles;
    await rig.leaveFree(full, MIB);
    await rig.until(() => rig.replica(full).isPaused, 'a pause');
    await rig.pass(1_000);
    for (let round = 0; round < 4; round += 1) await rig.put(1, MIB / 2);
    assert.equal(rig.replica(full).machine?.keyCount, 0);
    assert.equal(rig.node(full).status().isReady, false);
    assert.match(await rig.warnings('REPLICA_PAUSED'), /disk space/);
    assert.equal((await rig.drive(rig.node(other).cluster.canStop({ nodes: [other] }))).canStop, false);
    const written = rig.drive(rig.node(full).keyspace(rig.keyspace).put(Buffer.from('key-0'), new Uint8Array(1)));
    if (rig.keyspace === 'default') await assert.rejects(written, { code: 'UNAVAILABLE', message: /has paused/ });
    else await written;
    await rig.setFree(full, 20 * MIB);
    await rig.until(() => rig.replica(full).machine?.keyCount === 4, 'the missed keys');
  },

  async 'a paused copy resumes when its shard needs it for deletes'(rig) {
    const [leader, full, lost] = rig.roles;
    await rig.put(1);
    await rig.leaveFree(full, MIB);
    await rig.until(() => rig.replica(full).isPaused, 'a pause');
    rig.machine(lost).kill();
    await rig.drive(rig.node(leader).keyspace(rig.keyspace).delete(Buffer.from('key-0')));
  },

  async 'a paused copy that is needed again takes deletes with the last of its room'(rig) {
    const [leader, full, lost] = rig.roles;
    const kv = rig.node(leader).keyspace(rig.keyspace);
    await rig.put(2);
    await rig.leaveFree(full, 1.5 * MIB);
    await rig.until(() => rig.replica(full).isPaused, 'a pause');
    await rig.put(2);
    rig.machine(lost).kill();
    await rig.drive(kv.delete(Buffer.from('key-0')));
    await rig.setFree(full, MIB / 2);
    await rig.pass(1_000);
    await rig.drive(kv.delete(Buffer.from('key-1')));
    await rig.pass(3_000);
    await assert.rejects(rig.put(1), { code: 'NO_SPACE' });
  },

  async 'a paused copy without room for what it has missed still confirms reads'(rig) {
    const [leader, full, lost] = rig.roles;
    await rig.leaveFree(full, 1.5 * MIB);
    await rig.until(() => rig.replica(full).isPaused, 'a pause');
    await rig.put(3, MIB / 2);
    await rig.pass(1_000);
    rig.machine(lost).kill();
    await rig.until(() => !rig.replica(full).isPaused, 'its return');
    await rig.setFree(full, MIB / 2);
    await rig.pass(3_000);
    await rig.drive(rig.node(leader).keyspace(rig.keyspace).get(Buffer.from('key-0')));
    assert.equal(rig.replica(full).machine?.keyCount, 0);
  },

  async 'a snapshot that does not fit waits for room'(rig) {
    const [, behind] = rig.roles;
    await rig.setFree(behind, 8.2 * MIB);
    await rig.restartBehind(behind);
    await rig.until(() => hasWarning(rig.node(behind).status(), 'NO_ROOM_FOR_COPY'), 'a refusal');
    await rig.setFree(behind, 20 * MIB);
    await rig.until(() => rig.replica(behind).machine?.keyCount === 100, 'the snapshot');
  },

  async 'health says that full disks of voters stop writes'(rig) {
    for (const id of rig.roles.slice(1)) await rig.leaveFree(id, 3 * MIB);
    await assert.rejects(
      async () => {
        for (let round = 0; round < 12; round += 1) await rig.put(1, 100_000);
      },
      { code: 'NO_SPACE' },
    );
    assert.match(await rig.warnings('WRITES_REFUSED'), new RegExp(`writes${rig.named}, because the disks of node`));
  },

  async 'health says that sessions run out'(rig) {
    const kv = rig.node(rig.roles[0]).keyspace(rig.keyspace);
    for (let round = 0; round < 9; round += 1)
      await rig.drive(Promise.all(Array.from({ length: 1_000 }, () => kv.openSession())));
    assert.match(await rig.warnings('MANY_SESSIONS'), new RegExp(`^node .*: 9000 of 10000 .*${rig.named}\\. .*$`));
    assert.equal(await rig.warnings(), await rig.warnings('MANY_SESSIONS'));
  },

  async 'after a restart, a node is ready only when it has caught up'(rig) {
    const [, behind] = rig.roles;
    await rig.restartBehind(behind);
    await rig.pass(1_000);
    const { isReady, problems } = rig.node(behind).status();
    assert.deepEqual([isReady, problems.map(({ code }) => code)], [false, ['CATCHING_UP']]);
    assert.match(problems[0]?.message ?? '', /^1 replica /);
    await rig.until(() => rig.node(behind).status().isReady, 'the node');
    assert.equal(rig.replica(behind).machine?.keyCount, 100);
  },

  async 'a recovery takes the copy with the longest log'(rig) {
    // With five voters in the shard, and seven in the system shard, a placed shard alone can lose its majority.
    const isPlaced = rig.keyspace !== 'default';
    for (const id of isPlaced ? [4, 5, 6, 7] : [4, 5]) await rig.join(id);
    const { cluster } = rig.node(1);
    await rig.drive(cluster.setWantedVoters(isPlaced ? 7 : 5));
    if (isPlaced) await rig.drive(cluster.keyspaces.alter(rig.keyspace, { replicas: 5 }));
    await rig.until(() => rig.voters.length === 5, 'five voters');
    await rig.pass(2_000);
    const [, older, newer] = rig.roles;
    const lost = rig.voters.filter((id) => id !== older && id !== newer);
    rig.machine(older).kill();
    await rig.put(1);
    await rig.pass(100);
    for (const id of lost) rig.machine(id).kill();
    if (isPlaced) {
      await rig.join(older);
      await rig.pass(1_500);
      const { shards } = await rig.drive(rig.node(older).recoverKeyspace(rig.keyspace));
      assert.deepEqual(
        shards[0]?.copies.map(({ nodeId }) => nodeId),
        [newer, older],
      );
    } else {
      rig.machine(newer).kill();
      const directories = [];
      for (const id of [older, newer]) {
        const plan = await rig.drive(planRecovery(['data'], rig.machine(id).offline()));
        directories.push(...plan.directories.map((one) => ({ ...one, path: `node ${id}` })));
      }
      assert.equal(advise(directories, new Map([[rig.shard, rig.keyspace]])).best, `node ${newer}`);
    }
  },

  async 'a backup is refused by a full disk, and loads when there is room'(rig) {
    await rig.put(3);
    const backup = await rig.backupOf(rig.node(1));
    rig.end();
    const read = async function* () {
      yield* backup;
    };
    const machine = rig.machine(9);
    const { capacityBytes } = machine.disk;
    const restore = () =>
      rig.drive(restoreBackup(read, { ...options, dataDir: 'data', bumpRevision: 1e9 }, machine.offline()));
    if (rig.keyspace === 'default') {
      machine.disk.capacityBytes = 3 * MIB;
      await assert.rejects(restore(), /the disk is full.*Free some space/);
      machine.disk.capacityBytes = capacityBytes;
    }
    await restore();
    const node = await rig.start(9, options);
    if (rig.keyspace !== 'default') {
      await rig.pass(1_000);
      await rig.leaveFree(9, 3 * MIB);
      await assert.rejects(rig.drive(node.restoreKeyspace(rig.keyspace, read())), /disk/);
      machine.disk.capacityBytes = capacityBytes;
      await rig.until(() => !isFull(node.status()), 'room');
      await rig.drive(node.restoreKeyspace(rig.keyspace, read(), { bumpRevision: 1e9 }));
    }
    await rig.pass(2_000);
    const { count, revision } = await rig.drive(node.keyspace(rig.keyspace).count());
    assert.deepEqual([count, revision], [3, 1_000_000_004]);
  },
};

for (const [name, rule] of Object.entries(rules)) {
  for (const keyspace of ['default', 'placed']) {
    test(`${keyspace}: ${name}`, async (t) => {
      const rig = new Rig();
      t.after(() => rig.end());
      await rig.begin(keyspace);
      await rule(rig);
    });
  }
}

test('voters rise with the replicas and the nodes, never fall, and stay at a fixed number', async (t) => {
  const rig = new Rig();
  t.after(() => rig.end());
  await rig.begin('default');
  const { cluster } = rig.node(1);
  const after = async (change: Promise<unknown>) => {
    await rig.drive(change);
    await rig.pass(2_000);
    const { suggestions } = await rig.drive(cluster.health());
    return [(await cluster.members()).wantedVoters, rig.voters.length, /--voters auto/.test(suggestions.join())];
  };
  await rig.join(4);
  assert.deepEqual(await after(cluster.keyspaces.create('a', { replicas: 6 })), [3, 3, false]);
  await rig.join(5);
  await rig.untilVoters(4, 5);
  assert.deepEqual(await after(cluster.setWantedVoters(3)), [3, 3, true]);
  assert.deepEqual(await after(cluster.setWantedVoters('auto')), [5, 5, false]);
  assert.deepEqual(await after(cluster.keyspaces.drop('a')), [5, 5, false]);
});

// Only shards 0 and 1 keep learners for long.
test('a learner that went wrong after its last comparison gets no vote', async (t) => {
  const rig = new Rig();
  t.after(() => rig.end());
  await rig.begin('default');
  await rig.join(4);
  await rig.pass(1_000);
  const { comparison } = rig.replica(rig.roles[0]);
  comparison.compareNow();
  await rig.until(() => comparison.confirm([4], 0, () => undefined), 'a comparison');
  rig.misreading = 4;
  await rig.put(1);
  await assert.rejects(rig.drive(rig.node(1).cluster.promote(4, 1_000)), { code: 'TIMEOUT' });
  assert.deepEqual(rig.voters, [1, 2, 3]);
  assert.ok(rig.alarms.some((line) => /^10.0.0.4: .* is corrupt/.test(line)));
});

test('a move that does not fit is not tried, says so, and goes on when there is room', async (t) => {
  const rig = new Rig();
  t.after(() => rig.end());
  await rig.begin('placed');
  await rig.put(3, MIB / 2);
  const { keyspaces } = rig.node(1).cluster;
  await rig.join(4);
  await rig.pass(1_000);
  await rig.setFree(4, 13 * MIB);
  await rig.pass(2_000);
  await assert.rejects(rig.drive(keyspaces.alter('placed', { replicas: 4 })), { code: 'TOO_MANY_REPLICAS' });
  // A repair cannot be refused.
  rig.machine(3).kill();
  await rig.pass(20_000);
  assert.match(await rig.warnings('NO_ROOM_FOR_REPLICA'), /1 shard of keyspace placed.* add a node with about/);
  const { movesLeft, waitingForRoom } = await rig.drive(keyspaces.rebalance());
  assert.deepEqual([movesLeft, waitingForRoom], [0, 1]);
  assert.ok(!rig.lines.some((line) => /copied a keyspace|has no room for a copy/.test(line)));
  await rig.setFree(4, 20 * MIB);
  await rig.pass(6_000);
  assert.deepEqual([rig.voters, await rig.warnings('NO_ROOM_FOR_REPLICA')], [[1, 2, 4], '']);
});

test('a repair goes to another node if the planned one has no room', async (t) => {
  const rig = new Rig();
  t.after(() => rig.end());
  await rig.begin('placed');
  await rig.put(3, MIB / 2);
  rig.machine(4).disk.capacityBytes = 13 * MIB;
  await rig.join(4, 'b');
  await rig.join(5);
  rig.machine(3).kill();
  await rig.untilVoters(1, 2, 5);
  assert.ok(!rig.lines.some((line) => line.includes('has no room for a copy')));
});
