import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadSettings, showOrigin, type Sources } from './settings.js';
import { parseYamlFile } from './yaml-file.js';

function file(text: string): Sources['file'] {
  return { path: 'kvorum.yaml', content: parseYamlFile('kvorum.yaml', text) };
}

test('flags have precedence over the environment, then the file, then defaults', () => {
  const text = 'heartbeatMs: 30\nelectionTimeoutMs: 600\nrequestTimeoutMs: 3s\n';
  const { settings, problems } = loadSettings({
    flags: { heartbeatMs: '10' },
    env: { KVORUM_HEARTBEAT_MS: '20', KVORUM_ELECTION_TIMEOUT_MS: '500', KVORUM_DATA_DIR: '' },
    file: file(text),
  });
  assert.deepEqual(problems, []);
  assert.ok(settings !== undefined);
  const { heartbeatMs, electionTimeoutMs, requestTimeoutMs, connectTimeoutMs, dataDir } = settings.node;
  assert.deepEqual(
    [heartbeatMs, electionTimeoutMs, requestTimeoutMs, connectTimeoutMs, dataDir],
    [10, 500, 3000, 1000, './kvorum-data'],
  );
  const origin = (name: 'heartbeatMs' | 'electionTimeoutMs' | 'requestTimeoutMs' | 'connectTimeoutMs'): string =>
    showOrigin(settings.origins.get(name) ?? assert.fail());
  assert.equal(origin('heartbeatMs'), 'flag --heartbeat-ms');
  assert.equal(origin('electionTimeoutMs'), 'environment KVORUM_ELECTION_TIMEOUT_MS');
  assert.equal(origin('requestTimeoutMs'), 'file kvorum.yaml:3');
  assert.equal(origin('connectTimeoutMs'), 'default');
});

test("a command's own defaults have precedence over the node's", () => {
  const { settings } = loadSettings({ flags: {}, env: {}, defaults: { dataDir: '.kvorum/dev', logLevel: 'warn' } });
  assert.equal(settings?.node.dataDir, '.kvorum/dev');
  assert.equal(settings?.process.logLevel, 'warn');
});

test('every problem names the place of the wrong value', () => {
  const text = 'nodeId: 1\nheartbeatMs: 5\nhartbeatMs: 100\nwalSegmentBytes: 16M\nfrobnicate: 1\n';
  const { settings, problems } = loadSettings({
    flags: { maxConnections: '0' },
    env: { KVORUM_CLIENT_ADDRESS: 'nonsense', KVORUM_LOG_LEVEL: 'loud' },
    file: file(text),
  });
  assert.equal(settings, undefined);
  assert.deepEqual(
    problems.map((problem) => problem.replace(/ is invalid.*/, ' …')),
    [
      'kvorum.yaml:3: unknown option hartbeatMs: did you mean heartbeatMs?',
      'kvorum.yaml:5: unknown option frobnicate: kvorum config print lists all options',
      'KVORUM_LOG_LEVEL: "loud" …',
      'KVORUM_CLIENT_ADDRESS: "nonsense" …',
      'kvorum.yaml:2: option heartbeatMs: 5 …',
      'kvorum.yaml:4: option walSegmentBytes: "16M" …',
      '--max-connections: "0" …',
    ],
  );
});

test('YAML errors have line and column', () => {
  assert.match(parseYamlFile('k.yaml', 'nodeId: 1\npeers: [1\n').problems[0] ?? '', /^k\.yaml:[23]:\d+: /);
  assert.match(
    parseYamlFile('k.yaml', 'nodeId: 1\nnodeId: 2\n').problems[0] ?? '',
    /^k\.yaml:2:1: Map keys must be unique/,
  );
  assert.match(parseYamlFile('k.yaml', '- a\n- b\n').problems[0] ?? '', /^k\.yaml:1:1: expected one option per line/);
  assert.match(
    parseYamlFile('k.yaml', '1: x\n').problems[0] ?? '',
    /^k\.yaml:1:1: expected the name of an option, not a list, a map or a number/,
  );
  assert.deepEqual(parseYamlFile('k.yaml', '# nothing\n').problems, []);
});

test('a configuration file with an alias bomb is refused', () => {
  const bomb = ['a: &a [x,x,x,x,x,x,x,x,x]'];
  for (const [at, name] of ['b', 'c', 'd', 'e', 'f', 'g', 'h'].entries()) {
    const before = 'abcdefgh'[at];
    bomb.push(`${name}: &${name} [${Array.from({ length: 9 }, () => `*${before}`).join(',')}]`);
  }
  const { problems } = loadSettings({ flags: {}, env: {}, file: file(bomb.join('\n')) });
  assert.match(problems.join('\n'), /:1: too many aliases \(\*name\); write the values out/);
});

