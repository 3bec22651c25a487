// Tests the cache handler with a real build of Next.js and two `next start`, as docs/frameworks.md sets them up.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { dirname, join } from 'node:path';
import { after, test } from 'node:test';
import { startNode } from 'kvorum';
import { mustRun } from '../scripts/lib/run.mjs';
import { snippetsOf } from '../test/docs/snippets.mjs';
import { installApplication } from '../test/lib/application.mjs';
import { requireSoon } from '../test/lib/until.mjs';

const { application, skip } = await installApplication('next@16', 'react@19', 'react-dom@19');
const NEXT = join(application, 'node_modules', 'next', 'dist', 'bin', 'next');
const soon = (probe, what) => requireSoon(probe, what, { timeoutMs: 30_000 });

/** The application's data. Each name counts its reads, and `extras` can delay an answer or add to it. */
const [reads, extras] = [new Map(), new Map()];
const source = createServer((request, response) => {
  const name = request.url.slice(1);
  const count = (reads.get(name) ?? 0) + 1;
  reads.set(name, count);
  void Promise.resolve(extras.get(name)?.()).then((extra = '') => response.end(`${name}=${count};${extra}`));
});
await once(source.listen(0, '127.0.0.1'), 'listening');
after(() => source.close());
const SOURCE = `http://127.0.0.1:${source.address().port}`;

const READ = `const read = async (name, next) => (await fetch('${SOURCE}/' + name, next && { cache: 'force-cache', next })).text();`;
const CONFIG = snippetsOf('frameworks').find(({ heading }) => heading === 'Next.js').code;
const HANDLER = readFileSync(join(import.meta.dirname, 'nextjs', 'cache-handler.mjs'), 'utf8');
const COMMON = {
  'cache-handler.mjs': HANDLER,
  'app/layout.js': 'export default ({ children }) => <html><body>{children}</body></html>;',
  'proxy.js': 'export function proxy() {}',
  'app/revalidate/route.js': `import { revalidatePath, revalidateTag } from 'next/cache';
    export async function POST(request) {
      const { tag, path } = await request.json();
      if (tag) revalidateTag(tag, 'max');
      else revalidatePath(path);
      return new Response();
    }`,
};
const pageWith = (read) =>
  `export default async ({ params }) => { const { name } = await params; return <p>{await ${read}}</p>; };`;
const CLASSIC = {
  'next.config.mjs': CONFIG,
  'app/page/[name]/page.js': `${READ} export const generateStaticParams = () => [];
    ${pageWith('read(name, { tags: [name] })')}`,
  'app/built/[name]/page.js': `${READ} export const generateStaticParams = () => [{ name: 'built' }];
    export const dynamicParams = false; ${pageWith('read(name, { tags: [name] })')}`,
  'app/timed/[name]/page.js': `${READ} export const generateStaticParams = () => [];
    export const revalidate = 1; ${pageWith('read(name)')}`,
  'app/dynamic/[name]/page.js': `${READ} ${pageWith('read(name, { tags: [name] })')}`,
  'app/bytes/route.js': `export const dynamic = 'force-static';
    export const GET = () => new Response(Uint8Array.of(0, 255, ...crypto.getRandomValues(new Uint8Array(16))));`,
  'pages/old/[name].js': `${READ} export const getStaticPaths = () => ({ paths: [], fallback: 'blocking' });
    export const getStaticProps = async ({ params }) => ({ props: { text: await read(params.name) } });
    export default function Old({ text }) { return <p>{text}</p>; }`,
  'pages/api/renew.js': `export default async (request, response) => {
      await response.revalidate(request.query.path);
      response.end();
    };`,
};
const COMPONENTS = {
  'cache-handler.mjs': HANDLER.replace('.prefix(', ".keyspace('pages')$&"),
  'next.config.mjs': CONFIG.replace('export default {', '$& cacheComponents: true, partialPrefetching: true,'),
  'app/page.js': `import { cacheTag } from 'next/cache'; ${READ}
    async function cached() { 'use cache'; cacheTag('used'); return read('used'); }
    export default async () => <p>{await cached()}</p>;`,
};

const environment = (more) => ({ PATH: process.env.PATH, NEXT_TELEMETRY_DISABLED: '1', ...more });

/** Writes an application, and builds it while no node runs. */
async function build(name, files) {
  const cwd = join(application, name);
  for (const [path, text] of Object.entries({ ...COMMON, ...files })) {
    mkdirSync(dirname(join(cwd, path)), { recursive: true });
    writeFileSync(join(cwd, path), text);
  }
  const rebuild = (more) => mustRun(process.execPath, [NEXT, 'build'], { cwd, env: environment(more) });
  assert.doesNotMatch(await rebuild(), /ClientError|warning/i);
  return { cwd, rebuild };
}

async function serve(t, cwd, { node, kv }, more) {
  const env = environment({ KVORUM_ENDPOINTS: `${node.clientAddress},${node.clientAddress}`, ...more });
  const child = spawn(process.execPath, [NEXT, 'start', '-H', '127.0.0.1', '-p', '0'], { cwd, env });
  t.after(() => child.kill('SIGKILL'));
  let log = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (log += chunk));
  const [url] = await soon(() => /http:\/\/127.0.0.1:\d+/.exec(log), 'next start');
  return {
    url,
    log: () => log,
    /** The data that a page shows. */
    async show(path) {
      const text = await (await fetch(url + path)).text();
      return /<p>(\w+=\d+);/.exec(text)?.[1] ?? assert.fail(`${text.slice(0, 500)}\n${log}`);
    },
    /** Next.js calls the handler after its answer, so this waits for the write. */
    async revalidate(what) {
      const fromRevision = (await kv.list({ prefix: '{next}/' }).revision()) + 1;
      await fetch(`${url}/revalidate`, { method: 'POST', body: JSON.stringify(what) });
      for await (const _ of kv.watch({ prefix: '{next}/tags/', fromRevision }).events()) break;
    },
  };
}

