/** Readiness in the status and at `/readyz`, for each reason that a node can have. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { KvorumError } from '@kvorum/protocol';
import { ShardKvService } from '../service/shard-kv-service.js';
import { Freshness } from '../shard/reads/freshness.js';
import { Replica } from '../shard/replica.js';
import { CorruptionGuard } from '../shard/state-comparison/corruption-guard.js';
import { CatchUp } from './catch-up.js';
import { RunningNodeInfo } from './info.js';
import { infoOf } from './server.js';
import { Lifecycle } from './lifecycle.js';
import { NodeMembership } from './membership.js';
import { RepairWait } from './repair-wait.js';
import { startServer } from './start.js';

const unavailable = (message: string) => new KvorumError('UNAVAILABLE', message);

const causes = {
  forming: (_, lifecycle) => (lifecycle.state = 'forming'),
  stopping: (_, lifecycle) => (lifecycle.state = 'stopping'),
  corrupt: (mock) => mock.getter(CorruptionGuard.prototype, 'corruption', () => ({ cause: 'record', index: 1 })),
  unregistered: (mock) => mock.method(NodeMembership.prototype, 'readyRefusal', () => unavailable('unregistered')),
  noQuorum: (mock) =>
    mock.method(ShardKvService.prototype, 'checkServing', () => Promise.reject(unavailable('no quorum'))),
  behind: (mock) => mock.method(CatchUp.prototype, 'refusal', () => 'behind'),
  repairs: (mock) => mock.method(RepairWait.prototype, 'refusal', () => 'repairs'),
  noLeader: (mock) => mock.getter(Replica.prototype, 'leader', () => undefined),
  noMember: (mock) => mock.getter(Replica.prototype, 'isMember', () => false),
  paused: (mock) => mock.getter(Replica.prototype, 'isPaused', () => true),
  late: (mock) => mock.method(Freshness.prototype, 'isBehindBy', () => true),
} satisfies Record<string, (mock: TestContext['mock'], lifecycle: Lifecycle) => unknown>;

type Row = [causes: (keyof typeof causes)[], hasCaughtUp: boolean, isReady: boolean, serves: boolean, readyz: RegExp];

const rows: readonly Row[] = [
  [[], true, true, true, /^ok$/],
  [['stopping'], false, false, false, /^STOPPED/],
  [['forming'], false, false, false, /^UNAVAILABLE/],
  [['corrupt'], false, false, false, /^CORRUPT/],
  [['unregistered'], false, false, false, /^UNAVAILABLE unregistered$/],
  [['behind'], false, false, true, /^UNAVAILABLE behind$/],
  [['repairs'], true, false, true, /^UNAVAILABLE repairs$/],
  // Only `/readyz` reads, and only the status estimates whether a read would work.
  [['noQuorum'], true, true, false, /^UNAVAILABLE no quorum$/],
  [['noLeader'], false, false, true, /^ok$/],
  [['noMember'], false, false, true, /^ok$/],
  [['paused'], false, false, true, /^ok$/],
  [['late'], true, false, true, /^ok$/],
  // The first reason is named.
  [['stopping', 'corrupt'], false, false, false, /^STOPPED/],
  [['forming', 'corrupt'], false, false, false, /^UNAVAILABLE/],
  [['corrupt', 'unregistered'], false, false, false, /^CORRUPT/],
  [['unregistered', 'noQuorum'], false, false, false, /^UNAVAILABLE unregistered$/],
  [['noQuorum', 'behind'], false, false, false, /^UNAVAILABLE no quorum$/],
  [['behind', 'repairs'], false, false, true, /^UNAVAILABLE behind$/],
];

function answerOf(check: Promise<void>): Promise<string> {
  return check.then(
    () => 'ok',
    (error: unknown) => (error instanceof KvorumError ? `${error.code} ${error.message}` : String(error)),
  );
}

test('each reason not to be ready has its answers', async (t) => {
  const { mock } = t;
  const started = mock.method(Lifecycle.prototype, 'whenFailed');
  const node = await startServer({ storage: 'memory', clientAddress: 'off' });
  t.after(() => node.close());
  await node.ready();
  const [info, lifecycle] = [infoOf(node), started.mock.calls[0]?.this];
  assert.ok(info instanceof RunningNodeInfo && lifecycle instanceof Lifecycle);
  for (const [names, hasCaughtUp, isReady, serves, readyz] of rows) {
    // Without a real read, no turn of the node sees the causes.
    if (!names.includes('noQuorum')) mock.method(ShardKvService.prototype, 'checkServing', () => Promise.resolve());
    for (const name of names) causes[name](mock, lifecycle);
    const isServing: boolean = (await answerOf(info.checkServing(1_000))) === 'ok';
    const found: boolean[] = [info.hasCaughtUp(), info.isReady(), isServing];
    const answer = await answerOf(info.checkReady(1_000));
    mock.reset();
    lifecycle.state = 'running';
    assert.deepEqual(found, [hasCaughtUp, isReady, serves], names.join());
    assert.match(answer, readyz, `${names.join()}: ${answer}`);
  }
});