test('peers can be a map, a list or text', () => {
  const forms = [
    'peers:\n  1: 127.0.0.1:11\n  2: 127.0.0.1:12\n',
    'peers: [1=127.0.0.1:11, 2=127.0.0.1:12]',
    'peers: 1=127.0.0.1:11,2=127.0.0.1:12',
  ];
  for (const text of forms) {
    const { settings, problems } = loadSettings({ flags: {}, env: {}, file: file(text) });
    assert.deepEqual(problems, [], text);
    assert.deepEqual([...(settings?.node.peers.keys() ?? [])], [1, 2]);
  }
});

test('a name in YAML is never changed by number formats', () => {
  for (const name of ['0e1234', '1.10', '007', 'true', 'No', '0x10', '1_000', '1e3', '.5', '-0']) {
    const { settings, problems } = loadSettings({ flags: {}, env: {}, file: file(`zone: ${name}\n`) });
    assert.deepEqual([problems, settings?.node.zone], [[], name]);
  }
});

test('YAML numbers and booleans work in every notation', () => {
  const text =
    'maxConnections: 1e3\nheartbeatMs: 1e2\nclockDriftBound: 0.10\ndemoRoutes: True\nrequestTimeoutMs: +500\n';
  const { settings, problems } = loadSettings({ flags: {}, env: {}, file: file(text) });
  assert.deepEqual(problems, []);
  assert.ok(settings !== undefined);
  const { maxConnections, heartbeatMs, clockDriftBound, demoRoutes, requestTimeoutMs } = settings.node;
  assert.deepEqual(
    [maxConnections, heartbeatMs, clockDriftBound, demoRoutes, requestTimeoutMs],
    [1000, 100, 0.1, true, 500],
  );
});

test('a number works in every YAML notation', () => {
  const forms = {
    clockDriftBound: [0.05, '.05', '5e-2', '5.0E-2', '+0.05', '5%'],
    maxConnections: [4096, '4096.', '4.096e+3', '0x1000', '0o10000'],
    heartbeatMs: [100, '100.0', '1e2'],
  } as const;
  for (const [name, [value, ...texts]] of Object.entries(forms)) {
    for (const text of texts) {
      const { settings, problems } = loadSettings({ flags: {}, env: {}, file: file(`${name}: ${text}\n`) });
      assert.deepEqual(
        [problems, Object.entries(settings?.node ?? {}).find(([each]) => each === name)],
        [[], [name, value]],
        text,
      );
    }
  }
});

test('variables from env files of Docker and Windows have the intended values', () => {
  const given = {
    KVORUM_DATA_DIR: '"/srv/a b"\r',
    KVORUM_ZONE: " 'eu-1' ",
    KVORUM_LOG_LEVEL: 'WARNING\r\n',
    KVORUM_PEERS: '""',
  };
  const { settings, problems } = loadSettings({ flags: {}, env: given });
  assert.deepEqual(problems, []);
  assert.deepEqual(
    [settings?.node.dataDir, settings?.node.zone, settings?.process.logLevel],
    ['/srv/a b', 'eu-1', 'warn'],
  );
});

test('a path that only a shell would expand is refused with the reason', () => {
  for (const path of [
    '~/kv',
    '~',
    '$HOME/kv',
    '${HOME}/kv',
    '%APPDATA%/kv',
    '"/srv/kv',
    '\u201c/srv/kv\u201d',
    '/srv/kv\rx',
  ]) {
    const { problems } = loadSettings({ flags: { dataDir: path }, env: {} });
    assert.match(problems.join(), /^--data-dir: .* is invalid; allowed: a path without ~/);
  }
  for (const path of ['./~/kv', '/srv/my kv ', 'a$b', 'C:\\kv', '/srv/100%/kv']) {
    assert.equal(loadSettings({ flags: { dataDir: path }, env: {} }).settings?.node.dataDir, path);
  }
});

test('an unknown variable is reported only if it looks like a typo', () => {
  const { warnings } = loadSettings({
    flags: {},
    env: { KVORUM_HARTBEAT_MS: '5', KVORUM_PORT_2379_TCP_ADDR: '10.0.0.1', KVORUM_ENDPOINTS: 'x' },
  });
  assert.deepEqual(warnings, ['unknown environment variable KVORUM_HARTBEAT_MS: did you mean KVORUM_HEARTBEAT_MS?']);
});

test('an empty variable does not turn the encryption of backups off', () => {
  const problemsOf = (value: string, yaml: string) =>
    loadSettings({ flags: {}, env: { KVORUM_BACKUP_RECIPIENTS: value }, file: file(yaml) }).problems.join();
  for (const empty of ['', ' ', '""'])
    assert.match(problemsOf(empty, 'backupDir: saved'), /^KVORUM_BACKUP_RECIPIENTS is empty: .* or "none"/);
  assert.equal(problemsOf('none', 'backupDir: saved'), '');
  assert.equal(problemsOf('', 'backupDir: saved\nbackupRecipients: none'), '');
  assert.equal(problemsOf('', 'heartbeatMs: 50'), '');
});
