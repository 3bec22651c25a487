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
// - `isExtra`: it runs only by name, or with `extra` or `all`.
// - `minutesMax`: the time limit of each command, if the usual one is too short.

export const OTHERS = 'others';

const NETWORK = ['iproute2', 'nftables'];
/** What the machines of test/docs have. */
const SHELLS = [...NETWORK, 'curl', 'openssl', 'fish', 'zsh'];
const KUBERNETES = 'iproute2 curl containerd runc iptables conntrack containernetworking-plugins kubernetes'.split(' ');

export const parts = {
  check: {
    about: 'format, types, lint, rules and links',
    scripts: () => ['check'],
  },
  test: {
    about: 'the short tests',
    needs: ['curl', 'strace', 'prometheus'],
    scripts: () => ['test --no-skips'],
  },
  long: {
    about: 'the long tests of packages, benchmarks and the runner, with the data of every release',
    needs: ['curl', 'strace', 'procps', 'fish', 'zsh', 'nginx-light'],
    tests: ['packages/', 'scripts/ci.', 'scripts/lib/test-file.', 'bench/'],
    shards: 4,
  },
  // Ten seeds have each kind of run twice.
  sim: {
    about: 'ten new seeds of the simulator',
    scripts: (seed) => [`sim --seeds 10 --base-seed ${seed} --twice --jobs 2`],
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
  },
  pack: {
    about: "the packed file: install, publint, the README's program, and the refusal of an older Node.js",
    scripts: () => ['pack-test publint npx older'],
  },

  slow: {
    about: 'the files named *.slow.test.*: further seeds and sizes, and costly cases',
    needs: ['curl', 'procps', 'zsh'],
    tests: [],
    isExtra: true,
  },
  seeds: {
    about: "50 new seeds, those that found bugs, and the simulator's long tests",
    tests: ['packages/sim/'],
    scripts: (seed) => [`sim --seeds-file packages/sim/seeds.txt --seeds 50 --base-seed ${seed} --twice --jobs 2`],
    isExtra: true,
  },
  bugs: {
    about: 'the search for each planted bug',
    scripts: () => ['sim --mutations --jobs 2'],
    isExtra: true,
    minutesMax: 180,
  },
  scenarios: {
    about: 'each scenario without another part, except soak and overwrite; the tests of their checks',
    needs: [...NETWORK, 'etcd-mutex'],
    tests: ['test/cluster/', 'test/crash/', 'test/failover/', 'test/lib/'],
    scenarios: OTHERS,
    isExtra: true,
  },
  cluster: {
    about: 'real nodes with partitions and splits',
    needs: NETWORK,
    scenarios: ['partition', 'splits'],
    isInMemory: true,
    isExtra: true,
  },
  dull: {
    about: 'bad DNS, a slow line, forgotten connections and little CPU',
    needs: [...NETWORK, 'vde-switch', 'vde-wirefilter'],
    scenarios: ['dull'],
    isInMemory: true,
    isExtra: true,
  },
  'far-apart': {
    about: 'a far node, full lines, and an upgrade over such lines',
    needs: [...NETWORK, 'vde-switch', 'vde-wirefilter'],
    scenarios: ['far-node', 'full-lines', 'far-upgrade'],
    isInMemory: true,
    isExtra: true,
  },
  recovery: {
    about: 'the scenarios that recover a cluster without a majority',
    needs: NETWORK,
    scenarios: ['recover', 'shards-offline'],
    isExtra: true,
  },
  room: {
    about: 'small nodes beside a dead node, a hung disk or a lost zone, and nearly full ones',
    needs: [...NETWORK, 'gcc', 'libc6-dev'],
    scenarios: ['dead-node', 'hung-disk', 'nearly-full-memory', 'nearly-full-disk', 'lost-zone', 'many-sessions'],
    isExtra: true,
  },
  groups: {
    about: '200 groups of jobs, while jobs are cancelled, and workers and leaders killed',
    needs: NETWORK,
    scenarios: ['queue-groups', 'queue-cancels'],
    isExtra: true,
  },
  'off-site': {
    about: 'backups to MinIO and rclone, and a restore after the loss of all disks',
    needs: ['iproute2', 's3-servers'],
    tests: ['test/off-site/'],
    scenarios: ['off-site', 'off-site-rclone'],
    isExtra: true,
  },
  memory: {
    about: 'npm run memory-test, also with --keys-last',
    scripts: () => ['memory-test', 'memory-test --keys-last'],
    isExtra: true,
  },
  leaks: {
    about: 'the leak test, with its planted leak',
    needs: ['gcc', 'libc6-dev'],
    scripts: () => ['leak-test'],
    isExtra: true,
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
    isExtra: true,
  },
  replicated: {
    about: 'the benchmark beside Valkey with replicas, and PostgreSQL with a standby',
    needs: ['procps', 'valkey', 'postgresql'],
    tests: ['bench/lib/replicated.'],
    isExtra: true,
  },
  languages: {
    about: 'the Python module and its page, also under kills; the examples in Go; Go code from all .proto files',
    needs: [...NETWORK, 'curl', 'python', 'protobuf-compiler', 'go-example'],
    tests: ['examples/languages.', 'test/docs/python.'],
    scenarios: ['python'],
    isExtra: true,
  },
  dashboard: {
    about: 'the other tests in Chromium',
    needs: ['chromium', 'curl'],
    tests: ['test/dashboard/'],
    isExtra: true,
  },
  docs: {
    about: "the manual's commands, the examples, pack-test, and each long test without another part",
    needs: [...SHELLS, 'actionlint', 'prometheus'],
    // Also the files of a new folder.
    tests: [''],
    scripts: () => ['pack-test'],
    isExtra: true,
  },
  executable: {
    about: 'npm run executable: its commands without Node.js, and three nodes that follow production.md',
    needs: SHELLS,
    tests: ['scripts/executable.', 'test/docs/production-executable.'],
    isExtra: true,
  },
  'kubernetes-short': {
    about: 'on a real Kubernetes: the manifests, a put and a get on two nodes, a deleted pod',
    needs: KUBERNETES,
    scripts: () => ['kubernetes-test --no-skips --short'],
    isExtra: true,
  },
  kubernetes: {
    about: 'the whole Kubernetes test; it replaces the short one',
    needs: [...KUBERNETES, 'chromium'],
    scripts: () => ['kubernetes-test --no-skips'],
    isExtra: true,
    minutesMax: 60,
  },
  chart: {
    about: 'the files of deploy in containers, and in the parsers of Helm, Prometheus, Grafana and Docker',
    needs: [...NETWORK, 'prometheus', 'deploy-parsers'],
    tests: ['test/oracles/kubernetes.', 'test/deploy/'],
    isExtra: true,
  },
  docker: {
    about: 'the image, with a real Docker',
    needs: [...NETWORK, 'curl', 'docker.io'],
    tests: ['test/deploy/docker.'],
    isExtra: true,
  },
  systemd: {
    about: 'the unit, with a real systemd',
    needs: [...NETWORK, 'curl', 'systemd', 'runc'],
    tests: ['test/deploy/systemd.'],
    isExtra: true,
  },
  platforms: {
    about: 'npm run platform-test: arm64, musl and Windows',
    needs: ['qemu-user', 'python3-pip'],
    // A platform that is named is never skipped.
    scripts: () => ['platform-test arm64 musl windows'],
    isExtra: true,
  },
};
