/** `kvorum config` with secrets, also in the wrong place. */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { startServer } from '@kvorum/server';
import { requireConfig } from '../config/read-config.js';
import { exitCodes } from '../exit-codes.js';
import { runProgram } from '../program.js';
import { run } from '../testing/run.js';
import { createTestTerminal } from '../testing/test-terminal.js';
import { makeCertificateFolder } from '../testing/tls-node.js';

const keys = [Buffer.alloc(32, 0xa7).toString('base64'), Buffer.alloc(16, 0x5c).toString('base64')];
const PEM = `-----BEGIN PRIVATE KEY-----\n${Buffer.alloc(96, 0x93).toString('base64')}\n-----END PRIVATE KEY-----\n`;
/** 24 bytes, because their base64 has no = at the end. */
const bare = Buffer.from('a gossip key of 24 bytes').toString('base64');
/** Parts that identify each secret. */
const parts = [...keys, bare, PEM.split('\n')[1] ?? ''].map((secret) => secret.slice(4, 12));

const commands = [
  ['config', 'print'],
  ['config', 'print', '--json'],
  ['config', 'check'],
  ['config', 'check', '--json'],
];

for (const text of [
  '',
  'backupDir: saved',
  'backupDir: saved\nbackupKeep: 7',
  'backupDir: saved\nbackupKeep: all',
  'backupDir: s3://saved',
  'backupDir: s3://saved\nbackupRegion: us-east-1',
  'backupDir: s3://saved\nbackupRegion: auto',
  'bootstrap: true',
  'join: a:7946\nbootstrapExpect: 3',
  'nodeId: 2\npeers: 1=a:1,2=b:2',
]) {
  test(`a copy of the table gives the same configuration as ${JSON.stringify(text)}, and of JSON the same values`, async () => {
    const path = join(await temporaryDirectory(), 'kvorum.yaml');
    const load = async (content: string) => {
      await writeFile(path, content);
      const { settings } = await requireConfig({ flags: {}, env: {}, path });
      return [settings.node, settings.process] as const;
    };
    const print = async (...flags: string[]) => (await run(['config', 'print', '--config', path, ...flags])).out;
    const original = await load(text);
    const [, ...table] = (await print()).trim().split('\n');
    // Without gossip keys, their row has no value to copy.
    const cells = table.map((row) => row.split(/ {2,}/));
    const json = Object.entries<{ value: unknown }>(JSON.parse(await print('--json')));
    const lines = cells.filter(({ length }) => length === 3).map(([name, value]) => `${name}: ${value}`);
    assert.deepEqual(await load(lines.join('\n')), original);
    const fromJson = load(json.map(([name, { value }]) => `${name}: ${JSON.stringify(value)}`).join('\n'));
    // In JSON, a node without a fixed id has the id 0, as in earlier releases.
    if (text.includes('bootstrap')) await assert.rejects(fromJson, /nodeId: 0 is invalid/);
    else
      assert.deepEqual(await fromJson, [
        { ...original[0], isBackupKeepSet: true, isBackupRegionSet: true },
        original[1],
      ]);
  });
}

test('JSON has the values and types of 0.3.0 for backupKeep and backupRegion', async () => {
  for (const [flags, ...values] of [
    [[], 7, 'us-east-1'],
    [['--backup-keep', 'auto', '--backup-region', 'not set'], 7, 'us-east-1'],
    [['--backup-keep', '3', '--backup-region', 'auto'], 3, 'auto'],
    [['--backup-keep', 'all'], 'all', 'us-east-1'],
  ] as const) {
    const { backupKeep, backupRegion } = JSON.parse((await run(['config', 'print', '--json', ...flags])).out);
    assert.deepEqual([backupKeep.value, backupRegion.value], values);
  }
});

test('kvorum config shows that there are keys and where they come from, but not the keys', async () => {
  const path = join(await temporaryDirectory(), 'kvorum.yaml');
  await writeFile(path, `gossipKeys:\n  - ${keys.join('\n  - ')}\n`);
  const { node } = await makeCertificateFolder();
  const files = ['--tls-cert', node.cert, '--tls-key', node.key];
  for (const [args, env, origin] of [
    [['--config', path], {}, `file ${path}:1`],
    [[], { KVORUM_GOSSIP_KEYS: keys.join() }, 'environment KVORUM_GOSSIP_KEYS'],
  ] as const) {
    for (const command of commands) {
      const { code, out, err } = await run([...command, ...args, ...files], { env });
      assert.equal(code, 0, err);
      for (const part of parts) assert.ok(!`${out}${err}`.includes(part), `${command.join(' ')}: ${out}${err}`);
      if (command.includes('check')) continue;
      assert.match(out, /2 hidden/);
      for (const shown of [origin, node.key]) assert.ok(out.includes(shown), out);
    }
  }
});

