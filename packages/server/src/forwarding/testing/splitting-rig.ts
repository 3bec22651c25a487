/** Four simulated nodes with rights on, whose keyspace `s` has three replicas and splits when the test says so. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { executeOf } from '../../node/server.js';
import { awaitShards } from '../../node/replicas/testing/split-keyspace.js';
import type { WantedPlacementChange } from '../../registry/changes.js';
import { isReplaced } from '../../registry/placement.js';
import { RegistryStore } from '../../registry/registry-store.js';
import { addUser, enable } from '../../rights/testing/closed-node.js';
import type { Execute } from '../../service/execute.js';
import { createKv } from '../../service/kv-facade.js';
import type { Replica } from '../../shard/replica.js';
import { ShardedRig } from './sharded-rig.js';

const isParent = ({ machine }: Replica): boolean => machine?.children !== undefined;

export async function setUp(t: TestContext, shards = 1) {
  const rig = await ShardedRig.open(t, 4, 3, shards);
  const rights = rig.machine(1).life?.rights ?? assert.fail('the node is not up');
  const ann = await rig.drive(addUser(rights, 'ann', ['readwrite', '', 's'], 'operate'));
  const bob = await rig.drive(addUser(rights, 'bob', ['readwrite', '', 's']));
  await rig.drive(enable(rights));
  const executeAt =
    (id: number, caller = ann): Execute =>
    (operation, request, given) =>
      executeOf(rig.node(id))(operation, request, { ...given, keyspace: given.keyspace || 's', caller });
  const { keyspaces } = rig.node(1).cluster;
  const split = async (wanted: number): Promise<void> => {
    await rig.drive(keyspaces.alter('s', { shards: wanted }));
    await awaitShards(rig, 's', wanted);
    await rig.until(() => !rig.ids.some((id) => [...rig.loop(id).all].some(isParent)), 'the end of the parents');
  };
  /** Splits the only shard, but keeps its children out of the registry until the returned function is called. */
  const seal = async (): Promise<() => void> => {
    const changePlacement = Reflect.get(RegistryStore.prototype, 'changePlacement');
    let isSealed = false;
    const { promise: released, resolve: release } = Promise.withResolvers<void>();
    async function held(this: RegistryStore, wanted: WantedPlacementChange) {
      if (wanted(this.local())?.shards?.some(isReplaced)) {
        isSealed = true;
        await released;
      }
      return changePlacement.call(this, wanted);
    }
    t.mock.method(RegistryStore.prototype, 'changePlacement', held);
    await rig.drive(keyspaces.alter('s', { shards: 2 }));
    await rig.until(() => isSealed, 'the seal');
    return release;
  };
  return { rig, bob, executeAt, kvAt: (id: number) => createKv(executeAt(id)), split, seal };
}
