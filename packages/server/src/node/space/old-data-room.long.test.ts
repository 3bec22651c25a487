/** A damaged node whose disk is over half full: whole nodes in virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { messagesOf } from '../../testing/warnings.js';
import { setUp } from '../replicas/testing/damage-rig.js';

const MIB = 1 << 20;

for (const keyspace of ['default', 'orders']) {
  test(`${keyspace}: health names old data that leaves no room, and says whether it can be deleted`, async (t) => {
    const { cluster, shard, kv, read } = await setUp(t, keyspace, 3, 3, 1_000, { diskReserveBytes: 4 * MIB });
    const health = () => cluster.drive(cluster.node(1).cluster.health());
    const says = async (expected: RegExp): Promise<void> => {
      for (let round = 0; !expected.test(messagesOf(await health(), 'OLD_DATA_TAKES_ROOM')); round += 1) {
        assert.ok(round < 30, `${expected}: ${(await health()).warnings.join('\n')}`);
        await cluster.pass(500);
      }
    };
    for (let n = 0; n < 24; n += 1) await cluster.drive(kv(1).put(Buffer.from(`${n}`), new Uint8Array(MIB / 4)));
    await cluster.pass(2_000);
    cluster.replica(3, 1)?.guard.stopFor('damage');
    const machine = cluster.machine(3);
    await cluster.until(() => machine.life?.failure !== undefined, 'the end of the node');
    machine.kill();
    machine.start();
    const leaveFree = async (bytes: number): Promise<void> => {
      const { freeBytes, totalBytes } = await machine.disk.space('data');
      machine.disk.capacityBytes = totalBytes - freeBytes + bytes;
    };
    await leaveFree(6 * MIB);
    await says(/takes room in \/\S*data\/shards\. The other nodes have all its shards, so you can delete/);

    await cluster.machine(2).stop();
    await says(new RegExp(`Do not delete it now: .* majority for shards of .*${keyspace}`));
    await cluster.restart(2);
    await says(/you can delete/);

    await machine.disk.remove('data/shards');
    // The stores of this machine take no room on its disk.
    await leaveFree(100 * MIB);
    await says(/^$/);
    await cluster.settle(shard, 3);
    await cluster.until(() => cluster.registry(3).local().removed.has(3), 'the end of the old node');
    await machine.stop();
    await cluster.restart(3);
    await cluster.drive(cluster.node(3).ready());
    assert.equal(await read(3), '1000');
    await leaveFree(3 * MIB);
    await cluster.drive(kv(1).put(Buffer.from('more'), new Uint8Array(MIB / 4)));
    await says(/takes room in \/\S*data\/removed-[\d-]+\. The other nodes have all/);

    const removed = `data/${(await machine.disk.list('data')).find((name) => name.startsWith('removed-'))}`;
    await machine.disk.makeDir(`${removed}/shards/shard-99`);
    await says(/Do not delete it now: removed-[\d-]+ may be from before a recovery/);
    await machine.disk.remove(`${removed}/shards`);
    await says(/you can delete/);
    await machine.disk.remove(`${removed}/IDENTITY`);
    await says(/may be from before a recovery/);
  });
}
