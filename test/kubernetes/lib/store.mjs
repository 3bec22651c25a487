/**
 * The three kvorum nodes in which the API server keeps its state. Their client ports need a certificate. Each node has a
 * network namespace on the bridge `eth0`, so that it can be cut off from the others while clients still reach it.
 */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { mustRun, run } from '../../../scripts/lib/run.mjs';
import { NodeProcess, SCRIPT } from '../../lib/node-process.mjs';

const IDS = [1, 2, 3];
/** Pods that start keep both cores busy, which must not cause elections. */
export const ELECTION_MS = 1_500;

const kvorum = (...words) => mustRun(process.execPath, [SCRIPT, ...words]);
const hostOf = (id) => `10.77.0.1${id}`;
const namespaceOf = (id) => `store-${id}`;
const urlOf = (id) => `https://${hostOf(id)}:2379`;

export class Store {
  #home;
  #logs;
  #nodes = new Map();

  /** `home`: an empty folder; `logs`: the folder for the nodes' logs. */
  constructor({ home, logs }) {
    this.#home = home;
    this.#logs = logs;
  }

  /** The flags of the API server: the same as for etcd. */
  get apiServerFlags() {
    const { ca, cert, key } = this.#files('apiserver');
    return [
      '--etcd-servers',
      IDS.map(urlOf).join(),
      '--etcd-cafile',
      ca,
      '--etcd-certfile',
      cert,
      '--etcd-keyfile',
      key,
    ];
  }

  /** Before any pod runs: the first `ip netns add` mounts over the namespaces of pods, which then cannot be deleted. */
  async create() {
    const nodes = IDS.flatMap((id) => ['--node', `node-${id}=${hostOf(id)}`]);
    await kvorum('certs', 'create', ...nodes, '--client', 'apiserver', '--out', this.#home);
    for (const id of IDS) {
      const name = namespaceOf(id);
      await mustRun('ip', ['netns', 'add', name]);
      await mustRun('ip', ['link', 'add', name, 'master', 'eth0', 'up', 'type', 'veth', 'peer', 'eth0', 'netns', name]);
      await mustRun('ip', ['-n', name, 'address', 'add', `${hostOf(id)}/24`, 'dev', 'eth0']);
      await mustRun('ip', ['-n', name, 'link', 'set', 'eth0', 'up']);
    }
  }

  /** `restore`: the arguments of `kvorum restore`, unless the nodes begin empty. */
  async startAll(restore) {
    for (const id of IDS) {
      if (restore !== undefined) await kvorum('restore', ...restore, ...this.#identity(id));
      this.start(id);
    }
  }

  start(id) {
    const { ca, cert, key } = this.#files(`node-${id}`);
    const flags = [
      ...['--client-address', `${hostOf(id)}:2379`, '--election-timeout-ms', String(ELECTION_MS)],
      ...['--tls-cert', cert, '--tls-key', key, '--tls-client-ca', ca, '--disk-reserve-bytes', '0'],
      ...['--peer-tls-cert', cert, '--peer-tls-key', key, '--peer-tls-ca', ca],
    ];
    const node = new NodeProcess({
      id,
      args: [...this.#identity(id), ...flags],
      prefix: ['ip', 'netns', 'exec', namespaceOf(id)],
      logPath: join(this.#logs, `${namespaceOf(id)}.log`),
      onEnded: console.error,
    });
    this.#nodes.set(id, node);
    // The scenes wait until the store answers.
    void node.start();
  }

  async kill(id) {
    const node = this.#nodes.get(id);
    if (!node.isRunning) throw new Error(`node ${id} of the store had ended by itself; logs: ${this.#logs}`);
    await node.kill();
  }

  /** Drops all packets between this node and the others. Resolves with the function that ends that. */
  async cutOff(id) {
    const others = IDS.flatMap((other) => (other === id ? [] : hostOf(other))).join();
    const iptables = (...args) => mustRun('ip', ['netns', 'exec', namespaceOf(id), 'iptables', ...args]);
    await iptables('-A', 'INPUT', '-s', others, '-j', 'DROP');
    await iptables('-A', 'OUTPUT', '-d', others, '-j', 'DROP');
    return () => iptables('-F');
  }

  /** Runs etcd's own command; resolves with exit code and output. */
  etcdctl(args, ids) {
    return run('etcdctl', [...this.etcdctlFlags(ids), ...args]);
  }

  etcdctlFlags(ids = IDS) {
    const { ca, cert, key } = this.#files('apiserver');
    return ['--endpoints', ids.map(urlOf).join(), '--cacert', ca, '--cert', cert, '--key', key];
  }

  /** Undefined unless all nodes answer, and name the same leader. */
  async leader() {
    const { code, output } = await this.etcdctl(['endpoint', 'status', '-w', 'json']);
    const leaders = new Set(code === 0 ? JSON.parse(output).map(({ Status }) => Status.leader) : []);
    return leaders.size === 1 ? [...leaders][0] : undefined;
  }

  /** Replaces the data of all nodes. */
  async restore(file) {
    const restore = async (id) => {
      await this.kill(id);
      rmSync(this.#dataDir(id), { recursive: true });
      await kvorum('restore', file, '--bump-revision', '1000000000', ...this.#identity(id));
    };
    await Promise.all(IDS.map(restore));
    for (const id of IDS) this.start(id);
  }

  #identity(id) {
    const peers = IDS.map((peer) => `${peer}=${hostOf(peer)}:2380`).join();
    return ['--data-dir', this.#dataDir(id), '--node-id', String(id), '--peers', peers];
  }

  #dataDir(id) {
    return join(this.#home, `data-${id}`);
  }

  #files(name) {
    const [ca, cert, key] = ['ca.crt', `${name}.crt`, `${name}.key`].map((file) => join(this.#home, file));
    return { ca, cert, key };
  }
}
