/** Errors and hints for users of other stores, and for typos. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Command } from 'commander';
import { createProgram, loadCommands } from '../program.js';
import { startMemoryNode } from '../testing/memory-node.js';
import { run } from '../testing/run.js';
import { createTestTerminal } from '../testing/test-terminal.js';
import { familiarCommands, familiarOptions } from './familiar-words.js';

/** Input, error and hint. */
const typed: readonly (readonly [args: string, problem: string, hint: string])[] = [
  // age
  ['backup fetch a b -i key', "unknown option '-i'", 'Did you mean --identity?'],
  ['backup a -r age1', "unknown option '-r'", 'Did you mean --recipient?'],
  [
    'restore a --identity=AGE-SECRET-KEY-1',
    "unknown option '--identity=…'",
    'To decrypt a backup: kvorum backup fetch FILE.age FILE --identity KEY-FILE',
  ],
  // etcdctl
  ['member list', "unknown command 'member'", 'Try: kvorum members'],
  ['endpoint health --cluster', "unknown command 'endpoint'", 'Try: kvorum health'],
  ['endpoint status -w table', "unknown command 'endpoint'", 'Try: kvorum status'],
  ['snapshot save backup.db', "unknown command 'snapshot'", 'Try: kvorum backup FILE'],
  ['snapshot restore backup.db', "unknown command 'snapshot'", 'Try: kvorum restore FILE'],
  ['move-leader 8e9e05c52164694d', "unknown command 'move-leader'", 'Try: kvorum transfer-leader NODE'],
  ['compaction 7', "unknown command 'compaction'", 'Try: kvorum compact'],
  ['txn -i', "unknown option '-i'", 'To type a transaction line by line: kvorum txn -'],
  ['lease grant', "missing required argument 'ttl'", 'Usage: kvorum lease grant [options] <ttl>'],
  ['get a -w json', "unknown option '-w'", 'Did you mean --json?'],
  ['get a --rev=3', "unknown option '--rev=3'", 'Did you mean --revision?'],
  ['watch a/ --prefix', "option '--prefix <text>' argument missing", 'Usage: kvorum watch --prefix <text>'],
  [
    'watch a/ --prefix -e 1',
    'give only one of these: a key, --prefix or --range',
    'To watch all keys that begin with a/: kvorum watch --prefix a/',
  ],
  ['get a -e', "option '-e, --endpoint <url>' argument missing", 'Usage: kvorum get --endpoint <url>'],
  ['watch a --rev 3', "unknown option '--rev'", 'Did you mean --from-revision?'],
  ['get a --cacert ca.pem', "unknown option '--cacert'", 'Did you mean --ca?'],
  ['--cacert ca.pem get a', "unknown option '--cacert'", 'Did you mean --ca?'],
  [
    'get a --prefix --keys-only',
    "unknown option '--keys-only'",
    'To list keys without their values: kvorum ls PREFIX --keys-only',
  ],
  ['get a --print-value-only', "unknown option '--print-value-only'", 'kvorum get prints only the value.'],
  ['serve --listen-client-urls x', "unknown option '--listen-client-urls'", 'Did you mean --client-address?'],
  // redis-cli
  ['KEYS user:*', "unknown command 'keys'", 'Try: kvorum ls PREFIX, without *'],
  ['scan 0', "unknown command 'scan'", 'Try: kvorum ls PREFIX, without *'],
  ['exists a', "unknown command 'exists'", 'Try: kvorum get KEY --json'],
  ['mget a b', "unknown command 'mget'", 'Try: kvorum get PREFIX --prefix'],
  ['setnx a b', "unknown command 'setnx'", 'Try: kvorum put KEY VALUE --if-absent'],
  ['dbsize', "unknown command 'dbsize'", 'Try: kvorum ls --count'],
  ['ping', "unknown command 'ping'", 'Try: kvorum health'],
  ['info', "unknown command 'info'", 'Try: kvorum status'],
  ['config get save', "unknown command 'get'", 'Try: kvorum settings NAME'],
  ['set a b EX 10', "too many arguments for 'put'. Expected 2 arguments but got 4.", putUsage()],
  ['set a b --ex 10', "unknown option '--ex'", 'Did you mean --ttl?'],
  ['decr stock', "unknown command 'decr'", 'Try: kvorum incr KEY -1'],
  ['setex a 10 b', "unknown command 'setex'", 'Try: kvorum put KEY VALUE --ttl 30s'],
  ['persist a', "unknown command 'persist'", 'Try: kvorum expire KEY never'],
  ['-p 6379 get a', "unknown option '-p'", 'Did you mean --endpoint?'],
  // consul
  ['kv get a', "unknown command 'kv'", 'Try: kvorum get KEY'],
  ['kv put a b', "unknown command 'kv'", 'Try: kvorum put KEY VALUE'],
  ['get -recurse a', "unknown option '-recurse'", 'Did you mean --prefix?'],
  ['operator raft list-peers', "unknown command 'operator'", 'Try: kvorum members'],
  // zkcli
  ['create /a b', "unknown command 'create'", 'Try: kvorum put KEY VALUE --if-absent'],
  ['deleteall /a', "unknown command 'deleteall'", 'Try: kvorum del PREFIX --prefix'],
  ['stat /a', "unknown command 'stat'", 'Try: kvorum get KEY --json'],
  // kubectl
  ['describe a', "unknown command 'describe'", 'Try: kvorum get KEY --json'],
  ['cluster-info', "unknown command 'cluster-info'", 'Try: kvorum status'],
  ['get a -o yaml', "unknown option '-o'", 'Did you mean --json?'],
  // typos
  ['cat a', "unknown command 'cat'", 'Try: kvorum get KEY'],
  ['gte a', "unknown command 'gte'", 'Did you mean kvorum get?'],
  ['delte a', "unknown command 'delte'", 'Did you mean kvorum delete?'],
  ['statsu', "unknown command 'statsu'", 'Did you mean kvorum status?'],
  ['certs craete', "unknown command 'craete'", 'Did you mean kvorum certs create?'],
  ['frobnicate', "unknown command 'frobnicate'", 'All commands: kvorum --help'],
  ['get a --prefx', "unknown option '--prefx'", 'Did you mean --prefix?'],
  ['get a --frobnicate', "unknown option '--frobnicate'", 'All options: kvorum get --help'],
  ['--data-dir x serve', "unknown option '--data-dir'", 'Write --data-dir after the command: kvorum serve --data-dir'],
  ['put a', "missing required argument 'value'", putUsage()],
];

