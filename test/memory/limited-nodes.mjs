/** Real nodes on loopback whose memory is limited by a cgroup or `ulimit -d`, and watched through /proc. Linux only. */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, rmdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts } from '../../packages/server/dist/testing/free-ports.js';
import { kvorum } from '../cluster/lib/commands.mjs';
import { nodeEnvironment } from '../lib/cluster.mjs';
import { HttpClient } from '../lib/http-client.mjs';
import { NodeProcess } from '../lib/node-process.mjs';
import { until } from '../lib/until.mjs';

export const ROOT = { user: 'root', password: 'root-password' };

/** `ulimit -d` also counts memory that is never touched, mostly the stacks of threads. A container's limit does not. */
const UNTOUCHED_MIB = 128;
const SAMPLE_MS = 50;

export class LimitedNodes {
  /** Of the nodes that ended by themselves. */
  deaths = [];
  nodes = [];
  /** Resident MiB of any node. `own` leaves out cached files, which the system takes back at a container's limit. */
  peak = { own: 0, all: 0 };
  http = new HttpClient();
  #cgroups = [];
  #folder = mkdtempSync(join(tmpdir(), 'kvorum-memory-'));
  #sampler = setInterval(() => this.#sample(), SAMPLE_MS);

  get addresses() {
    return this.nodes.map(({ address }) => address);
  }

  async create(count, mebibytes, flags = []) {
    writeFileSync(join(this.#folder, 'password'), ROOT.password, { mode: 0o600 });
    const ports = await freePorts(2 * count);
    const peers = ports.slice(count).map((port, at) => `${at + 1}=127.0.0.1:${port}`);
    this.nodes = peers.map((_, at) => {
      const id = at + 1;
      const args = [
        ...['--node-id', String(id), '--data-dir', join(this.#folder, `node-${id}`), '--peers', peers.join()],
        ...['--client-address', `127.0.0.1:${ports[at]}`, '--root-password-file', join(this.#folder, 'password')],
        // The nodes share their cores with the load.
        ...['--memory-bytes', `${mebibytes}MiB`, '--election-timeout-ms', '3000'],
        ...flags,
      ];
      // In a container, Node.js takes half of the limit for its heap.
      const env = { ...nodeEnvironment(), NODE_OPTIONS: `--max-old-space-size=${mebibytes >> 1}` };
      const prefix = ['sh', '-c', `ulimit -c 0 && ${this.#limit(id, mebibytes)} && exec "$@"`, 'sh'];
      const logPath = join(this.#folder, `node-${id}.log`);
      return new NodeProcess({ id, args, env, prefix, logPath, onEnded: (text) => this.deaths.push(text) });
    });
    await this.restart();
  }

  /** Kills all nodes, and waits until they are ready again. */
  async restart() {
    await Promise.all(this.nodes.map((node) => node.kill()));
    await Promise.all(this.nodes.map((node) => node.start()));
    assert.deepEqual(this.deaths, []);
    for (const address of this.addresses) {
      const isReady = async () =>
        (await this.http.send(address, { method: 'GET', path: '/readyz' })).status === 200 || undefined;
      assert.ok(await until(120_000, isReady), `${address} is not ready. ${this.deaths.join('\n')}`);
    }
  }

  /** A request of root; resolves with the text of the answer. */
  async ask(method, path, json) {
    const headers = { authorization: `Basic ${btoa(`${ROOT.user}:${ROOT.password}`)}` };
    const answer = await this.http.send(this.addresses[0], {
      method,
      path,
      headers,
      body: JSON.stringify(json),
      timeoutMs: 30_000,
    });
    assert.ok(answer.status < 300, `${method} ${path}: ${answer.body ?? answer.kind}`);
    return answer.body.toString();
  }

  /** A command of root. */
  type(words) {
    const flags = ['--user', ROOT.user, '--password-file', join(this.#folder, 'password'), '--timeout', '30s'];
    return kvorum([...words, ...flags], { endpoint: this.addresses.join() });
  }

  async close() {
    clearInterval(this.#sampler);
    this.http.close();
    await Promise.all(this.nodes.map((node) => node.kill()));
    for (const cgroup of this.#cgroups.splice(0)) rmdirSync(cgroup);
    rmSync(this.#folder, { recursive: true, force: true });
  }

  /** The shell command that limits a node: a cgroup (version 1) below our own, if we may make one. */
  #limit(id, mebibytes) {
    const own = /:memory:(.*)/.exec(readFileSync('/proc/self/cgroup', 'utf8'))?.[1] ?? '';
    const cgroup = join('/sys/fs/cgroup/memory', own, `kvorum-${process.pid}-${id}`);
    try {
      mkdirSync(cgroup);
    } catch (error) {
      console.log(`node ${id}: no cgroup (${error.code}), so ulimit -d`);
      return `ulimit -d ${(mebibytes + UNTOUCHED_MIB) * 1024}`;
    }
    this.#cgroups.push(cgroup);
    writeFileSync(join(cgroup, 'memory.limit_in_bytes'), `${mebibytes}M`);
    return `echo $$ >'${cgroup}/cgroup.procs'`;
  }

  #sample() {
    for (const { pid } of this.nodes.filter(({ isRunning }) => isRunning)) {
      const status = readFileSync(`/proc/${pid}/status`, 'utf8');
      const mebibytes = (name) => Math.ceil(Number(new RegExp(`${name}:\\s+(\\d+)`).exec(status)?.[1] ?? 0) / 1024);
      this.peak = {
        own: Math.max(this.peak.own, mebibytes('RssAnon')),
        all: Math.max(this.peak.all, mebibytes('VmHWM')),
      };
    }
  }
}
