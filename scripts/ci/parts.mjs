// The parts of `.ci/run`, in the order in which they run. A part can have:
//
// - `about`: what it runs, for `--list`. Every part has this.
// - `needs`: programs of `programs.mjs`. Name all: in the workflows, no other part has run before it.
// - `tests`: beginnings of the paths of its long test files. The longest match decides, so a file has exactly one part.
//   Files named `*.slow.test.*` belong to `slow`, wherever they are.
// - `shards`: into how many jobs the workflows divide it. Only for a part that has nothing but `tests`.
// - `scenarios`: those of the cluster test; `OTHERS` for all that no other part names.
// - `isInMemory`: the nodes of its scenarios keep their data in memory, so that a slow disk does not fail them.
// - `scripts(seed)`: npm scripts with their arguments.
// - `isOnImageNode`: it repeats what other parts run, on the image's version of Node.js.
// - `after`: beginnings of the paths whose change calls for it, beside its tests. Only extra parts have this.
// - `reads`: `MANUAL` or `SIMULATOR`, if it reads, builds or packs them. Otherwise their changes do not make it due.
// - `readsTests`: the same for test files of other parts, as beginnings of their paths.
// - `minutesMax`: the time limit of each command, if the usual one is too short.

export const OTHERS = 'others';
export const MANUAL = ['docs/', 'README.md', 'CHANGELOG.md', 'CONTRIBUTING.md', 'SECURITY.md'];
export const SIMULATOR = 'packages/sim/';

const within = (folder, names) => names.split(' ').map((name) => `${folder}/${name}`);
const inPackages = (names) => within('packages', names);
const inServer = (names) => within('packages/server/src', names);

const NETWORK = ['iproute2', 'nftables'];
/** What the machines of test/docs have. */
const SHELLS = [...NETWORK, 'curl', 'openssl', 'fish', 'zsh'];
const KUBERNETES = 'iproute2 curl containerd runc iptables conntrack containernetworking-plugins kubernetes'.split(' ');

/** What builds and starts the published package. */
const PACKAGE = [
  'package.json',
  'package-lock.json',
  ...within('scripts', 'package.mjs lib/entries.mjs lib/command-files.mjs'),
];
const CLUSTER_RIGS = within('test', 'cluster/ crash/ failover/ lib/');
const RUNNING_CLUSTER = inPackages('core/ protocol/ grpc/ server/ client/');
const MEMBERSHIP = [
  ...inPackages(
    'core/src/raft/ core/src/swim/ client/src/servers/ client/src/calls/ cli/src/recovery/ cli/src/backup/',
  ),
  ...inServer('autopilot/ cluster/ forwarding/ membership/ node/ placement/ registry/ shard/ transport/'),
  ...inServer('backups/ recovery/'),
];
const QUEUE = [
  ...inPackages('client/src/recipes/queue/ cli/src/queue-worker. cli/src/commands/queue'),
  ...inServer('api/http/queue-routes.'),
];
/** What decides the contents of a restored cluster. */
const RESTORE = inPackages('core/src/kv/ cli/src/commands/restore.');
const DEPLOY = [
  'deploy/',
  'Dockerfile',
  '.dockerignore',
  'compose.yaml',
  ...within('docs', 'production.md kubernetes.md operations.md'),
  ...within('test', 'deploy/lib/ kubernetes/lib/ cluster/lib/'),
  ...inServer('options/'),
];
const START = [...PACKAGE, ...inPackages('cli/src/node/ cli/src/config/'), ...inServer('ops/ membership/ node/')];