test('a wrong or misspelled secret, or one in place of its file, is refused and not printed', async () => {
  const broken = join(await temporaryDirectory(), 'kvorum.yaml');
  const [key = ''] = keys;
  const rows: readonly (readonly [Record<string, string>, string, RegExp])[] = [
    [{ KVORUM_GOSSIP_KEYS: key.slice(1) }, '', /GOSSIP_KEYS: the value \(not shown\) is invalid/],
    [{}, `gossipKey: ${key}`, /unknown option gossipKey: did you mean gossipKeys\?/],
    [{}, `gossipKeys: "${key}`, /:1:\d+: /],
    [{}, `gossipKeys: { ${key}`, /:\d+:\d+: /],
    [
      { KVORUM_GOSSIP_KEYS_FILE: key },
      '',
      /KVORUM_GOSSIP_KEYS_FILE: expected the path of a file, but got what looks like a key itself/,
    ],
    [
      { KVORUM_GOSSIP_KEYS_FILE: keys.join('\n') },
      '',
      /KVORUM_GOSSIP_KEYS_FILE: expected the path of a file, but got what looks like a key itself/,
    ],
    [
      { KVORUM_GOSSIP_KEYS_FILE: bare },
      '',
      /KVORUM_GOSSIP_KEYS_FILE: expected the path of a file, but got what looks like a key itself/,
    ],
    [
      { KVORUM_GOSSIP_KEYS_FILE: key.slice(1) },
      '',
      /KVORUM_GOSSIP_KEYS_FILE: expected the path of a file, but got what looks like a key itself/,
    ],
    [
      { KVORUM_TLS_KEY: PEM, KVORUM_TLS_CERT: 'a' },
      '',
      /KVORUM_TLS_KEY: expected the path of a file, but got what looks like a key itself/,
    ],
    [
      { KVORUM_TLS_KEY: PEM.split('\n')[1] ?? '', KVORUM_TLS_CERT: 'a' },
      '',
      /KVORUM_TLS_KEY: expected the path of a file, but got what looks like a key itself/,
    ],
    [
      {},
      `tlsCert: a\ntlsKey: |\n  ${PEM.replaceAll('\n', '\n  ')}`,
      /option tlsKey: expected the path of a file, but got what looks like a key itself/,
    ],
  ];
  for (const [env, text, words] of rows) {
    await writeFile(broken, text);
    for (const command of commands) {
      const { code, out, err } = await run([...command, '--config', broken], { env });
      assert.equal(code, exitCodes.usage.code, `${out}${err}`);
      for (const part of parts) assert.ok(!`${out}${err}`.includes(part), `${command.join(' ')}: ${out}${err}`);
      const shown: unknown = command.includes('--json') ? JSON.parse(err).error.message : err;
      assert.match(String(shown), words);
    }
  }
});

test('a key in place of an argument is not printed', async () => {
  for (const args of [
    ['certs', 'show', PEM],
    ['gossip-keys', 'rotate', PEM],
    ['gossip-keys', ...keys],
    ['gossip-keys', 'rotate', ...keys],
    ['serve', ...keys],
  ]) {
    for (const more of [[], ['--json']]) {
      const { code, out, err } = await run([...args, ...more]);
      assert.equal(code, exitCodes.usage.code, err);
      for (const part of parts) assert.ok(!`${out}${err}`.includes(part), `${args.join(' ')}: ${out}${err}`);
    }
  }
  assert.match(
    (await run(['certs', 'show', PEM])).err,
    /unknown option \(not shown, because it looks like a key; pass the path of its file instead\)/,
  );
});

test('config check refuses the same files as serve, with the same message and exit code', async () => {
  const [{ ca, node, client }, others] = [await makeCertificateFolder(), await makeCertificateFolder()];
  const folder = await temporaryDirectory();
  const keysFile = join(folder, 'gossip.keys');
  await writeFile(keysFile, 'no key\n');
  const peer = (cert: string, key: string): string[] => [
    ...['--peer-tls-cert', cert, '--peer-tls-key', key],
    ...['--peer-tls-ca', ca],
  ];
  const absent = join(folder, 'absent');
  const rows: readonly (readonly [readonly string[], RegExp])[] = [
    [['--tls-cert', node.cert, '--tls-key', others.node.key], /--tls-key: .* the key does not match the cert/],
    [['--tls-cert', absent, '--tls-key', node.key], /--tls-cert: cannot use .*: no such file or directory/],
    [
      ['--tls-cert', client.cert, '--tls-key', client.key],
      /--tls-cert: .* the certificate lacks the extended key usage serverAuth/,
    ],
    [
      peer(client.cert, client.key),
      /--peer-tls-cert: .* the certificate does not have both of the extended key usages/,
    ],
    [peer(others.node.cert, others.node.key), /--peer-tls-cert: .* the certificate is not signed by a CA in peerTlsCa/],
    [
      ['--bootstrap', '--gossip-keys-file', keysFile],
      /--gossip-keys-file: .*a gossip key must have 16, 24 or 32 bytes/,
    ],
    [['--bootstrap', '--gossip-keys-file', absent], /--gossip-keys-file: .*cannot read/],
  ];
  for (const [flags, words] of rows) {
    const check = await run(['config', 'check', ...flags]);
    assert.equal(check.code, exitCodes.usage.code, check.err);
    assert.match(check.err, words);
    const where = ['--storage', 'memory', '--client-address', 'off', '--peer-address', '127.0.0.1:0'];
    const serve = createTestTerminal();
    const ports = flags.includes('--bootstrap') ? ['--gossip-address', '127.0.0.1:0'] : [];
    const deps = {
      terminal: serve.terminal,
      loadStartServer: () => Promise.resolve(startServer),
      nodeScript: 'unused',
    };
    assert.equal(await runProgram(['serve', ...where, ...ports, ...flags], deps), exitCodes.usage.code, serve.err());
    const [shown = ''] = check.err.split('\n').filter((line) => line.startsWith('kvorum: '));
    assert.ok(serve.err().includes(shown), `${serve.err()} has not ${shown}`);
  }
});