function putUsage(): string {
  return 'Usage: kvorum put|set [options] <key> <value>';
}

test('exit 2: a wrong command or option, with a hint', async () => {
  for (const [args, problem, hint] of typed) {
    const ran = await run(args.split(' '));
    assert.deepEqual(ran, { code: 2, out: '', err: `kvorum: ${problem}\n  ${hint}\n` }, args);
  }
});

test('exit 2: without a command, only the help is printed', async () => {
  const help = await run(['--help']);
  assert.deepEqual(await run([]), { code: 2, out: '', err: help.out });
  assert.match((await run(['certs'])).err, /^Usage: kvorum certs .*\n {2}kvorum certs create --node [^\n]*\n$/s);
});

test('commands of other tools work if they mean the same', async (context) => {
  const endpoint = await startMemoryNode(context);
  for (const [args, out] of [
    [`-e ${endpoint} put a/b 1`, 'ok, revision 2\n'],
    [`--endpoints=${endpoint} get a/b`, '1'],
    [`SET a/c 2 -e ${endpoint}`, 'ok, revision 3\n'],
    [`--endpoints ${endpoint} --timeout 5s get a/ --prefix`, 'a/b\t1\na/c\t2\n'],
    [`-e ${endpoint} watch --from-revision 2 --limit 1 -- a/b`, '2\tput\ta/b\t1\n'],
    [`list a/ --keys-only -e ${endpoint}`, 'a/b\na/c\n'],
    [`rm a/b -e ${endpoint}`, 'deleted, revision 4\n'],
    [`DEL a/c -e ${endpoint}`, 'deleted, revision 5\n'],
  ] as const) {
    const ran = await run(args.split(' '));
    assert.deepEqual({ args, code: ran.code, out: ran.out }, { args, code: 0, out });
  }
  const version = await run(['--version']);
  for (const args of [['version'], ['-v']]) assert.deepEqual(await run(args), version);
});

test('suggested commands exist, and no real command has a hint', async () => {
  const { terminal } = createTestTerminal();
  const deps = { terminal, loadStartServer: () => assert.fail(), nodeScript: '', exitWith: () => undefined };
  const program = createProgram(terminal, await loadCommands(deps, undefined), false);
  const optionsOf = (command: Command): string[] => command.options.flatMap(({ long }) => long ?? []);
  const suggestions = [...familiarCommands.values(), ...familiarOptions.values()];
  for (const suggestion of suggestions.flatMap((text) => /kvorum (?!has|prints).*/.exec(text)?.[0] ?? [])) {
    const [, name, ...words] = suggestion.split(/[ ,]+/);
    const parent = program.commands.find((each) => each.name() === name) ?? assert.fail(suggestion);
    const command = parent.commands.find((each) => each.name() === words[0]) ?? parent;
    for (const option of words.filter((word) => word.startsWith('--'))) {
      assert.ok(optionsOf(command).includes(option), suggestion);
    }
  }
  const options = new Set(program.commands.flatMap(optionsOf));
  for (const meant of familiarOptions.values()) {
    if (meant.startsWith('--')) for (const option of meant.split(' ')) assert.ok(options.has(option), option);
  }
  const names = new Set(program.commands.flatMap((command) => [command.name(), ...command.aliases()]));
  assert.deepEqual(
    [...familiarCommands.keys()].filter((word) => names.has(word)),
    [],
  );
});
