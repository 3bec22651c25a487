/** Real nodes on loopback whose memory is limited by a cgroup or `ulimit -d`, and watched through /proc. Linux only. */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { kvorum } from '../cluster/lib/commands.mjs';
import { Cluster } from '../lib/cluster.mjs';
import { nodeEnvironment } from '../lib/node-process.mjs';
import { until } from '../lib/until.mjs';

export const ROOT = { user: 'root', password: 'root-password' };

/** `ulimit -d` also counts memory that is never touched, mostly the code space and stacks of threads. A container's limit does not. */
const UNTOUCHED_MIB = 128 + 510 + 64;
const SAMPLE_MS = 50;

export class LimitedNodes extends Cluster {
  /** Of the nodes that ended by themselves. */
  deaths = [];
  /** Resident MiB of any node. `own` leaves out cached files, which the system takes back at a container's limit. */
  peak = { own: 0, all: 0 };
  #cgroups = [];
  #sampler = setInterval(() => this.#sample(), SAMPLE_MS);

  constructor() {
    super({ root: mkdtempSync(join(tmpdir(), 'kvorum-memory-')), onEnded: (text) => this.deaths.push(text) });
  }

  async create(size, mebibytes, moreFlags = []) {
    const passwordFile = join(this.root, 'password');
    writeFileSync(passwordFile, ROOT.password, { mode: 0o600 });
    // The nodes share their cores with the load.
    const limits = ['--memory-bytes', `${mebibytes}MiB`, '--election-timeout-ms', '3000'];
    const optionsOf = (id) => ({
      // In a container, Node.js takes half of the limit for its heap.
      env: nodeEnvironment({ NODE_OPTIONS: `--max-old-space-size=${mebibytes >> 1}` }),
      prefix: ['sh', '-c', `ulimit -c 0 && ${this.#limit(id, mebibytes)} && exec "$@"`, 'sh'],
    });
    await this.addStatic({ size, flags: ['--root-password-file', passwordFile, ...limits, ...moreFlags], optionsOf });
    await this.restart();
  }

  /** Kills all nodes, and waits until they are ready again. */
  async restart() {
    await this.kill();
    await this.startMissing();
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
    const flags = ['--user', ROOT.user, '--password-file', join(this.root, 'password'), '--timeout', '30s'];
    return kvorum([...words, ...flags], { endpoint: this.addresses.join() });
  }

  async close() {
    clearInterval(this.#sampler);
    await super.close();
    for (const cgroup of this.#cgroups.splice(0)) rmdirSync(cgroup);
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
