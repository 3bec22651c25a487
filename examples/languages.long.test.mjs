// Runs the commands in the READMEs of the examples in other languages, and compiles all .proto files for Go.
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { startNode } from 'kvorum';
import { PROCESS_WAIT } from '../packages/cli/dist/testing/demo-process.js';
import { waitFor } from '../packages/grpc/dist/node/testing/wait-for.js';
import { root } from '../scripts/lib/root.mjs';
import { mustRun, run } from '../scripts/lib/run.mjs';

const PROTOS = join('packages', 'protocol', 'proto');
const skipWithout = (...programs) => {
  const missing = programs.filter((program) => spawnSync('sh', ['-c', `command -v ${program}`]).status !== 0);
  return missing.length > 0 && `needs ${missing.join(', ')}`;
};

/** A copy of an example, with the .proto files where its README expects them. */
function copyOf(t, name) {
  const folder = mkdtempSync(join(tmpdir(), 'kvorum-example-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  for (const path of [join('examples', name), PROTOS])
    cpSync(join(root, path), join(folder, path), { recursive: true });
  return join(folder, 'examples', name);
}

/** The blocks of commands in an example's README. */
const blocksOf = (name) =>
  readFileSync(join(root, 'examples', name, 'README.md'), 'utf8').match(/(?<=```sh\n).*?(?=```)/gs);

/** Runs `lines`, of which the last is a worker, until `isDone`, and then `later`. Resolves with their output. */
async function play(t, name, [lines, later = ''], isDone) {
  const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  const cwd = copyOf(t, name);
  const here = (text) =>
    text
      .replaceAll('localhost:2379', node.clientAddress)
      .replace('npx kvorum', `"${process.execPath}" "${join(root, 'lib', 'bin.js')}"`);
  const [, before, worker] = /^(.*\n)(.+)\n$/s.exec(here(lines));
  const options = { cwd, env: { ...process.env, KVORUM_ENDPOINTS: node.clientAddress, CGO_ENABLED: '0' } };
  let output = await mustRun('sh', ['-ec', before], options);
  const child = spawn('sh', ['-c', `exec ${worker}`], { ...options, stdio: ['ignore', 'pipe', 'ignore'] });
  t.after(() => child.kill('SIGKILL'));
  const closed = once(child, 'close');
  child.stdout.on('data', (chunk) => (output += chunk));
  await waitFor(
    () => isDone(node),
    () => `the jobs; output: ${output}`,
    PROCESS_WAIT,
  );
  const laterOutput = await mustRun('sh', ['-ec', here(later)], options);
  child.kill('SIGINT');
  assert.deepEqual(await closed, [0, null]);
  return { node, cwd, output: output + laterOutput };
}

const [withModule, withResult, withScript] = blocksOf('python');
for (const [kind, lines, start] of [
  ['module', withModule, ''],
  ['script', withModule.replace('python3 worker.py\n', withScript), 'exit code 1: '],
]) {
  test(`python, as a ${kind}: a job keeps its 64-bit number, has a result, or fails with its exception`, {
    skip: skipWithout('python3'),
  }, async (t) => {
    const hasDeadLetter = async (kv) => (await kv.queue('emails').counts()).dead === 1;
    const { node, output } = await play(t, 'python', [lines, withResult], hasDeadLetter);
    assert.deepEqual(output.split('\n'), [
      'queued: order-9007199254740993',
      'queued: order-9007199254740993',
      'queued: order-8',
      'queued: order-9',
      'result: sent order 9 to bob@example.org in attempt 1',
      '',
    ]);
    const result = await node.queue('emails').result('order-9007199254740993');
    assert.equal(result, 'sent order 9007199254740993 to ann@example.org in attempt 1');
    const { error } = await node.queue('emails').get('order-8');
    assert.equal(error, `${start}ValueError: nobody is no e-mail address`);
  });
}

/** Follows the settings in the manual. */
const DJANGO_SITE = `
import asyncio
from concurrent.futures import ThreadPoolExecutor
import django
from django.conf import settings
from django.core.cache import cache
from django.http import HttpResponse
from django.test import Client
from django.urls import path

def visit(request):
    request.session["visits"] = request.session.get("visits", 0) + 1
    return HttpResponse(request.session["visits"])

urlpatterns = [
    path("", visit),
    path("login", lambda request: HttpResponse(request.session.cycle_key() or "welcome")),
    path("logout", lambda request: HttpResponse(request.session.flush() or "bye")),
]
settings.configure(
    CACHES=CACHES, SESSION_ENGINE=SESSION_ENGINE, SECRET_KEY="test", ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"],
    MIDDLEWARE=["django.contrib.sessions.middleware.SessionMiddleware"],
)
django.setup()
client = Client()
print(*[client.get(url).content.decode() for url in ["/", "/", "/login", "/", "/logout", "/"]])
key = "a/../b ?%+"
print(cache.add(key, 1, None), cache.add(key, 2), cache.get(key), cache.delete(key), cache.delete(key), cache.get(key, 3))
cache.set("count", 0, 14 * 86400)
with ThreadPoolExecutor(8) as pool:
    counts = sorted(pool.map(lambda _: cache.incr("count"), range(80)))
print(counts == list(range(1, 81)), asyncio.run(cache.adecr("count", 10)))
`;

test('python with its libraries', {
  skip: spawnSync('python3', ['-m', 'pip', '--version']).status !== 0 && 'needs python3 with pip',
}, async (t) => {
  const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  const cwd = copyOf(t, 'django');
  await mustRun('python3', ['-m', 'pip', 'install', '--no-compile', '--target', cwd, 'django~=6.1', 'redis~=8.2']);
  const python = async (code) => (await run('python3', ['-c', code], { cwd })).output;

  await t.test(
    'django keeps its sessions for two weeks, and reports a wrong keyspace and a failing balancer',
    async () => {
      const [settings] = /(?<=```python\n).*?(?=```)/s.exec(readFileSync(join(root, 'docs', 'frameworks.md'), 'utf8'));
      const visit = (address) => python(settings.replace('localhost:2379', address) + DJANGO_SITE);
      assert.equal(await visit(node.clientAddress), '1 2 welcome 3 bye 1\nTrue False 1 True False 3\nTrue 70\n');
      const rows = await node.list({ prefix: 'django/', lifetimes: true }).toArray();
      assert.deepEqual(
        rows.map(({ expiresAtMs }) => Math.round((expiresAtMs - Date.now()) / 86_400_000)),
        [14, 14],
      );
      assert.match(await visit(`${node.clientAddress}/ks/missing`), /OSError: kvorum: .*missing/);
      await using balancer = createServer((_, response) => response.writeHead(502).end('<h1>Bad Gateway</h1>'));
      await once(balancer.listen(0, '127.0.0.1'), 'listening');
      assert.match(await visit(`127.0.0.1:${balancer.address().port}`), /HTTP Error 502: Bad Gateway\n$/);
    },
  );

  await t.test('redis-py shows that kvorum is not Redis, with both versions of the protocol', async () => {
    for (const protocol of [2, 3]) {
      const code = `import redis; redis.from_url("redis://${node.clientAddress}", protocol=${protocol}).get("a")`;
      assert.match(await python(code), /NOTREDIS this is kvorum.*\n$/);
    }
  });
});

test('go: the worker does, fails and cancels jobs, passes a dead node, and finishes its job at SIGTERM', {
  skip: skipWithout('go', 'curl'),
}, async (t) => {
  const { node, cwd, output } = await play(t, 'go', blocksOf('go'), (kv) => kv.queue('invoices').result('first'));
  assert.match(output, /\{"id":"first","done":true,"result":"order 9007199254740993: 1250 cents"\}\n$/);
  await using silent = createServer(() => undefined);
  await once(silent.listen(0, '127.0.0.1'), 'listening');
  const env = { KVORUM_ENDPOINTS: `127.0.0.1:${silent.address().port},${node.clientAddress}` };
  const child = spawn(join(cwd, 'invoice-worker'), { env, stdio: 'ignore' });
  t.after(() => child.kill('SIGKILL'));
  const queue = node.queue('invoices');
  await assert.rejects(queue.result(await queue.add({ order: 7 })), /needs an order and cents above 0/);

  const [endless, next] = await queue.addMany([1_000, 2].map((pages) => ({ order: 8, cents: 1, pages })));
  const untilActive = (id) => waitFor(async () => (await queue.get(id)).state === 'active', id, PROCESS_WAIT);
  await untilActive(endless);
  await queue.remove(endless, { force: true });
  await untilActive(next);
  child.kill('SIGTERM');
  assert.deepEqual(await once(child, 'close'), [0, null]);
  assert.equal(await queue.result(next), 'order 8: 1 cents');
});

test('go: the generated client stores the result of a job', {
  skip: skipWithout('go', 'protoc', 'curl'),
}, async (t) => {
  const { node, cwd, output } = await play(t, 'go', blocksOf('go').slice(2), (kv) =>
    kv.get('invoices/9007199254740993'),
  );
  assert.match(output, /"added":true\}\ninvoices\/9007199254740993: 1250 cents\n$/);
  const partial = await run('sh', ['-c', `echo '{"order": 7}' | ./invoice ${node.clientAddress}`], { cwd });
  assert.deepEqual([partial.code, await node.get('invoices/7')], [1, undefined]);
});

test('go: every .proto file generates code that compiles', { skip: skipWithout('go', 'protoc') }, async (t) => {
  const cwd = copyOf(t, 'go');
  const options = { cwd, env: { ...process.env, CGO_ENABLED: '0' } };
  const plugins = [];
  for (const name of ['protoc-gen-go', 'protoc-gen-go-grpc']) {
    const path = (await mustRun('go', ['tool', '-n', name], options)).trim().split('\n').at(-1);
    plugins.push(`--plugin=${name}=${path}`);
  }
  const files = readdirSync(join(root, PROTOS), { recursive: true }).filter((path) => path.endsWith('.proto'));
  await mustRun('protoc', ['-I', join(root, PROTOS), ...plugins, '--go_out=.', '--go-grpc_out=.', ...files], options);
  await mustRun('go', ['build', './kvorum/...'], options);
  // The packages of etcd import each other by etcd's own paths.
  const etcd = join(cwd, 'go.etcd.io');
  cpSync(join(cwd, 'go.sum'), join(etcd, 'go.sum'));
  writeFileSync(join(etcd, 'go.mod'), readFileSync(join(cwd, 'go.mod'), 'utf8').replace('invoice', 'go.etcd.io'));
  await mustRun('go', ['build', './...'], { ...options, cwd: etcd });
});
