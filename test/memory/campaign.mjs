/** One user takes all that three small nodes give. Another one reads meanwhile, and then root cleans up. */
import assert from 'node:assert/strict';
import { get } from 'node:http';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { until } from '../lib/until.mjs';
import { LimitedNodes } from './limited-nodes.mjs';

const MEBIBYTES = 512;
const REPORT_MS = 15_000;

/** Resolves with whether all went well. */
export async function runCampaign({ seconds, areKeysLast, flags }, onStarted) {
  const cluster = new LimitedNodes();
  let leaking = [];
  const endLeaks = () => Promise.all(leaking.map((worker) => worker.terminate()));
  const close = () => Promise.all([endLeaks(), cluster.close()]);
  onStarted(close);
  const problems = [];
  try {
    await cluster.create(3, MEBIBYTES, flags);
    const token = await addUser(cluster, 'shop');
    const blog = new Reader(cluster, await addUser(cluster, 'blog'), problems);
    await blog.untilWritten();
    const keysAfterMs = areKeysLast ? (seconds * 1_000) / 3 : 0;
    const workerData = { ports: cluster.nodes.map(({ port }) => port), token, keysAfterMs };
    // One thread writes, and each of the others leaks the clients of one node.
    const counts = [];
    leaking = [undefined, ...workerData.ports].map((leakPort, at) =>
      new Worker(new URL('./leaking-program.mjs', import.meta.url), { workerData: { ...workerData, leakPort } })
        .on('message', (sent) => (counts[at] = sent))
        .on('error', (error) => problems.push(error.stack)),
    );
    for (let leftMs = seconds * 1_000; leftMs > 0 && cluster.deaths.length === 0; leftMs -= REPORT_MS) {
      await blog.readDuring(sleep(Math.min(leftMs, REPORT_MS)));
      console.log(`shop: ${JSON.stringify(counts)}; reads of blog: ${blog.reads}; peak: ${cluster.peak.own} MiB`);
    }
    assert.equal(cluster.deaths.length, 0, 'nodes have died');
    await blog.readDuring(typePrinted(cluster, /token revoke/));
    await endLeaks();
    console.log('restarting the full nodes');
    await cluster.restart();
    await blog.readDuring(typePrinted(cluster, /del|compact|lease revoke/).then(() => blog.untilWritten()));
    console.log('writes work again; restarting');
    await cluster.restart();
    await blog.untilWritten();
    console.log(`${blog.reads} reads, the slowest in ${Math.round(blog.slowestMs)} ms`);
  } catch (error) {
    problems.push(error.stack);
  }
  await close();
  const { own, all } = cluster.peak;
  console.log(`peak resident memory of a node: ${own} MiB; ${all} MiB with cached files`);
  if (own > MEBIBYTES) problems.push(`a node took more than ${MEBIBYTES} MiB`);
  problems.unshift(...cluster.deaths);
  console.log(
    problems.length === 0 ? 'passed' : `FAILED, ${problems.length} times:\n${problems.slice(0, 20).join('\n')}`,
  );
  return problems.length === 0;
}

/** Resolves with a token for the keys that begin with the name. */
async function addUser(cluster, name) {
  await cluster.ask('POST', '/auth/roles', { name });
  await cluster.ask('POST', `/auth/roles/${name}/grant`, { access: 'readwrite', prefix: `${name}/` });
  await cluster.ask('POST', '/auth/users', { name, roles: [name] });
  return JSON.parse(await cluster.ask('POST', '/auth/tokens', { name, user: name })).token;
}

/** Root types those commands in the warnings about limits that match. */
async function typePrinted(cluster, pattern) {
  const { problems } = JSON.parse(await cluster.ask('GET', '/cluster/health'));
  console.log(problems.map(({ code, message }) => `  health: ${code}: ${message}`).join('\n'));
  const aboutLimits = problems.filter(({ code }) => /^(MEMORY|MANY)_/.test(code));
  const printed = aboutLimits.flatMap(({ message }) => message.match(/(?<=kvorum ).*?(?= &&|\. |$)/g) ?? []);
  const commands = new Set(printed.filter((command) => pattern.test(command)));
  assert.ok(commands.size > 0, `health prints no command like ${pattern}; was the run too short to reach the limits?`);
  for (const command of commands) {
    const words = command.replace('PREFIX', 'shop/').split(' ');
    console.log(`kvorum ${words.join(' ')}: ${(await cluster.type(words)).trim()}`);
  }
}

/** Reads a large value at every node, each time on a new connection, and never tries twice. */
class Reader {
  reads = 0;
  slowestMs = 0;
  #cluster;
  #request;
  #problems;

  constructor(cluster, token, problems) {
    this.#cluster = cluster;
    const headers = { authorization: `Bearer ${token}`, connection: 'close' };
    this.#request = { path: '/kv/blog/page', headers, timeoutMs: 15_000 };
    this.#problems = problems;
  }

  async untilWritten() {
    const { addresses, http } = this.#cluster;
    const put = { ...this.#request, method: 'PUT', body: Buffer.alloc(100_000) };
    const isWritten = async () => (await http.send(addresses[0], put)).status < 300 || undefined;
    assert.ok(await until(60_000, isWritten), 'blog cannot write');
  }

  async #read(address) {
    const { path, headers, timeoutMs } = this.#request;
    const request = get(`http://${address}${path}`, { headers, agent: false, signal: AbortSignal.timeout(timeoutMs) });
    const answer = await new Promise((resolve, reject) => request.on('response', resolve).on('error', reject));
    const body = await text(answer);
    return answer.statusCode === 200 ? undefined : body;
  }

  async readDuring(work) {
    const state = { isOver: false };
    const readers = this.#cluster.addresses.map(async (address) => {
      for (; !state.isOver; await sleep(100)) {
        const startMs = performance.now();
        const problem = await this.#read(address).catch(({ message }) => message);
        this.reads += 1;
        this.slowestMs = Math.max(this.slowestMs, performance.now() - startMs);
        if (problem !== undefined) this.#problems.push(`read ${this.reads} of blog failed: ${problem}`);
      }
    });
    await Promise.all([work.finally(() => (state.isOver = true)), ...readers]);
  }
}
