/** Commands that keep running read the file with their secret again. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { startMemoryNode } from '../testing/memory-node.js';
import { run, start } from '../testing/run.js';
import { createTestTerminal } from '../testing/test-terminal.js';
import { authorizationOf, readCredentials } from './credentials.js';
import { readEndpoints } from './endpoint.js';
import { ask } from './request.js';

const skip = process.platform === 'win32' && 'needs symbolic links and pipes';

async function setUp(t: TestContext) {
  const folder = await temporaryDirectory();
  const env = { HOME: folder, KVORUM_ENDPOINTS: await startMemoryNode(t) };
  const ok = async (line: string, stdin = ''): Promise<string> => {
    const { code, out, err } = await run(line.split(' '), { stdin, env });
    assert.equal(code, 0, `${line}: ${err}`);
    return out;
  };
  await ok('user add ann --role root', 'first');
  await ok('auth enable', 'secret');
  await ok('login root', 'secret');
  return { folder, env, ok, file: join(folder, 'secret') };
}

/** As Kubernetes does: the file is a link through `..data`, which is replaced by a link to a new folder. */
function mount(folder: string, version: string, text: string): void {
  mkdirSync(join(folder, version));
  writeFileSync(join(folder, version, 'secret'), text);
  symlinkSync(version, join(folder, '..next'));
  renameSync(join(folder, '..next'), join(folder, '..data'));
}

test('a watch goes on with a new token, and ends with code 9 when that is revoked, too', { skip }, async (t) => {
  const { folder, env, ok, file } = await setUp(t);
  mount(folder, 'one', await ok('token create one --for ann'));
  symlinkSync('..data/secret', file);
  await ok('put a before');
  const shown = createTestTerminal({ env: { ...env, KVORUM_AUTH_TOKEN_FILE: file } });
  const code = start(['watch', 'a', '--from-revision', '1'], shown);
  await waitFor(() => shown.out().includes('before'), shown.err);
  mount(folder, 'two', await ok('token create two --for ann'));
  await ok('token revoke one');
  await ok('put a after');
  await waitFor(() => shown.out().includes('after'), shown.err);
  await ok('token revoke two');
  assert.equal(await code, 9);
  assert.doesNotMatch(shown.err(), /kvt_/);
});

test('a watch goes on with a new password', async (t) => {
  const { env, ok, file } = await setUp(t);
  writeFileSync(file, 'first\n');
  await ok('put a before');
  const shown = createTestTerminal({ env });
  const code = start(['watch', 'a', '--from-revision', '1', '--user', 'ann', '--password-file', file], shown);
  await waitFor(() => shown.out().includes('before'), shown.err);
  writeFileSync(file, 'second\r\n');
  await ok('user passwd ann', 'second');
  await ok('put a after');
  await waitFor(() => shown.out().includes('after'), shown.err);
  await ok('user delete ann');
  assert.equal(await code, 9);
});

test('requests over HTTP, as of top and lease keep-alive, are repeated with the new token', async (t) => {
  const { env, ok, file } = await setUp(t);
  writeFileSync(file, await ok('token create one --for ann'));
  const credentials = await readCredentials(createTestTerminal().terminal, { tokenFile: file });
  const [endpoint = assert.fail()] = readEndpoints({ credentials }, env);
  const increment = async (): Promise<number> => {
    const { status, body } = await ask(endpoint, 'POST', '/kv/n?increment', 10_000);
    body.resume();
    return status;
  };
  writeFileSync(file, await ok('token create two --for ann'));
  await ok('token revoke one');
  assert.deepEqual(await Promise.all([increment(), increment()]), [200, 200]);
  await ok('token revoke two');
  assert.equal(await increment(), 401);
  assert.equal(await ok('get n'), '2');
});

test('the old token stays while its file is empty, missing, damaged or a pipe', { skip }, async () => {
  const tokenFile = join(await temporaryDirectory(), 'token');
  writeFileSync(tokenFile, 'old\n');
  const credentials = (await readCredentials(createTestTerminal().terminal, { tokenFile })) ?? assert.fail();
  const after = (change: () => unknown): string => {
    rmSync(tokenFile, { force: true });
    change();
    credentials.readAgain?.();
    return authorizationOf(credentials);
  };
  for (const text of ['', '\n', 'two\nlines', 'two words', 'x'.repeat(4097)])
    assert.equal(
      after(() => writeFileSync(tokenFile, text)),
      'Bearer old',
    );
  assert.equal(
    after(() => undefined),
    'Bearer old',
  );
  assert.equal(
    after(() => execFileSync('mkfifo', [tokenFile])),
    'Bearer old',
  );
  assert.equal(
    after(() => writeFileSync(tokenFile, '\uFEFFnew\r\n')),
    'Bearer new',
  );
});
