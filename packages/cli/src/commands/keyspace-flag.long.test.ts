/** `--keyspace` and KVORUM_KEYSPACE, against a real node. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { startServer } from '@kvorum/server';
import { run } from '../testing/run.js';

async function startWithKeyspace(context: TestContext): Promise<readonly string[]> {
  const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  context.after(() => node.close());
  await node.cluster.keyspaces.create('app');
  return ['-e', node.clientAddress ?? ''];
}

/** Every data command, and what it prints after those before it. */
const commands: readonly (readonly [args: readonly string[], out: RegExp])[] = [
  [['put', 'a', '1'], /^ok, revision 2\n$/],
  [['incr', 'a'], /^2\n$/],
  [['get', 'a'], /^2$/],
  [['get', 'a', '--prefix'], /^a\t2\n$/],
  [['expire', 'a', '1h'], /^ok, revision 4\n$/],
  [['ls'], /^a\t2\n$/],
  [['watch', '--from-revision', '2', '--limit', '1'], /^2\tput\ta\t1\n$/],
  [['txn', '--if', 'a = 2', '--then', 'put b 1'], /^ok, revision 5\n$/],
  [['del', 'a'], /^deleted, revision 6\n$/],
  [['del', 'b', '--prefix'], /revision 7\n$/],
  [['compact'], /is 7\n$/],
  [['lease', 'grant', '1m', '--id', '9'], /^9\n$/],
  [['lease', 'list'], /\n9 +1m/],
  [['lease', 'show', '9'], /no keys/],
  [['lease', 'keep-alive', '9', '--once'], /^ok/],
  [['lease', 'revoke', '9'], /^lease revoked/],
  [['lock', 'l', '--', 'true'], /^$/],
  [['elect', 'e', 'me', '--', 'true'], /^$/],
  [['queue', 'add', 'q', '1', '--id', 'j'], /^j\n$/],
  [['queue', 'list'], /\nq +1 /],
  [['bench', 'put', '--requests', '5', '--json'], /"failures":\{\}/],
];

test('all data commands use the keyspace of the flag, and none touches another', async (context) => {
  const at = await startWithKeyspace(context);
  const env = { KVORUM_KEYSPACE: 'missing', PATH: process.env['PATH'] ?? '' };
  for (const [args, out] of commands) {
    const ran = await run([...at, '--keyspace', 'app', ...args], { env });
    assert.equal(ran.code, 0, `${args.join(' ')}: ${ran.err}`);
    assert.match(ran.out, out);
  }
  assert.equal((await run(['put', 'a', '1', ...at, '--keyspace=default'], { env })).out, 'ok, revision 2\n');
});

test('all of them read the variable, and say how to create a missing keyspace', async (context) => {
  const at = await startWithKeyspace(context);
  for (const [args] of commands) {
    const { code, err } = await run([...at, ...args], { env: { KVORUM_KEYSPACE: 'missing' } });
    assert.equal(code, 1, args.join(' '));
    assert.match(err, /kvorum keyspace create missing/, args.join(' '));
  }
});

test('other commands ignore the variable', async (context) => {
  const at = await startWithKeyspace(context);
  for (const args of [
    ['servers', ...at],
    ['status', ...at],
    ['keyspace', 'list', ...at],
    ['config', 'print'],
  ]) {
    const { code, err } = await run(args, { env: { KVORUM_KEYSPACE: 'not a name' } });
    assert.deepEqual({ code, err }, { code: 0, err: '' }, args.join(' '));
  }
});

test('a wrong name is a usage error that says where it came from', async () => {
  for (const [args, env, start] of [
    [['--keyspace', ''], {}, '--keyspace: ""'],
    [['--keyspace', '../kv'], {}, '--keyspace: "../kv"'],
    [[], { KVORUM_KEYSPACE: 'a b' }, 'KVORUM_KEYSPACE: "a b"'],
  ] as const) {
    const { code, err } = await run(['lease', 'list', ...args], { env });
    assert.equal(code, 2);
    assert.ok(err.startsWith(`kvorum: ${start} is invalid; allowed: 1 to 64 letters`), err);
  }
});

test('messages and advice name the keyspace', async (context) => {
  const at = [...(await startWithKeyspace(context)), '--keyspace', 'app'];
  for (const args of [['put', 'a', '1'], ['put', 'a', '2'], ['compact']]) await run([...at, ...args]);
  for (const [args, err] of [
    [['get', 'b'], 'key not found in the keyspace app'],
    [['watch', '--from-revision', '1'], 'current values with kvorum ls --keyspace app while'],
    [['watch', 'a', '--prefix', 'b'], 'kvorum watch --keyspace app --prefix a'],
    [['del', '', '--prefix'], 'kvorum ls --keyspace app'],
    [['lock', 'l', 'true'], 'kvorum lock --keyspace app l -- true'],
  ] as const) {
    const ran = await run([...at, ...args]);
    assert.ok(ran.err.includes(err), ran.err);
  }
});
