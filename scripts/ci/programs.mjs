// The programs that parts of `.ci/run` need, and how to install them.
import { existsSync, globSync } from 'node:fs';
import { devNull, homedir } from 'node:os';
import { delimiter, join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { mustRun, run } from '../lib/run.mjs';

/** test/kubernetes looks for its programs here, too. */
const FOLDER = join(homedir(), '.cache', 'kvorum');
const INSTALL_MS_MAX = 900_000;

/** The PATH for the commands of the parts, once their programs are installed. */
export function searchPath() {
  return [
    // The system's `age` and Python can be too old.
    join(FOLDER, 's3', 'bin'),
    join(FOLDER, 'python', 'bin'),
    process.env.PATH,
    join(FOLDER, 'actionlint', 'bin'),
    join(FOLDER, 'valkey', 'bin'),
    join(FOLDER, 'go'),
    ...globSync('/usr/lib/postgresql/*/bin'),
  ].join(delimiter);
}

/** Debian's packages, each with a command that succeeds if it is installed. */
const debian = {
  chromium: 'command -v chromium',
  conntrack: 'command -v conntrack',
  containerd: 'command -v containerd',
  'containernetworking-plugins': 'test -x /usr/lib/cni/ptp',
  curl: 'command -v curl',
  'docker.io': 'command -v dockerd',
  'etcd-client': 'command -v etcdctl',
  fish: 'command -v fish',
  gcc: 'command -v gcc',
  iproute2: 'command -v ip',
  iptables: 'command -v iptables',
  'libc6-dev': 'test -f /usr/include/malloc.h',
  nftables: 'command -v nft',
  'nginx-light': 'test -x /usr/sbin/nginx',
  'nghttp2-client': 'command -v h2load',
  openssl: 'command -v openssl',
  postgresql: 'ls /usr/lib/postgresql/*/bin/initdb',
  procps: 'command -v ps',
  prometheus: 'command -v promtool',
  'prometheus-alertmanager': 'command -v prometheus-alertmanager',
  'protobuf-compiler': 'command -v protoc',
  'python3-grpcio': '/usr/bin/python3 -c "import grpc"',
  'python3-pip': 'python3 -m pip --version',
  'qemu-user': 'command -v qemu-aarch64',
  'redis-server': 'command -v redis-server',
  runc: 'command -v runc',
  serf: 'command -v serf',
  strace: 'command -v strace',
  systemd: 'test -x /usr/lib/systemd/systemd',
  'vde-switch': 'command -v vde_switch',
  'vde-wirefilter': 'command -v wirefilter',
  zsh: 'command -v zsh',
};

const KUBERNETES = 'kubernetes-server=1.34 kubernetes-node=1.34 kubernetes-client=1.34 kubernetes-helm=4.2';

const others = {
  actionlint: () => fromConda('actionlint', 'actionlint', 'actionlint=1.7 shellcheck'),
  kubernetes: () => fromConda('kubernetes', 'helm', `${KUBERNETES} etcd=3.4 coredns=1.8`),
  async python() {
    const { output } = await run('bash', ['-c', 'python3 -m pip --version']);
    if (!output.includes('(python 3.15)')) await fromConda('python', 'python3', 'python=3.15 pip');
  },
  's3-servers': () => fromConda('s3', 'minio', 'minio-server rclone age'),
  valkey: () => fromConda('valkey', 'valkey-server', 'valkey-server'),
  h2spec: () => runInstaller('go', 'install', 'github.com/summerwind/h2spec/cmd/h2spec@v2.2.1+incompatible'),
  'deploy-parsers': () => fillGoCache('kubernetes'),
  'etcd-mutex': () => fillGoCache('etcd-mutex'),
  'etcd-raft': () => fillGoCache('etcd-raft'),
  'memberlist-peer': () => fillGoCache('memberlist-peer'),
  // Its own code needs the files that its test generates.
  'go-example': () => runInstaller('go', '-C', join('examples', 'go'), 'build', 'tool', 'google.golang.org/grpc'),
  async etcd() {
    // This import needs the build.
    const { prepareEtcd } = await import('../../test/oracles/etcd/server.mjs');
    const { problem } = await prepareEtcd(INSTALL_MS_MAX);
    if (problem !== undefined) throw new Error(problem);
  },
};

export const programNames = Object.keys({ ...debian, ...others });

/** Installs those of the programs that are missing. Resolves with a text for each failure. */
export async function install(names) {
  const missing = [];
  for (const name of names)
    if (name in debian && (await run('bash', ['-c', debian[name]])).code !== 0) missing.push(name);
  const steps = names.filter((name) => !(name in debian)).map((name) => [name, others[name]]);
  if (missing.length > 0) steps.unshift([missing.join(' '), () => fromDebian(missing)]);
  const problems = [];
  for (const [name, work] of steps) {
    console.log(`ci: preparing ${name}`);
    await work().catch((error) => problems.push(`cannot install ${name}: ${error.message}`));
  }
  return problems;
}

async function fromDebian(names) {
  if (process.getuid() !== 0) throw new Error('that needs root. Install these packages of Debian, and try again');
  await whenAptIsFree(() => runInstaller('apt-get', 'update', '-qq'));
  await whenAptIsFree(() => runInstaller('apt-get', 'install', '-y', '-qq', '--no-install-recommends', ...names));
}

/** Repeats `work` while another program has one of apt's locks. Apt's own option waits only for those of dpkg. */
export async function whenAptIsFree(work, { pauseMs = 2_000, waitMsMax = INSTALL_MS_MAX } = {}) {
  const deadline = performance.now() + waitMsMax;
  for (;;) {
    try {
      return await work();
    } catch (error) {
      if (!error.message.includes('Could not get lock') || performance.now() >= deadline) throw error;
    }
    await setTimeout(pauseMs);
  }
}

async function fromConda(name, program, packages) {
  const folder = join(FOLDER, name);
  if (existsSync(join(folder, 'bin', program))) return;
  await runInstaller('micromamba', 'create', '-y', '-q', '-p', folder, '-c', 'conda-forge', ...packages.split(' '));
}

/** A test has no time to download and compile all modules of its program. After this, it builds it in seconds. */
function fillGoCache(name) {
  return runInstaller('go', '-C', join('test', 'oracles', name), 'build', '-o', devNull, '.');
}

function runInstaller(command, ...args) {
  const env = { ...process.env, DEBIAN_FRONTEND: 'noninteractive', CGO_ENABLED: '0', GOBIN: join(FOLDER, 'go') };
  // Apt's messages must be in English for `whenAptIsFree`.
  env.LC_ALL = 'C.UTF-8';
  env.LANGUAGE = 'en';
  return mustRun(command, args, { env, timeout: INSTALL_MS_MAX });
}
