/**
 * The four kinds of files that people write for kvorum, as saved by editors, Windows and spreadsheets. Each is read
 * like the clean file, or refused with the reason.
 */
import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { readConfiguredKeys } from '@kvorum/server/internal/membership/gossip-keys/configured-keys.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { readTlsFlags } from '../client/tls-files.js';
import { run } from '../testing/run.js';
import { makeCertificateFolder } from '../testing/tls-node.js';

type Save = (text: string) => string | Uint8Array;

/** Each file begins with a comment that is not ASCII. */
const forms = {
  'as it is': (text) => text,
  'UTF-8 with a byte order mark': (text) => `\ufeff${text}`,
  'Windows line ends': (text) => text.replaceAll('\n', '\r\n'),
  'old Mac line ends': (text) => text.replaceAll('\n', '\r'),
  'line ends of two systems': (text) => text.replace('\n', '\r\n'),
  'UTF-16 as Windows saves it': (text) => Buffer.from(`\ufeff${text}`, 'utf16le'),
  'UTF-16 big endian': (text) => Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
  'UTF-16 without a mark': (text) => Buffer.from(text, 'utf16le'),
  'Windows-1252': (text) => Buffer.from(text, 'latin1'),
  'spaces at line ends': (text) => text.replaceAll('\n', '  \n'),
  'blank lines': (text) => `\n${text}\n  \n`,
  'no line end at the end': (text) => text.trimEnd(),
  'indented with spaces': (text) => text.replaceAll(/^(?=.)/gm, '  '),
  'indented with tabs': (text) => text.replaceAll(/^(?=.)/gm, '\t'),
  'indented with no-break spaces': (text) => text.replaceAll(/^(?=.)/gm, '\u00a0'),
  'in quotation marks': (text) => text.replaceAll(/^((?:\w+(?:=|: ))?)([\w+/.-]+=*)$/gm, '$1"$2"'),
  'with commas of a spreadsheet': (text) => text.replaceAll('\n', ',,\n'),
  'from a chat, with its fence': (text) => `\`\`\`\n${text}\`\`\`\n`,
  empty: () => '',
} satisfies Record<string, Save>;

interface Kind {
  readonly text: string;
  /** Parses the file. Throws with the messages of kvorum. */
  readonly read: (path: string) => Promise<unknown>;
  /** Variants that can't mean the same, and their errors. */
  readonly refused: Partial<Record<keyof typeof forms, RegExp>>;
}

async function check({ text, read, refused }: Kind): Promise<void> {
  const path = join(await temporaryDirectory(), 'file');
  await writeFile(path, text);
  const clean = await read(path);
  for (const [name, save] of Object.entries<Save>(forms)) {
    await writeFile(path, save(text));
    const words = Object.entries(refused).find(([form]) => form === name)?.[1];
    if (words === undefined) assert.deepEqual(await read(path), clean, name);
    else await assert.rejects(read(path), words, name);
  }
}

/** The values that `kvorum config print` shows. */
async function settingsOf(args: readonly string[], env: Record<string, string> = {}): Promise<unknown> {
  const { code, out, err } = await run(['config', 'print', '--json', ...args], { env });
  if (code !== 0) throw new Error(JSON.parse(err).error.message);
  const settings: Record<string, { readonly value: unknown }> = JSON.parse(out);
  return Object.entries(settings).map(([name, { value }]) => [name, value]);
}

test('a list means the same with commas in a flag, as a repeated flag, and as a variable', async () => {
  const audit = ['--audit', 'all'];
  const repeated = await settingsOf([...audit, '--audit-prefixes', 'a/', '--audit-prefixes', 'b/']);
  assert.deepEqual(await settingsOf([...audit, '--audit-prefixes', 'a/, b/']), repeated);
  assert.deepEqual(await settingsOf(audit, { KVORUM_AUDIT_PREFIXES: 'a/, b/' }), repeated);
});

