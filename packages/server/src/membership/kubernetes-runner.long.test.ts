import assert from 'node:assert/strict';
import { rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { before, test, type TestContext } from 'node:test';
import { type KeyPair, TestAuthority } from '@kvorum/grpc/internal/node/testing/certificates.js';
import { KvorumError } from '@kvorum/protocol';
import { ownKubernetes } from '../env/kubernetes-api.js';
import { temporaryDirectory } from '../testing/temporary-directory.js';
import type { ClusterMember } from './cluster-service.js';
import { DrainStoppedError } from './drain-error.js';
import { kubernetesRunner } from './kubernetes-runner.js';
import type { NodeRunner } from './node-runner.js';
import { FakeClusterService, fakeMember } from './testing/fake-cluster-service.js';

let authority: TestAuthority;
let certificate: KeyPair;
before(async () => {
  authority = await TestAuthority.create();
  certificate = await authority.issue();
});

const PODS = '/api/v1/namespaces/shop/pods';
const SCALE = '/apis/apps/v1/namespaces/shop/statefulsets/kv/scale';

const get = ['GET', SCALE, 'Bearer first', undefined];
const patch = (replicas: number) => [
  ...['PATCH', SCALE, 'Bearer first'],
  { metadata: { resourceVersion: '7' }, spec: { replicas } },
];

interface Answer {
  readonly status: number;
  readonly body: string;
  readonly headers?: Record<string, string>;
}

interface StartOptions {
  readonly nodeId?: number;
  readonly timeoutMs?: number;
  /** The pin that every node has. */
  readonly pin?: ClusterMember['pin'];
}

/**
 * A fake API server with three pods. It answers like Kubernetes, unless `answers` has a response for the method, which
 * is used once. `asked` records the requests to Kubernetes and to the cluster, in order. Time passes only while the
 * runner waits.
 */
async function start(t: TestContext, { nodeId = 1, timeoutMs = 5_000, pin }: StartOptions = {}) {
  const cluster = new FakeClusterService();
  const members = [0, 1, 2].map((pod) => fakeMember(pod + 1, { peerAddress: `kv-${pod}.kv-peers.shop.svc:2380`, pin }));
  cluster.view = { ...cluster.view, members };
  const { asked } = cluster;
  const answers = new Map<string, (Answer | 'silence' | 'normal')[]>();
  /** A pod that was scaled away stops at `stopMs`. */
  const world = { replicas: 3, nowMs: 0, stopMs: 5_000 };
  const server = createServer(certificate, (request, response) => {
    const chunks: Buffer[] = [];
    request.on('data', (chunk: Buffer) => chunks.push(chunk));
    request.on('end', () => {
      const { method = '', url, headers } = request;
      const text = Buffer.concat(chunks).toString('utf8');
      asked.push([method, url, headers.authorization, text === '' ? undefined : JSON.parse(text)]);
      const answer = answers.get(method)?.shift() ?? 'normal';
      if (answer === 'silence') return;
      if (answer !== 'normal') {
        response.writeHead(answer.status, answer.headers).end(answer.body);
        return;
      }
      if (method === 'PATCH') world.replicas = JSON.parse(text).spec.replicas;
      response.end(JSON.stringify({ metadata: { resourceVersion: '7' }, spec: { replicas: world.replicas } }));
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.after(() => {
    server.closeAllConnections();
    server.close();
  });
  const account = await temporaryDirectory();
  const unlink = (name: string): Promise<void> => rm(join(account, name));
  const write = (name: string, text: string): Promise<void> => writeFile(join(account, name), text);
  await Promise.all([write('token', 'first\n'), write('ca.crt', authority.cert), write('namespace', 'shop')]);
  const { port } = server.address() as AddressInfo;
  const clock = {
    nowMs: () => world.nowMs,
    setTimer: (delayMs: number, run: () => void) => {
      world.nowMs += delayMs;
      if (world.nowMs >= world.stopMs) {
        const view = cluster.view.members.map((member, at) => ({ ...member, isConnected: at < world.replicas }));
        cluster.view = { ...cluster.view, members: view };
        asked.push(['stopped']);
      }
      setImmediate(run);
      return { cancel: () => undefined };
    },
  };
  const runner = kubernetesRunner({
    ...{ kubernetes: { host: '127.0.0.1', port, account, timeoutMs }, cluster, clock },
    ...{ nodeId, statefulset: 'kv', bootstrapExpect: 3 },
  });
  return { runner, cluster, asked, answers, world, write, unlink };
}

async function retire(runner: NodeRunner, nodeId: number): Promise<void> {
  assert.ok('retire' in runner);
  await runner.retire?.(nodeId);
}

test('stop and kill delete the pod of the node, with the current token', async (t) => {
  const { runner, asked, write } = await start(t);
  await runner.stop(2);
  await write('token', 'second');
  await runner.kill(3);
  assert.deepEqual(asked, [
    ['DELETE', `${PODS}/kv-1`, 'Bearer first', {}],
    ['DELETE', `${PODS}/kv-2`, 'Bearer second', { gracePeriodSeconds: 1 }],
  ]);
  assert.ok(!('start' in runner));
});

test('only the pod of a running node is deleted: a stopped one may have left its pod to another node', async (t) => {
  const { runner, cluster, asked } = await start(t);
  const [first, second, ...others] = cluster.view.members;
  assert.ok(first && second);
  const foreign = fakeMember(8, { peerAddress: '10.0.0.8:2380' });
  cluster.view = { ...cluster.view, members: [first, { ...second, isConnected: false }, ...others, foreign] };
  await assert.rejects(runner.kill(2), { code: 'MEMBERSHIP_REFUSED', message: /node 2 is not running/ });
  await assert.rejects(runner.kill(8), {
    code: 'MEMBERSHIP_REFUSED',
    message: /10\.0\.0\.8:2380\) does not run in a pod of/,
  });
  await assert.rejects(runner.kill(9), { code: 'NODE_NOT_FOUND' });
  assert.deepEqual(asked, []);
});

test('add scales up by one, again if somebody else changed the StatefulSet, and never too far', async (t) => {
  const { runner, asked, answers, world } = await start(t);
  answers.set('PATCH', [{ status: 409, body: '{"message":"the object has been modified"}' }]);
  await runner.add();
  assert.deepEqual(asked, [get, patch(4), get, patch(4)]);
  await runner.add();
  await assert.rejects(runner.add(), {
    code: 'MEMBERSHIP_REFUSED',
    message: /^cannot scale to 6 pods: the option bootstrapExpect \(3\) .* First set it to 4: .* in StatefulSet kv$/,
  });
  assert.equal(world.replicas, 5);
  // A cluster that is being stopped.
  answers.set('GET', [{ status: 200, body: '{"spec":{}}' }]);
  await assert.rejects(runner.add(), { code: 'MEMBERSHIP_REFUSED', message: /is scaled to 0$/ });
});

test('retire moves the vote, scales down, waits until the pod has stopped, then removes the node', async (t) => {
  const { runner, asked } = await start(t);
  await assert.rejects(retire(runner, 2), {
    code: 'MEMBERSHIP_REFUSED',
    message: 'cannot remove kv-1: a StatefulSet scales down from its highest pod, which is kv-2',
  });
  assert.deepEqual(asked.splice(0), [get]);
  await retire(runner, 3);
  const [demote, remove] = [
    ['demote', 3, undefined],
    ['remove', 3, undefined],
  ];
  assert.deepEqual(asked, [get, demote, get, patch(2), ['stopped'], remove]);

  const slow = await start(t);
  slow.world.stopMs = Number.POSITIVE_INFINITY;
  const message =
    'node 3 is not removed yet, because its pod kv-2 is still stopping; when the pod is gone, remove the node again';
  await assert.rejects(retire(slow.runner, 3), { code: 'TIMEOUT', message });
  assert.deepEqual(slow.asked, [get, demote, get, patch(2)]);
  // Retried, as the error message advises.
  slow.world.stopMs = 0;
  await retire(slow.runner, 3);
  assert.deepEqual(slow.asked.slice(4), [get, demote, get, ['stopped'], remove]);
});

test('a node is also removed if somebody else removes its pod at the same time', async (t) => {
  for (const isEarlier of [true, false]) {
    const { runner, cluster, asked, world } = await start(t);
    if (isEarlier) world.replicas = 2;
    const demote = cluster.demote.bind(cluster);
    cluster.demote = async (nodeId) => {
      await demote(nodeId);
      world.replicas = 2;
    };
    await retire(runner, 3);
    const names = asked.map(([name]) => name);
    assert.deepEqual(names, ['GET', 'demote', 'GET', 'stopped', 'remove']);
  }
});

test('a node that cannot be retired stays as it was', async (t) => {
  const forbidden = { status: 403, body: '{"message":"forbidden"}' };
  for (const pin of [undefined, 'learner', 'voter'] as const) {
    const { runner, cluster, answers, world } = await start(t, { pin, timeoutMs: 500 });
    for (const [method, ...given] of [
      ['PATCH', forbidden],
      ['GET', 'normal', forbidden],
      ['GET', 'normal', { status: 503, body: '' }],
      ['GET', 'normal', 'silence'],
    ] as const) {
      answers.set(method, [...given]);
      await assert.rejects(retire(runner, 3), { details: { mayHaveHappened: false } });
      assert.equal(cluster.view.members[2]?.pin, pin, `${method} ${JSON.stringify(given.at(-1))}`);
    }
    assert.equal(world.replicas, 3);
  }
  const last = await start(t, { nodeId: 3 });
  await assert.rejects(retire(last.runner, 3), {
    message: /in the dashboard of another node, for example that of kv-0/,
  });
  assert.deepEqual(last.asked, [get]);
});

test('a demotion that takes too long is undone, or the message says how to undo it', async (t) => {
  for (const pin of [undefined, 'voter'] as const) {
    const { runner, cluster, world } = await start(t, { pin });
    const demote = cluster.demote.bind(cluster);
    const nextFailures = [undefined, new KvorumError('UNAVAILABLE', 'no quorum')];
    cluster.demote = async (nodeId) => {
      await demote(nodeId);
      cluster.failure = nextFailures.shift();
      throw new KvorumError('TIMEOUT', 'the cluster still works on it', { mayHaveHappened: true });
    };
    await assert.rejects(retire(runner, 3), {
      message: /^node 3 was not removed/,
      details: { mayHaveHappened: false },
    });
    assert.deepEqual([cluster.view.members[2]?.pin, world.replicas], [pin, 3]);
    await assert.rejects(retire(runner, 3), { message: pin === 'voter' ? /kvorum promote 3$/ : /kvorum unpin 3$/ });
  }
});

test('a pod stays if its replicas cannot move, and the message says why', async (t) => {
  const { runner, cluster, world } = await start(t);
  cluster.demote = () => Promise.reject(new DrainStoppedError(3, 'rebalancing is paused'));
  await assert.rejects(retire(runner, 3), { message: 'node 3 was not removed: rebalancing is paused' });
  assert.deepEqual([cluster.asked.at(-1)?.[0], world.replicas], ['unpin', 3]);
});

test('each failure says what was not done, and why', async (t) => {
  const { runner, answers, write, unlink } = await start(t);
  for (const [answer, code, message] of [
    [
      { status: 403, body: '{"message":"no access"}' },
      'MEMBERSHIP_REFUSED',
      /403, no access\. .* Helm value dashboard\.actions=true/,
    ],
    [{ status: 401, body: '{"message":"Unauthorized"}' }, 'MEMBERSHIP_REFUSED', /401, Unauthorized\. The token/],
    [{ status: 404, body: '{"message":"not found"}' }, 'NODE_NOT_FOUND', /cannot delete pod kv-1: .* 404, not found/],
    [{ status: 502, body: '<html>' }, 'UNAVAILABLE', /502, <html>/],
  ] as const) {
    answers.set('DELETE', [answer]);
    await assert.rejects(runner.stop(2), { code, message });
  }
  await write('ca.crt', (await TestAuthority.create()).cert);
  await assert.rejects(runner.stop(2), { code: 'UNAVAILABLE', message: /no answer from Kubernetes \(.*certificate/ });
  await unlink('ca.crt');
  const unsent = { code: 'UNAVAILABLE', message: /ENOENT.*ca\.crt/, details: { mayHaveHappened: false } };
  await assert.rejects(runner.stop(2), unsent);
  const slow = await start(t, { timeoutMs: 200 });
  slow.answers.set('DELETE', ['silence']);
  const message =
    'cannot delete pod kv-1: the Kubernetes API (127.0.0.1) did not answer within 200 ms; check with kubectl get pods';
  await assert.rejects(slow.runner.stop(2), { code: 'TIMEOUT', message, details: { mayHaveHappened: true } });
});

test('the API server is the one in the variables of the pod', () => {
  for (const [variables, host, port] of [
    [{ KUBERNETES_SERVICE_HOST: '10.96.0.1', KUBERNETES_SERVICE_PORT: '6443' }, '10.96.0.1', 6443],
    [{ KUBERNETES_SERVICE_HOST: 'fd00::1', KUBERNETES_SERVICE_PORT_HTTPS: '8443' }, 'fd00::1', 8443],
    [{ KUBERNETES_SERVICE_HOST: '' }, 'kubernetes.default.svc', 443],
  ] as const) {
    const place = ownKubernetes(variables);
    assert.deepEqual([place.host, place.port], [host, port]);
  }
});

test('a busy API server is asked again when it says so, unless a change may have been made', async (t) => {
  const busy = (status: number, seconds?: string): Answer => ({
    ...{ status, body: 'busy' },
    headers: seconds === undefined ? {} : { 'Retry-After': seconds },
  });
  for (const [method, given, waitedMs, replicas, mayHaveHappened] of [
    ['GET', [busy(429, '2')], 2_000, 4, undefined],
    ['GET', [busy(503, '1'), busy(429)], 2_000, 4, undefined],
    ['PATCH', [busy(429, '0'), busy(429, '3')], 4_000, 4, undefined],
    ['PATCH', [busy(429, '3'), busy(429, '3')], 3_000, 3, false],
    ['PATCH', [busy(429, '3600')], 0, 3, false],
    ['PATCH', [busy(504, '1')], 0, 3, true],
  ] as const) {
    const { runner, answers, world } = await start(t);
    answers.set(method, [...given]);
    const added = runner.add?.() ?? assert.fail();
    if (mayHaveHappened === undefined) await added;
    else await assert.rejects(added, { code: 'UNAVAILABLE', details: { mayHaveHappened } });
    assert.deepEqual([world.nowMs, world.replicas], [waitedMs, replicas], JSON.stringify(given));
  }
});