export const parts = {
  check: {
    about: 'format, types, lint, rules and links',
    scripts: () => ['check'],
    reads: [...MANUAL, SIMULATOR],
    readsTests: [''],
  },
  test: {
    about: 'the short tests',
    needs: ['curl', 'strace', 'prometheus'],
    scripts: () => ['test --no-skips'],
    reads: [...MANUAL, SIMULATOR],
    readsTests: [''],
  },
  long: {
    about: 'the long tests of packages, benchmarks and the runner, with the data of every release',
    needs: ['curl', 'strace', 'procps', 'fish', 'zsh'],
    tests: ['packages/', 'scripts/ci.', 'scripts/lib/test-file.', 'bench/'],
    shards: 4,
    reads: MANUAL,
  },
  // Ten seeds have each kind of run twice.
  sim: {
    about: 'ten new seeds of the simulator',
    scripts: (seed) => [`sim --seeds 10 --base-seed ${seed} --twice --jobs 2`],
    reads: [SIMULATOR],
  },
  // Ten rounds have every kind of incident.
  crash: {
    about: 'ten rounds of the crash test',
    scripts: (seed) => [`crash-test --rounds 10 --seed ${seed}`],
  },
  upgrade: {
    about: 'an upgrade from the newest release',
    scenarios: ['upgrade-shards'],
    isInMemory: true,
  },
  readme: {
    about: "npm start, the README's commands, the manual's programs, and one visit of the dashboard in Chromium",
    needs: [...SHELLS, 'etcd-client', 'chromium'],
    tests: [
      'scripts/start.',
      'scripts/docs-examples.',
      'test/docs/readme.',
      'test/docs/snippets.',
      'test/dashboard/two-people.',
    ],
    reads: [...MANUAL, SIMULATOR],
  },
  pack: {
    about: "the packed file: install, publint, and the README's program",
    scripts: () => ['pack-test publint npx'],
    reads: [...MANUAL, SIMULATOR],
    readsTests: ['examples/'],
  },

  slow: {
    about: 'the files named *.slow.test.*: further seeds and sizes, and costly cases',
    needs: ['curl', 'procps', 'zsh'],
    tests: [],
    after: inPackages('core/ protocol/ server/ client/ cli/'),
    reads: [SIMULATOR],
    readsTests: ['packages/client/src/adapters/'],
  },
  seeds: {
    about: "50 new seeds, those that found bugs, and the simulator's long tests",
    tests: ['packages/sim/'],
    scripts: (seed) => [`sim --seeds-file packages/sim/seeds.txt --seeds 50 --base-seed ${seed} --twice --jobs 2`],
    after: inPackages('core/ protocol/ server/ client/ sim/'),
    reads: [SIMULATOR],
  },
  bugs: {
    about: 'the search for each planted bug',
    scripts: () => ['sim --mutations --jobs 2'],
    after: ['packages/sim/'],
    minutesMax: 180,
    reads: [SIMULATOR],
  },
  scenarios: {
    about: 'each scenario without another part, except soak and overwrite; the tests of their checks',
    needs: [...NETWORK, 'etcd-mutex'],
    tests: CLUSTER_RIGS,
    scenarios: OTHERS,
    after: [
      ...MEMBERSHIP,
      ...QUEUE,
      ...RESTORE,
      ...CLUSTER_RIGS,
      'test/oracles/etcd-mutex/',
      ...inServer('storage/ api/etcd/'),
    ],
  },
  cluster: {
    about: 'real nodes with partitions and splits',
    needs: NETWORK,
    scenarios: ['partition', 'splits'],
    isInMemory: true,
    after: [...CLUSTER_RIGS, ...RUNNING_CLUSTER],
  },
  dull: {
    about: 'bad DNS, a slow line, forgotten connections and little CPU',
    needs: [...NETWORK, 'vde-switch', 'vde-wirefilter'],
    scenarios: ['dull'],
    isInMemory: true,
    after: [...CLUSTER_RIGS, ...RUNNING_CLUSTER],
  },
  recovery: {
    about: 'the scenarios that recover a cluster without a majority',
    needs: NETWORK,
    scenarios: ['recover', 'shards-offline'],
    after: [...MEMBERSHIP, ...RESTORE, ...CLUSTER_RIGS],
  },
  room: {
    about: 'small nodes beside a dead node, a hung disk or a lost zone, and nearly full ones',
    needs: [...NETWORK, 'gcc', 'libc6-dev'],
    scenarios: ['dead-node', 'hung-disk', 'nearly-full-memory', 'nearly-full-disk', 'lost-zone', 'many-sessions'],
    after: [
      ...CLUSTER_RIGS,
      ...inServer(
        'autopilot/ backups/ cluster/ compaction/ node/ placement/ registry/ service/ shard/ storage/ transport/',
      ),
    ],
  },
  'off-site': {
    about: 'backups to MinIO and rclone, and a restore after the loss of all disks',
    needs: ['iproute2', 's3-servers'],
    tests: ['test/off-site/'],
    scenarios: ['off-site', 'off-site-rclone'],
    after: [
      ...RESTORE,
      ...within('docs', 'backups.md'),
      ...within('test', 'off-site/ cluster/'),
      ...inPackages('cli/src/backup/ cli/src/commands/backup'),
      ...inServer('backups/ recovery/'),
      ...inServer('env/s3- env/real-bucket. env/real-age. env/age-worker. options/age-keys. options/b'),
    ],
    reads: MANUAL,
  },
  'image-node': {
    about: "the crash test and the short scenarios, on the image's version of Node.js",
    isOnImageNode: true,
    needs: NETWORK,
    scripts: (seed) => [`crash-test --rounds 10 --seed ${seed}`],
    scenarios: 'join crash wipe removed stop-all recover rolling-restart partition flood-tls'.split(' '),
    after: [...PACKAGE, ...CLUSTER_RIGS, 'Dockerfile', 'packages/grpc/', ...inServer('env/ storage/ transport/')],
  },
  memory: {
    about: 'npm run memory-test, also with --keys-last',
    scripts: () => ['memory-test', 'memory-test --keys-last'],
    after: [
      ...within('test', 'memory/ lib/'),
      ...inPackages('core/src/kv/ grpc/'),
      ...inServer('api/ compaction/ env/ node/ options/ service/ shard/'),
    ],
  },
  leaks: {
    about: 'the leak test, with its planted leak',
    needs: ['gcc', 'libc6-dev'],
    scripts: () => ['leak-test'],
    after: [...within('test', 'leaks/ cluster/lib/ lib/'), ...inPackages('core/ grpc/ server/')],
    minutesMax: 90,
  },
  oracles: {
    about: 'the comparisons with etcd, memberlist, Redis and gRPC programs',
    needs: [
      ...NETWORK,
      ...'curl nghttp2-client python3-grpcio serf prometheus-alertmanager redis-server'.split(' '),
      ...'etcd etcd-raft memberlist-peer h2spec'.split(' '),
    ],
    tests: ['test/oracles/', 'packages/grpc/src/interop/'],
    after: [
      'test/oracles/',
      ...inPackages('core/ grpc/ protocol/ cli/src/transfer/'),
      ...inServer('api/etcd/ service/ membership/gossip transport/gossip/'),
    ],
  },
  languages: {
    about: 'the examples in Python and Go; Go code from all .proto files',
    needs: ['curl', 'python3', 'python3-pip', 'protobuf-compiler', 'go-example'],
    tests: ['examples/languages.'],
    after: [...QUEUE, ...within('examples', 'python/ django/ go/'), 'packages/protocol/proto/'],
  },
  dashboard: {
    about: 'the other tests in Chromium',
    needs: ['chromium', 'curl'],
    tests: ['test/dashboard/'],
    after: [...QUEUE, 'test/dashboard/', ...inPackages('dashboard/ cli/src/demo/'), ...inServer('api/http/ cluster/')],
  },
  docs: {
    about: "the manual's commands, the examples, pack-test --versions, and each long test without another part",
    needs: [...SHELLS, 'actionlint', 'prometheus'],
    // Also the files of a new folder.
    tests: [''],
    scripts: () => ['pack-test --versions'],
    after: [
      ...PACKAGE,
      ...'README.md docs/ examples/ scripts/ test/docs/ test/deploy/lib/ test/cluster/lib/ deploy/npm/ .github/'.split(
        ' ',
      ),
      ...inPackages('cli/ client/ server/src/embedded/'),
    ],
    reads: [...MANUAL, SIMULATOR],
    readsTests: [''],
  },
  'kubernetes-short': {
    about: 'on a real Kubernetes: the manifests, a put and a get on two nodes, a deleted pod',
    needs: KUBERNETES,
    scripts: () => ['kubernetes-test --no-skips --short'],
    after: START,
    reads: MANUAL,
  },
  kubernetes: {
    about: 'the whole Kubernetes test; it replaces the short one',
    needs: KUBERNETES,
    scripts: () => ['kubernetes-test --no-skips'],
    after: [...DEPLOY, 'test/kubernetes/', ...inServer('ops/ membership/ api/etcd/')],
    minutesMax: 60,
    reads: MANUAL,
  },
  chart: {
    about: 'the files of deploy in containers, and in the parsers of Helm, Prometheus, Grafana and Docker',
    needs: [...NETWORK, 'prometheus', 'deploy-parsers'],
    tests: ['test/oracles/kubernetes.', 'test/deploy/'],
    after: [...DEPLOY, ...START, 'test/deploy/', 'test/oracles/kubernetes/'],
  },
  docker: {
    about: 'the image, with a real Docker',
    needs: [...NETWORK, 'curl', 'docker.io'],
    tests: ['test/deploy/docker.'],
    after: [...DEPLOY, ...START],
    reads: [...MANUAL, SIMULATOR],
  },
  systemd: {
    about: 'the unit, with a real systemd',
    needs: [...NETWORK, 'curl', 'systemd', 'runc'],
    tests: ['test/deploy/systemd.'],
    after: [...DEPLOY, ...START],
    reads: MANUAL,
  },
  platforms: {
    about: 'npm run platform-test: arm64, musl and Windows',
    needs: ['qemu-user', 'python3-pip', 'wine', 'wine64'],
    // A platform that is named is never skipped.
    scripts: () => ['platform-test arm64 musl windows'],
    after: [...START, 'test/platforms/', 'packages/cli/src/lock/', ...inServer('env/ storage/')],
    reads: [...MANUAL, SIMULATOR],
  },
};