test('a YAML file', () =>
  check({
    text: '# Zürich\nnodeId: 2\nzone: eu-1\nrequestTimeoutMs: 3s\nwalSegmentBytes: 32MiB\n',
    read: async (path) => {
      const settings = await settingsOf(['--config', path]);
      assert.ok(JSON.stringify(settings).includes('["zone","eu-1"]'), 'nothing was read');
      return settings;
    },
    refused: {
      'UTF-16 without a mark': /looks like UTF-16; save it as UTF-8/,
      'Windows-1252': /line 1 is not UTF-8; save it as UTF-8/,
      'indented with tabs': /:2:1: Tabs are not allowed as indentation/,
      'indented with no-break spaces': /:1:1: the line has an invisible character.*"\\u00a0# Zürich"/,
      'with commas of a spreadsheet': /nodeId: "2,," is invalid/,
      'from a chat, with its fence': /:1:1: .*cannot start with reserved character `/,
      empty: /nothing was read/,
    },
  }));

test('an env file, as Docker passes its lines on', () =>
  check({
    text: 'KVORUM_ZONE=eu-1\nKVORUM_NODE_ID=2\nKVORUM_REQUEST_TIMEOUT_MS=3s\nKVORUM_DATA_DIR=/srv/kvorum\n# Zürich\n',
    read: async (path) => {
      // Docker refuses anything but UTF-8, and ignores a byte order mark, spaces before a name, and comments.
      const text = new TextDecoder('utf-8', { fatal: true }).decode(await readFile(path));
      const lines = text.split('\n').map((line) => line.trimStart());
      const pairs = lines.filter((line) => /^[^#].*=/.test(line)).map((line) => line.split(/=(.*)/s, 2));
      const settings = await settingsOf([], Object.fromEntries(pairs));
      assert.ok(JSON.stringify(settings).includes('["zone","eu-1"]'), 'nothing was read');
      return settings;
    },
    refused: {
      'old Mac line ends': /KVORUM_ZONE: "eu-1\\rKVORUM_NODE_ID=2\\r.* is invalid/,
      'UTF-16 as Windows saves it': /encoded data was not valid/,
      'UTF-16 big endian': /encoded data was not valid/,
      'UTF-16 without a mark': /nothing was read|encoded data was not valid/,
      'Windows-1252': /encoded data was not valid/,
      'with commas of a spreadsheet': /KVORUM_NODE_ID: "2,," is invalid/,
      empty: /nothing was read/,
    },
  }));

test('a file of gossip keys', () => {
  const [first, second] = [Buffer.alloc(32, 0xa7).toString('base64'), Buffer.alloc(24, 0x5c).toString('base64')];
  return check({
    text: `# Zürich\n${first}\n${second}\n`,
    read: (path) => {
      const disk = { readFile: (from: string) => readFile(from) };
      return readConfiguredKeys(disk, { gossipKeys: [], gossipKeysFile: path });
    },
    refused: {
      'UTF-16 without a mark': /looks like UTF-16; save it as UTF-8/,
      'Windows-1252': /line 1 is not UTF-8; save it as UTF-8/,
      'from a chat, with its fence': /a gossip key must have 16, 24 or 32 bytes, as base64/,
      empty: /no gossip key found; expected/,
    },
  });
});

test('PEM files, of a node and of a client', async () => {
  const { ca, node, client } = await makeCertificateFolder();
  const ofNode = async (args: readonly string[]): Promise<unknown> => {
    const { code, err } = await run([
      'config',
      'check',
      '--json',
      '--tls-cert',
      node.cert,
      '--tls-key',
      node.key,
      ...args,
    ]);
    if (code !== 0) throw new Error(JSON.parse(err).error.message);
    return undefined;
  };
  const ofClient = (flags: Parameters<typeof readTlsFlags>[0]): unknown =>
    readTlsFlags({ ...client, ...flags }, {})?.();
  for (const [file, flag, name] of [
    [node.cert, '--tls-cert', 'cert'],
    [node.key, '--tls-key', 'key'],
    [ca, '--tls-client-ca', 'ca'],
  ] as const) {
    const text = `Zürich\n${await readFile(file, 'utf8')}`;
    const refused = { empty: /cannot (be used|use \S+): the file is empty/ };
    await check({ text, read: (path) => ofNode([flag, path]), refused });
    await check({ text, read: async (path) => ofClient({ [name]: path }), refused });
  }
});
