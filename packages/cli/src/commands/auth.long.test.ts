import assert from 'node:assert/strict';
import { mkdir, readFile, stat, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { once } from 'node:events';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { freePorts } from '@kvorum/server/internal/testing/free-ports.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { startMemoryNode } from '../testing/memory-node.js';
import { run, start } from '../testing/run.js';
import { createTestTerminal } from '../testing/test-terminal.js';
import { makeCertificateFolder, startTlsNode } from '../testing/tls-node.js';

/** Runs lines of `kvorum` in a new home folder. `ok` gives the output of one that must succeed. */
async function shell(address: string, more: Record<string, string> = {}) {
  const home = await temporaryDirectory();
  const base = { HOME: home, KVORUM_ENDPOINTS: address, ...more };
  const kvorum = (line: string, stdin = '', env = {}) => run(line.split(' '), { stdin, env: { ...base, ...env } });
  const ok = async (line: string, stdin = '', env = {}) => {
    const { code, out, err } = await kvorum(line, stdin, env);
    assert.equal(code, 0, `${line}: ${err}`);
    return out;
  };
  return { home, kvorum, ok, env: base };
}

async function closed(t: TestContext) {
  const session = await shell(await startMemoryNode(t));
  assert.equal(await session.ok('auth enable', 'secret\n'), 'rights are on. To sign in: kvorum login root\n');
  return session;
}

test('a cluster is closed, an application gets a prefix, and loses it again', async (t) => {
  const { ok, kvorum } = await shell(await startMemoryNode(t));
  await ok('role add shop');
  assert.equal(
    await ok('role grant shop readwrite --prefix shop/'),
    'role shop now has readwrite on prefix "shop/" in the keyspace default\n',
  );
  await ok('user add shop --role shop --no-password');
  const asShop = { KVORUM_AUTH_TOKEN: await ok('token create web --for shop') };
  await ok('put shop/a 1', '', asShop);
  await ok('auth enable', 'secret');
  assert.equal(await ok('auth status --json'), '{"enabled":true}\n');
  assert.equal(await ok('get shop/a', '', asShop), '1');
  assert.match(await ok('login root', 'secret\r\n'), /^signed in as root at http:\/\/127\.0\.0\.1:\d+, until 2\S+Z\n$/);
  for (const line of ['get other', 'ls other/', 'ls', 'health']) {
    const { code, err } = await kvorum(line, '', asShop);
    assert.equal(code, 9, err);
    await ok((/to allow it: kvorum (.*)/.exec(err)?.[1] ?? assert.fail(err)).replaceAll("'", ''));
    assert.notEqual((await kvorum(line, '', asShop)).code, 9, line);
  }
  await ok('role revoke shop read --all');
  await ok('role grant shop write --from AQ== --to /w== --base64');
  assert.deepEqual((await ok('whoami', '', asShop)).split('\n'), [
    ...['user: shop', 'roles: shop', 'abilities: observe', ''],
    'ACCESS     KEYSPACE  KEYS',
    'write      default   from "\\u0001" to base64:/w==',
    'read       default   key "other"',
    'read       default   prefix "other/"',
    'readwrite  default   prefix "shop/"',
    '',
  ]);
  assert.equal(await ok('user list'), 'USER  PASSWORD  ROLES\nroot  yes       root\nshop  no        shop\n');
  assert.match(await ok('token list'), /^TOKEN {2}USER {2}CREATED +EXPIRES\nweb {4}shop {2}2\S+Z {2}never\n$/);
  await ok('token create short --for shop --ttl 90d');
  const [, created = '', expires = ''] = /^short +shop +(\S+) +(\S+)$/m.exec(await ok('token list')) ?? [];
  assert.equal(Date.parse(expires) - Date.parse(created), 90 * 86_400_000);
  await ok('token revoke short');
  await ok('token revoke web');
  assert.equal((await kvorum('get shop/a', '', asShop)).code, 9);
  assert.equal(await ok('logout'), 'signed out root\n');
  assert.equal((await kvorum('get shop/a')).code, 9);
});

test('every kind of command sends credentials, and ends with code 9 without them', async (t) => {
  const { ok, kvorum, home } = await closed(t);
  const asRoot = { KVORUM_USER: 'root', KVORUM_PASSWORD: 'secret' };
  const lines = [
    'put a 1',
    'watch a --from-revision 1 --limit 1',
    'lease list',
    'lock job -- true',
    'servers',
    'status',
  ];
  lines.push(
    'health',
    'members',
    'settings',
    'keyspace list',
    'compact 2',
    'rebalance',
    `backup ${join(home, 'backup')}`,
  );
  for (const line of lines) {
    const { code, err } = await kvorum(line);
    assert.deepEqual([code, /kvorum login/.test(err)], [9, true], `${line}: ${err}`);
    await ok(line, '', asRoot);
  }
});

test('a login is private, gives way to flags and variables, and goes to no other endpoint', async (t) => {
  const { ok, kvorum, home, env } = await closed(t);
  await ok('login root', 'secret');
  const path = join(home, '.config/kvorum/logins.json');
  assert.equal((await stat(path)).mode & 0o777, 0o600);
  assert.doesNotMatch(await readFile(path, 'utf8'), /secret/);
  const file = join(home, 'password');
  await writeFile(file, ' a b \n');
  await ok(`user add ada --new-password-file ${file}`);
  assert.match(await ok(`--user ada --password-file ${file} whoami`, '', { KVORUM_AUTH_TOKEN: 'x' }), /^user: ada/);
  assert.match(await ok('whoami', '', { KVORUM_USER: 'ada', KVORUM_PASSWORD_FILE: file }), /^user: ada/);

  const seen: unknown[] = [];
  const other = createServer(({ headers }, response) => response.end(void seen.push(headers.authorization)));
  await once(other.listen(0, '127.0.0.1'), 'listening');
  t.after(() => other.close());
  const { port } = Object(other.address());
  await kvorum(`whoami -e ${port}`);
  await kvorum(`status -e ${port},${env.KVORUM_ENDPOINTS}`);
  assert.deepEqual(new Set(seen), new Set([undefined]));
  assert.match(await ok('whoami'), /^user: root/);
});

test('a wrong password that has to wait for its turn is refused, not taken for a silent node', async (t) => {
  const { kvorum } = await closed(t);
  const env = { KVORUM_USER: 'root', KVORUM_PASSWORD: 'wrong' };
  const all = await Promise.all(Array.from({ length: 5 }, () => kvorum('get a', '', env)));
  assert.deepEqual(new Set(all.map(({ code }) => code)), new Set([9]));
});

test('a client certificate is the user of its name, over gRPC and HTTP, but not that of a node', async (t) => {
  const folder = await makeCertificateFolder();
  const as = ({ cert, key }: typeof folder.node) => ({ KVORUM_CA: folder.ca, KVORUM_CERT: cert, KVORUM_KEY: key });
  const { ok, kvorum } = await shell(await startTlsNode(t, folder), as(folder.client));
  for (const name of ['c', 'n']) await ok(`user add ${name} --role root --no-password`);
  await ok('auth enable', 'secret');
  await ok('put a 1');
  assert.match(await ok('whoami'), /^user: c\n/);
  assert.match(await ok('whoami', '', as(folder.node)), /^user: - /);
  assert.equal((await kvorum('put a 1', '', as(folder.node))).code, 9);
});

test('auth enable asks for a password unless root has one, or rights are on', async (t) => {
  const { ok, kvorum } = await shell(await startMemoryNode(t));
  await ok('user add root --role root --no-password');
  assert.match((await kvorum('auth enable')).err, /Send the password of root to standard input/);
  await ok('auth enable', 'secret');
  await ok('login root', 'secret');
  await ok('user add ada --role root', 'other');
  await ok('login ada', 'other');
  await ok('user delete root');
  assert.equal(await ok('auth enable'), 'rights were on already; nothing was changed\n');
});

test('a keyspace of a closed cluster is restored into an open one with a warning', async (t) => {
  const { ok, kvorum, home } = await closed(t);
  await ok('login root', 'secret');
  await ok('keyspace create a');
  await ok(`backup ${join(home, 'a')} --keyspace a`);
  const other = await startMemoryNode(t);
  const { code, err } = await kvorum(`keyspace restore ${join(home, 'a')} a -e ${other}`);
  assert.deepEqual([code, /^warning: the backup is of a cluster with rights on/m.test(err)], [0, true], err);
});

test('status does not take a node that cannot check the credentials for another program', async (t) => {
  const body = JSON.stringify({ error: { code: 'TOO_MANY_REQUESTS', message: 'too many passwords' } });
  const busy = createServer((_, response) => response.writeHead(429).end(body));
  await once(busy.listen(0, '127.0.0.1'), 'listening');
  t.after(() => busy.close());
  const { kvorum } = await shell(String(Object(busy.address()).port));
  assert.match((await kvorum('status')).err, /^kvorum: too many passwords/);
});

test('a prompt shows nothing of a password, and asks twice for a new one', async (t) => {
  const { env, ok } = await shell(await startMemoryNode(t));
  const type = async (keys: string) => {
    const { terminal, err, ...rest } = createTestTerminal({ env });
    const stdin = Object.assign(new PassThrough(), { isTTY: true });
    stdin.write(keys);
    const code = await start(['user', 'add', 'ada'], { ...rest, err, terminal: { ...terminal, stdin } });
    return [code, err().replace('New password of ada: \n', '')];
  };
  assert.deepEqual(await type('one\rtwo\r'), [
    2,
    'Type it again: \nkvorum: the two passwords differ; nothing was changed\n',
  ]);
  assert.deepEqual(await type('on\x03'), [2, 'kvorum: no password was typed; nothing was changed\n']);
  assert.deepEqual(await type('onx\x7fe\rone\r'), [0, 'Type it again: \n']);
  await ok('login ada', 'one');
});

test('any printable text is a name, in paths, sign-ins and printed commands', async (t) => {
  const { ok, home, env } = await closed(t);
  await ok('login root', 'secret');
  const file = join(home, 'password');
  await writeFile(file, 'pass:word');
  const kvorum = (...words: string[]) => run(words, { env });
  for (const [name, word] of [
    ['system:master', 'system:master'],
    ["ä/名 %41?#<b>'$(x)", "'ä/名 %41?#<b>'\\''$(x)'"],
  ] as const) {
    assert.ok((await kvorum('role', 'add', name)).out.includes(`kvorum role grant ${word} read`));
    assert.equal((await kvorum('user', 'add', name, '--role', name, '--new-password-file', file)).code, 0);
    assert.deepEqual(JSON.parse((await kvorum('user', 'show', name, '--json')).out).roles, [name]);
    const own = ['--user', name, '--password-file', file];
    assert.ok((await kvorum('whoami', ...own)).out.startsWith(`user: ${name}\n`));
    assert.ok((await kvorum('get', 'a', ...own)).err.includes(`kvorum role grant ${word} read a`));
    for (const kind of ['role', 'user']) assert.equal((await kvorum(kind, 'delete', name)).code, 0);
  }
  assert.match((await kvorum('role', 'add', '--', '--json')).out, /kvorum role grant ROLE read/);
  assert.match((await kvorum('user', 'show', 'ada:secret')).err, /there is no user ada:…;/);
  assert.equal(await ok('user list'), 'USER  PASSWORD  ROLES\nroot  yes       root\n');
});

test('wrong usage is refused before any request, and repeats no secret', async () => {
  const { kvorum, home } = await shell('');
  const toNobody = { KVORUM_ENDPOINTS: 'no endpoint' };
  for (const [line, stdin, message] of [
    ['get a --user ada:secret', '', /cannot contain ":"/],
    ['login ada:secret', '', /cannot contain ":"/],
    ['user passwd ada:secret', '', /cannot contain ":"/],
    ['user add ada:secret', '', /cannot contain ":"/],
    ['get a -e http://ada:secret@host', '', /cannot have credentials/],
    ['config check --root-password-file /missing', '', /rootPasswordFile|root-password-file/],
    ['login ada secret', '', /too many arguments/],
    ['get a --password=secret', '', /Did you mean --password-file\?/],
    ['get a --token secret', '', /Did you mean --token-file\?/],
    ['get a --user ada --password-file secret', '', /--password-file: cannot read the file/],
    ['put a - --user ada', 'secret', /standard input is no terminal/],
    ['user add ada', '', /standard input is empty/],
    ['user add ada', 'secret\nsecret\n', /several lines/],
    ['role grant shop read', '', /the keys are missing/],
    ['role grant shop read a --all', '', /in several ways/],
    ['role grant shop read --prefix ', '', /the key is empty/],
    ['role grant shop read a --to b', '', /--to needs --from/],
    ['role grant shop observe --all', '', /takes no keys/],
  ] as const) {
    const { code, err } = await kvorum(line, stdin, toNobody);
    assert.deepEqual([code, message.test(err), err.includes('secret')], [2, true, false], `${line}: ${err}`);
  }
  await mkdir(join(home, '.config/kvorum'), { recursive: true });
  await writeFile(join(home, '.config/kvorum/logins.json'), '[secret');
  assert.match((await kvorum('logout')).err, /logins\.json \(it is not a list of logins\)\n {2}Delete the file/);
});

test('the grants that refusals name lead to success, and take no other right away', async (t) => {
  const { ok, kvorum } = await closed(t);
  await ok('login root', 'secret');
  await ok('role add app');
  await ok('user add app --role app --no-password');
  const asApp = { KVORUM_AUTH_TOKEN: await ok('token create web --for app') };
  const rounds = {
    'incr count': 1,
    'put a 1': 1,
    'get a': 1,
    'put a 2': 0,
    'queue add mail 1': 2,
    'queue add mail 2': 0,
  };
  for (const [line, count] of Object.entries(rounds)) {
    for (let round = 0; round < count; round += 1) {
      const { err } = await kvorum(line, '', asApp);
      await ok(/to allow it: kvorum (.*)/.exec(err)?.[1] ?? assert.fail(`${line}: ${err}`));
    }
    await ok(line, '', asApp);
  }
});

test('auth status names the command that closes anonymous, and auth enable says what it has stored', async (t) => {
  const { ok } = await closed(t);
  await ok('login root', 'secret');
  await ok('role grant anonymous write --all');
  await ok(
    /^suggestion: callers without credentials .*: kvorum (.*)/m.exec(await ok('auth status'))?.[1] ?? assert.fail(),
  );
  assert.equal(await ok('auth status'), 'rights are on\n');
  assert.equal(await ok('auth enable --trust-network'), 'rights were on already; the network is trusted\n');
  assert.equal(await ok('auth enable'), 'rights were on already; nothing was changed\n');
  assert.equal(await ok('auth enable --no-trust-network'), 'rights were on already; the network is not trusted\n');
});

test('logout ends the copies of a login, and says so if it can only delete the file', async (t) => {
  const { ok, kvorum, home } = await closed(t);
  const path = join(home, '.config', 'kvorum', 'logins.json');
  await ok('login root', 'secret');
  const [login] = JSON.parse(await readFile(path, 'utf8'));
  const asCopy = { KVORUM_AUTH_TOKEN: login.token };
  await ok('user list', '', asCopy);
  assert.equal(await ok('logout'), 'signed out root\n');
  assert.equal((await kvorum('user list', '', asCopy)).code, 9);
  const url = `http://127.0.0.1:${(await freePorts(1))[0]}`;
  await writeFile(path, JSON.stringify([{ ...login, urls: [url] }]));
  const { code, err } = await kvorum(`logout --endpoint ${url} --timeout 1s`);
  assert.equal(code, 1);
  assert.match(err, /^kvorum: the login is deleted here, but not in the cluster: .*Copies of it may work/s);
  assert.equal(await readFile(path, 'utf8'), '[]\n');
});