async function startBoth(t, cwd, keyspace) {
  const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  await node.cluster.keyspaces.create('pages', { shards: 4, maxBytes: 256 * 2 ** 20, whenFull: 'evict' });
  const kv = node.keyspace(keyspace);
  const [a, b] = await Promise.all([1, 2].map(() => serve(t, cwd, { node, kv })));
  return { node, kv, a, b };
}

// oxlint-disable-next-line max-lines-per-function -- The cases share one build.
test('two servers of Next.js', { skip, timeout: 300_000 }, async (t) => {
  const { cwd } = await build('classic', CLASSIC);
  const { node, a, b } = await startBoth(t, cwd, 'default');
  const showBoth = async (path) => [await b.show(path), await a.show(path)];

  await t.test('they share a page, and a revalidation of its tag or its path', async () => {
    assert.deepEqual(await showBoth('/page/tea'), ['tea=1', 'tea=1']);
    assert.equal(await b.show('/page/milk'), 'milk=1');
    assert.equal((await fetch(`${a.url}/page/milk`)).headers.get('x-nextjs-cache'), 'HIT');
    await a.revalidate({ tag: 'tea' });
    assert.deepEqual(await showBoth('/page/tea'), ['tea=2', 'tea=2']);
    await a.revalidate({ path: '/page/tea' });
    assert.deepEqual([...(await showBoth('/page/tea')), await a.show('/page/milk')], ['tea=3', 'tea=3', 'milk=1']);
  });

  await t.test('they share the fetched data of a dynamic page', async () => {
    assert.equal(await a.show('/dynamic/price'), 'price=1');
    await a.revalidate({ tag: 'another' });
    assert.deepEqual(await showBoth('/dynamic/price'), ['price=1', 'price=1']);
    await a.revalidate({ tag: 'price' });
    assert.equal(await b.show('/dynamic/price'), 'price=2');
  });

  await t.test('a page from the build can be revalidated, also without dynamicParams', async () => {
    assert.deepEqual(await showBoth('/built/built'), ['built=2', 'built=2']);
    await a.revalidate({ tag: 'built' });
    assert.deepEqual(await showBoth('/built/built'), ['built=3', 'built=3']);
  });

  await t.test('a revalidation during the rendering counts', async () => {
    extras.set('race', () => extras.delete('race') && b.revalidate({ tag: 'race' }));
    assert.equal(await a.show('/page/race'), 'race=1');
    assert.deepEqual(await showBoth('/page/race'), ['race=2', 'race=2']);
  });

  await t.test("a page's time, and the revalidation of the Pages Router, count at the other server", async () => {
    assert.equal(await a.show('/timed/clock'), 'clock=1');
    await soon(async () => (await b.show('/timed/clock')) !== 'clock=1', 'a newer page');
    assert.deepEqual(await showBoth('/old/news'), ['news=1', 'news=1']);
    await fetch(`${a.url}/api/renew?path=/old/news`);
    assert.equal(await b.show('/old/news'), 'news=2');
  });

  await t.test('bytes, and the segments for prefetching, come back as they were stored', async () => {
    const segment = { rsc: '1', 'next-router-prefetch': '1', 'next-router-segment-prefetch': '/_tree' };
    for (const [path, headers] of [['/bytes'], ['/page/rsc', { rsc: '1' }], ['/page/segment', segment]]) {
      const [first, second] = [await fetch(a.url + path, { headers }), await fetch(b.url + path, { headers })];
      assert.deepEqual([first.status, second.status, second.headers.get('x-nextjs-cache')], [200, 200, 'HIT'], path);
      assert.deepEqual(await second.bytes(), await first.bytes());
    }
    assert.doesNotMatch(a.log() + b.log(), /error|failed/i);
  });

  await t.test('a page that grows too large is served, and its older version is not', async () => {
    assert.equal(await a.show('/old/large'), 'large=1');
    extras.set('large', () => randomBytes(2_000_000).toString('base64'));
    await fetch(`${a.url}/api/renew?path=/old/large`);
    assert.deepEqual(await showBoth('/old/large'), ['large=3', 'large=4']);
    assert.match(a.log(), /Failed to update prerender cache.*REQUEST_TOO_LARGE/s);
  });

  await t.test('all keys expire, and pages are served without a node', async () => {
    for await (const { key } of node.list()) assert.ok((await node.get(key)).ttlMs > 6 * 86_400_000);
    await node.close();
    assert.equal(await a.show('/page/tea'), 'tea=4');
  });
});

test("'use cache', in a sharded cache: a revalidation counts at both, and builds share nothing", {
  skip,
}, async (t) => {
  const { cwd, rebuild } = await build('components', COMPONENTS);
  const { a, b, ...store } = await startBoth(t, cwd, 'pages');
  const isNew = async (server) => {
    const before = reads.get('used');
    return Number((await server.show('/')).split('=')[1]) > before;
  };
  assert.deepEqual([await isNew(b), await isNew(a)], [true, false]);
  await a.revalidate({ tag: 'used' });
  assert.deepEqual([await isNew(b), await isNew(a)], [true, false]);
  // All builds with a deployment id have the same build id.
  for (const more of [{}, { NEXT_DEPLOYMENT_ID: 'one' }, { NEXT_DEPLOYMENT_ID: 'two' }]) {
    await rebuild(more);
    assert.equal(await isNew(await serve(t, cwd, store, more)), true);
  }
});
