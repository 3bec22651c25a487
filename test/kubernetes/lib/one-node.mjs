/**
 * A whole Kubernetes cluster on one machine, without Docker: kvorum in place of etcd, the API server, controllers, the scheduler,
 * containerd, the kubelet, the proxy for Services and CoreDNS. Only for a process with its own network, mounts and
 * process ids (see own-machine.sh): everything ends with it.
 */
import { spawn } from 'node:child_process';
import { generateKeyPairSync, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { mustRun, run } from '../../../scripts/lib/run.mjs';
import { Store } from './store.mjs';

export const NODE_ADDRESS = '10.77.0.1';
export const ETCD = 'http://127.0.0.1:2379';
const PODS = '10.244.0.0/16';
const SERVICES = '10.96.0.0/16';
const API = 'https://127.0.0.1:6443';
const STARTED_MS = 120_000;
const POLL_MS = 200;
const VOLUMES = 60;

export class OneNode {
  #home;
  #logs;
  #ended;
  #running = new Map();

  /**
   * `home`: an empty temporary folder; `logs`: the folder for the logs of each program; `cgroup`: the parent of the
   * containers' groups.
   */
  constructor({ home, logs, cgroup }) {
    this.#home = home;
    this.#logs = logs;
    this.cgroup = cgroup;
    this.kubeconfig = join(home, 'admin.json');
    this.socket = join(home, 'containerd.sock');
    this.store = new Store({ home: this.#folder('store'), logs });
    this.api = { url: API, token: randomBytes(16).toString('hex') };
  }

  /** Resolves when pods can be scheduled. `images`: archives to load first. */
  async start(images, { isOnEtcd = false } = {}) {
    await this.#network();
    this.#startContainers();
    await this.store.create();
    await (isOnEtcd ? this.startEtcd('etcd') : this.startStore());
    await this.#startControl(isOnEtcd ? ['--etcd-servers', ETCD] : this.store.apiServerFlags);
    await this.#until('containerd', () => run('ctr', this.containerd('version')));
    for (const image of images) await mustRun('ctr', this.containerd('images', 'import', image));
    this.#startNode();
    await this.#makeVolumes();
    await this.#until('the node', () => this.kubectl('wait', '--for=condition=Ready', 'node/here', '--timeout=1s'));
    await this.#until('the account of pods', () => this.kubectl('get', 'serviceaccount', 'default'));
  }

  /** `restore`: see `Store.startAll`. */
  async startStore(restore) {
    await this.store.startAll(restore);
    await this.#until('the store', () => this.store.etcdctl(['get', 'any']));
  }

  async startEtcd(folder) {
    const urls = ['--listen-client-urls', ETCD, '--advertise-client-urls', ETCD];
    this.startProgram('etcd', ['--data-dir', this.#folder(folder), ...urls]);
    await this.#until('etcd', () => run('etcdctl', ['--endpoints', ETCD, 'get', 'any']));
  }

  /** Resolves with a function that starts it again. */
  async stop(program) {
    const { child, args } = this.#running.get(program);
    child.removeAllListeners('exit');
    if (!child.kill('SIGKILL')) throw new Error(`${program} had ended by itself; logs: ${this.#logs}`);
    await once(child, 'exit');
    return () => this.startProgram(program, args);
  }

  /** Names the first program that has ended by itself. */
  get ended() {
    return this.#ended;
  }

  /** Runs `kubectl`; resolves with exit code and output. */
  kubectl(...args) {
    return run('kubectl', args, { env: this.env });
  }

  get env() {
    return { ...process.env, KUBECONFIG: this.kubeconfig };
  }

  containerd(...args) {
    return ['--address', this.socket, '--namespace', 'k8s.io', ...args];
  }

  async #network() {
    // With an address of its own, a bridge does not take that of a port.
    await mustRun('ip', ['link', 'set', 'lo', 'up']);
    await mustRun('ip', ['link', 'add', 'eth0', 'address', '02:00:00:00:00:01', 'type', 'bridge']);
    await mustRun('ip', ['address', 'add', `${NODE_ADDRESS}/24`, 'dev', 'eth0']);
    await mustRun('ip', ['link', 'set', 'eth0', 'up']);
    await mustRun('ip', ['route', 'add', 'default', 'dev', 'eth0']);
    writeFileSync('/proc/sys/net/ipv4/ip_forward', '1');
  }

  async startApiServer(storeFlags) {
    const { token } = this.api;
    const key = join(this.#home, 'accounts.key');
    this.startProgram('kube-apiserver', [
      ...[...storeFlags, '--watch-cache-sizes', 'podtemplates#0'],
      ...['--cert-dir', this.#folder('api'), '--advertise-address', NODE_ADDRESS],
      ...['--service-cluster-ip-range', SERVICES, '--service-account-issuer', 'https://kubernetes.default.svc'],
      ...['--service-account-key-file', key, '--service-account-signing-key-file', key],
      ...['--token-auth-file', this.#file('tokens', `${token},admin,admin,system:masters\n`)],
      ...['--authorization-mode', 'RBAC', '--kubelet-preferred-address-types', 'InternalIP'],
    ]);
    await this.#until('the API server', () => this.kubectl('get', '--raw', '/readyz'));
  }

  async #startControl(storeFlags) {
    const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
    const key = this.#file('accounts.key', privateKey.export({ type: 'pkcs8', format: 'pem' }));
    this.#file('admin.json', JSON.stringify(adminConfig(this.api.token)));
    await this.startApiServer(storeFlags);
    this.startProgram('kube-controller-manager', [
      ...['--kubeconfig', this.kubeconfig, '--service-account-private-key-file', key, '--leader-elect=false'],
      // Lets pods verify the API server's certificate.
      ...['--root-ca-file', join(this.#folder('api'), 'apiserver.crt')],
      ...['--use-service-account-credentials', '--flex-volume-plugin-dir', this.#folder('volume-plugins')],
    ]);
    this.startProgram('kube-scheduler', ['--kubeconfig', this.kubeconfig, '--leader-elect=false']);
  }

  #startContainers() {
    const networks = this.#folder('networks');
    writeFileSync(join(networks, 'pods.conflist'), JSON.stringify(podNetwork(this.#folder('addresses'))));
    const config = `version = 2
root = "${this.#folder('containers')}"
state = "${this.#folder('containers-state')}"
[grpc]
address = "${this.socket}"
[plugins."io.containerd.internal.v1.opt"]
path = "${this.#folder('opt')}"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:1"
restrict_oom_score_adj = true
[plugins."io.containerd.grpc.v1.cri".cni]
bin_dir = "/usr/lib/cni"
conf_dir = "${networks}"
`;
    this.startProgram('containerd', ['--config', this.#file('containerd.toml', config)]);
  }

  #startNode() {
    const kubelet = {
      apiVersion: 'kubelet.config.k8s.io/v1beta1',
      kind: 'KubeletConfiguration',
      authentication: { anonymous: { enabled: true }, webhook: { enabled: false } },
      authorization: { mode: 'AlwaysAllow' },
      cgroupDriver: 'cgroupfs',
      cgroupRoot: this.cgroup,
      cgroupsPerQOS: false,
      enforceNodeAllocatable: [],
      failCgroupV1: false,
      failSwapOn: false,
      localStorageCapacityIsolation: false,
      volumePluginDir: this.#folder('volume-plugins'),
      containerRuntimeEndpoint: `unix://${this.socket}`,
      clusterDNS: [NODE_ADDRESS],
      clusterDomain: 'cluster.local',
      resolvConf: this.#file('resolv.conf', `nameserver ${NODE_ADDRESS}\n`),
      // Other programs use the machine's disk and memory, too.
      evictionHard: { 'memory.available': '50Mi' },
      imageGCHighThresholdPercent: 100,
    };
    this.startProgram('kubelet', [
      ...['--kubeconfig', this.kubeconfig, '--config', this.#file('kubelet.json', JSON.stringify(kubelet))],
      ...['--root-dir', this.#folder('kubelet'), '--cert-dir', this.#folder('kubelet-certs')],
      ...['--node-ip', NODE_ADDRESS, '--hostname-override', 'here'],
      // A container that is starting counts as dead. With the default of 1, the clean-up of each minute can then
      // remove the one before it, whose log `kubectl logs --previous` reads.
      ...['--maximum-dead-containers-per-container', '2'],
    ]);
    this.startProgram('kube-proxy', [
      ...['--kubeconfig', this.kubeconfig, '--cluster-cidr', PODS, '--hostname-override', 'here'],
      // These settings belong to the machine, and must not change.
      ...[
        '--conntrack-max-per-core=0',
        '--conntrack-tcp-timeout-established=0',
        '--conntrack-tcp-timeout-close-wait=0',
      ],
    ]);
    const names = `.:53 {
  bind ${NODE_ADDRESS}
  errors
  kubernetes cluster.local {
    kubeconfig ${this.kubeconfig}
    ttl 1
  }
}
`;
    this.startProgram('coredns', ['-conf', this.#file('Corefile', names)]);
  }

  /** Volumes for claims without a class, as a kubelet gives a new disk to a pod with `fsGroup: 1000`. */
  async #makeVolumes() {
    const items = Array.from({ length: VOLUMES }, (_, at) => {
      const path = join(this.#folder('volumes'), String(at));
      return {
        apiVersion: 'v1',
        kind: 'PersistentVolume',
        metadata: { name: `volume-${at}` },
        spec: {
          capacity: { storage: '20Gi' },
          accessModes: ['ReadWriteOnce'],
          persistentVolumeReclaimPolicy: 'Retain',
          hostPath: { path },
        },
      };
    });
    for (const { spec } of items) await mustRun('install', ['-d', '-g', '1000', '-m', '2775', spec.hostPath.path]);
    const list = this.#file('volumes.json', JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
    await mustRun('kubectl', ['create', '-f', list], { env: this.env });
  }

  startProgram(program, args) {
    const log = openSync(join(this.#logs, `${program}.log`), 'a');
    const child = spawn(program, args, { stdio: ['ignore', log, log] });
    closeSync(log);
    this.#running.set(program, { child, args });
    child.on('error', ({ message }) => (this.#ended ??= `${program}: ${message}`));
    child.on('exit', (code, signal) => (this.#ended ??= `${program} ended (${signal ?? code})`));
  }

  async #until(what, attempt) {
    const untilMs = performance.now() + STARTED_MS;
    for (;;) {
      const { code, output } = await attempt();
      if (code === 0) return;
      const problem =
        this.#ended ?? (performance.now() > untilMs ? `${what} does not start: ${output.trim()}` : undefined);
      if (problem !== undefined) throw new Error(`${problem}; logs: ${this.#logs}`);
      await sleep(POLL_MS);
    }
  }

  #folder(name) {
    const path = join(this.#home, name);
    mkdirSync(path, { recursive: true });
    return path;
  }

  #file(name, text) {
    const path = join(this.#home, name);
    writeFileSync(path, text, { mode: 0o600 });
    return path;
  }
}

function adminConfig(token) {
  return {
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name: 'here', cluster: { server: API, 'insecure-skip-tls-verify': true } }],
    users: [{ name: 'admin', user: { token } }],
    contexts: [{ name: 'here', context: { cluster: 'here', user: 'admin' } }],
    'current-context': 'here',
  };
}

/**
 * Each pod has its own veth pair and is routed by the machine, so that everything sent to a Service passes its
 * rules.
 */
function podNetwork(dataDir) {
  const ipam = { type: 'host-local', dataDir, ranges: [[{ subnet: PODS }]], routes: [{ dst: '0.0.0.0/0' }] };
  return { cniVersion: '0.4.0', name: 'pods', plugins: [{ type: 'ptp', ipam }] };
}
