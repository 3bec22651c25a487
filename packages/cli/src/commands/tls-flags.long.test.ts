/** Client commands with TLS, against a real node with certificates of `kvorum certs`. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { exitCodes } from '../exit-codes.js';
import { startMemoryNode } from '../testing/memory-node.js';
import { type Ran, run } from '../testing/run.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { makeCertificateFolder, startTlsNode } from '../testing/tls-node.js';

const flagsOf = ({ cert, key }: { readonly cert: string; readonly key: string }): string[] => [
  '--cert',
  cert,
  '--key',
  key,
];

test('every client command supports TLS, over gRPC and HTTP, with flags and variables', async (context) => {
  const folder = await makeCertificateFolder();
  const address = await startTlsNode(context, folder);
  const flags = ['--ca', folder.ca, ...flagsOf(folder.client)];
  const { cert, key } = folder.client;
  const env = {
    KVORUM_ENDPOINTS: `https://${address}`,
    KVORUM_CA: folder.ca,
    KVORUM_CERT: cert,
    KVORUM_KEY: key,
  };
  const backup = join(await temporaryDirectory(), 'backup');
  for (const args of [
    ['put', 'a', 'b'],
    ['get', 'a'],
    ['ls'],
    ['servers'],
    ['status'],
    ['members'],
    ['health'],
    ['backup', backup, '--force'],
    ['del', 'a'],
  ]) {
    const byFlags = await run([...args, '-e', address, ...flags]);
    assert.equal(byFlags.code, 0, `${args.join(' ')}: ${byFlags.err}`);
    if (args[0] === 'status') assert.ok(byFlags.out.includes(`https://${address}`), byFlags.out);
    if (args[0] === 'del') continue;
    const byEnv = await run(args, { env });
    assert.equal(byEnv.code, 0, `${args.join(' ')}: ${byEnv.err}`);
  }
});

test('a TLS error says what to do, and is the same over gRPC and HTTP', async (context) => {
  const folder = await makeCertificateFolder();
  const others = await makeCertificateFolder();
  const strict = await startTlsNode(context, folder);
  const plain = await startMemoryNode(context);
  const { ca } = folder;
  const rows: [string, readonly string[], string | undefined, RegExp][] = [
    [strict, ['--ca', others.ca], 'UNKNOWN_AUTHORITY', /Set the cluster's CA with --ca/],
    [
      strict,
      ['--ca', ca, '--server-name', 'x.example'],
      'WRONG_NAME',
      /set a name from the certificate with --server-name/,
    ],
    [strict, ['--ca', ca], 'CERTIFICATE_REQUIRED', /To create one: kvorum certs client NAME/],
    [strict, ['--ca', ca, '--cert', folder.client.cert, '--key', others.client.key], 'WRONG_FILES', /Check the files/],
    [plain, ['--ca', ca], 'NO_TLS', /Begin the address with http:\/\//],
    [strict, [], undefined, /perhaps it requires TLS|if the node uses TLS, begin the address with https/],
  ];
  for (const [address, flags, tls, words] of rows) {
    // Over gRPC, a command retries until its time limit, so two of these cases are enough.
    const isTried = tls === 'UNKNOWN_AUTHORITY' || tls === undefined;
    // Without TLS, a command has only a second for each endpoint, which may be too short on a busy machine.
    const endpoints = tls === undefined ? [address, address, address].join() : address;
    for (const command of [['health'], ...(isTried ? [['get', 'a']] : [])]) {
      const { code, err } = await run([...command, '--endpoints', endpoints, ...flags, '--json']);
      assert.equal(code, exitCodes.unavailable.code, err);
      const { error } = JSON.parse(err);
      assert.equal(error.tls, tls, err);
      assert.match(`${error.message} ${error.hint}`, words);
    }
  }
});

test('a change that failed because of TLS is reported as not done', async (context) => {
  const folder = await makeCertificateFolder();
  const address = await startTlsNode(context, folder);
  const { code, err } = await run(['members', '--voters', '3', '-e', address, '--ca', folder.ca]);
  assert.equal(code, exitCodes.unavailable.code, err);
});

test('exit 2: invalid files, a certificate without its key, and http:// with certificates', async () => {
  const { ca, client } = await makeCertificateFolder();
  const refused = (args: readonly string[], env: Record<string, string> = {}): Promise<Ran> =>
    run(['get', 'a', ...args], { env });
  for (const [ran, expected] of [
    [await refused(['--ca', 'absent.crt']), /--ca: cannot read absent\.crt \(no such file or directory\)/],
    [
      await refused([], { KVORUM_CA: '-----BEGIN CERTIFICATE-----\nMIIB' }),
      /KVORUM_CA must be the path of a file, but the value looks like a certificate itself \(not shown\)$/m,
    ],
    [
      await refused(['--ca', client.key]),
      /--ca: cannot use .*c\.key: the file has a private key, not a certificate; the certificate is/,
    ],
    [await refused(['--ca', client.key, '--json']), /"tls":"WRONG_FILES"/],
    [await refused(['--cert', client.cert]), /--cert needs --key/],
    [await refused([], { KVORUM_KEY: client.key }), /KVORUM_KEY needs KVORUM_CERT/],
    [
      await refused(['-e', 'http://127.0.0.1:1', '--ca', ca]),
      /"http:\/\/127\.0\.0\.1:1" begins with http:\/\/, but a TLS option is set/,
    ],
  ] as const) {
    assert.equal(ran.code, exitCodes.usage.code);
    assert.match(ran.err, expected);
  }
});
