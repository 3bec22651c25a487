import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { Metadata, type ServerCall } from '@kvorum/grpc';
import { watchMethods } from '@kvorum/protocol/etcd/watch.js';
import { createNodeMetrics } from '../../env/node-metrics.js';
import { silentLog } from '../../env/silent-log.js';
import { executeOf, infoOf, type Server } from '../../node/server.js';
import type { Caller } from '../../rights/caller.js';
import { addUser, bytes, enable } from '../../rights/testing/closed-node.js';
import { noChecks } from '../../service/authorizer.js';
import { defaultLimits } from '../../service/request-limits.js';
import { WATCH_PROGRESS_MS } from '../../service/watch/limits.js';
import { inWorld, type JoiningWorld } from '../../testing/joining/joining-world.js';
import { ServedCalls } from '../grpc/served-calls.js';
import { ELECTION_WAIT_MS } from './long-call.js';
import { watchRows } from './watch.js';

/** Watches the key `k`, and collects what happens except for progress. */
function follow({ clock }: JoiningWorld, node: Server, caller: Caller, headers: string[] = []): string[] {
  const deps = {
    execute: executeOf(node),
    authorizer: noChecks,
    limits: defaultLimits,
    identify: () => caller,
    info: infoOf(node),
    clock,
    log: silentLog,
  };
  const method = new ServedCalls({ ...deps, metrics: createNodeMetrics().grpc }, 'remote').serve(
    watchRows[0] ?? assert.fail(),
  );
  assert.ok(method.kind === 'bidi');
  const { request, response } = watchMethods.watch;
  const create = request.decode(request.encode({ createRequest: { key: bytes('k'), progressNotify: true } }));
  const { signal } = new AbortController();
  const call = { connection: {}, metadata: Metadata.fromHeaders(headers), signal } as ServerCall;
  const seen: string[] = [];
  const read = async (): Promise<void> => {
    for await (const message of method.handle(Readable.from([create]), call)) {
      const { created, events } = response.decode(method.response.encode(message));
      if (created || events.length > 0) seen.push(created ? 'created' : 'event');
    }
  };
  read().catch((error: Error) => seen.push(error.message));
  return seen;
}

test('with rights on, old and new watches wait through a lost quorum, unless they have `hasleader`', () =>
  inWorld(async (world) => {
    const node = (await world.cluster(3))[0] ?? assert.fail();
    const rights = world.machine(1).life?.rights ?? assert.fail();
    const ann = await world.drive(addUser(rights, 'ann', ['read', 'k']));
    await world.drive(enable(rights));
    const [old, strict] = [follow(world, node, ann), follow(world, node, ann, ['hasleader', 'true'])];
    await world.until(() => old.length + strict.length === 2, 'two watches');
    for (const number of [2, 3]) world.machine(number).kill();
    await world.until(() => strict.length === 2, 'the end of the strict watch');
    const late = follow(world, node, ann);
    await world.pass(WATCH_PROGRESS_MS);
    await world.start(2, {});
    await world.until(() => late.length === 1, 'the new watch');
    await world.drive(node.put('k', 'v'));
    await world.until(() => old.length + late.length === 4, 'the events');
    assert.deepEqual([old, late, strict].map(String), [
      'created,event',
      'created,event',
      'created,etcdserver: no leader',
    ]);
  }));

/** Kills the leader, and its followers up to `victims` in all. Resolves with a node that has just noticed. */
async function loseLeader(world: JoiningWorld, victims: number): Promise<Server> {
  const nodes = await world.cluster(3);
  const leaderOf = (node: Server) => infoOf(node).position().leader;
  const leads = (node: Server) => Number(leaderOf(node) === node.status().nodeId);
  // Until all nodes know that they vote.
  await world.pass(1_000);
  const sorted = nodes.toSorted((a, b) => leads(b) - leads(a));
  for (const node of sorted.slice(0, victims)) world.machine(nodes.indexOf(node) + 1).kill();
  const survivor = sorted[2] ?? assert.fail();
  await world.until(() => leaderOf(survivor) === undefined, 'the loss of the leader');
  return survivor;
}

test('a watch with `hasleader` that arrives during an election starts after it', () =>
  inWorld(async (world) => {
    const node = await loseLeader(world, 1);
    const moved = follow(world, node, 'anonymous', ['hasleader', 'true']);
    await world.until(() => moved.length === 1, 'an answer');
    assert.deepEqual(moved, ['created']);
    await world.drive(node.put('k', 'v'));
    await world.until(() => moved.length === 2, 'the event');
    assert.deepEqual(moved, ['created', 'event']);
  }));

test('if no election succeeds, such a watch ends within seconds, and later ones at once', () =>
  inWorld(async (world) => {
    const node = await loseLeader(world, 2);
    const early = follow(world, node, 'anonymous', ['hasleader', 'true']);
    await world.pass(ELECTION_WAIT_MS + 1_000);
    const late = follow(world, node, 'anonymous', ['hasleader', 'true']);
    await world.pass(10);
    assert.deepEqual([...early, ...late], ['etcdserver: no leader', 'etcdserver: no leader']);
  }));
