/** Compares the docs with the code. `UPDATE_DOCS=1` updates their tables instead. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { errorTable } from '@kvorum/protocol';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import type { Command } from 'commander';
import { warningTable } from '@kvorum/server/internal/env/warnings.js';
import { allCommands, readCommandTree } from './completion/command-tree.js';
import { settingRows } from './config/setting-rows.js';
import { exitCodes } from './exit-codes.js';
import { createProgram, loadCommands } from './program.js';
import { inOrder } from './usage/in-order.js';
import { run } from './testing/run.js';
import { createTestTerminal } from './testing/test-terminal.js';

const docs = new URL('../../../docs/', import.meta.url);

/** Text that the docs have once above the lists instead of with each option. */
const GENERAL = [
  / \(in (?:bytes|ms), or with [^)]*\)/,
  /^an? (?:size|time|integer|number) from /,
  /; also (?:yes or no|in percent).*/,
  / with a port from [^;]*; IPv6 as \[::1\]:port/,
  / for up to \d+ nodes; ids.*/,
  / without ~.*/,
  /, not its content/,
  /: letters, digits.*/,
  /^(?:true or false|a path|the path of a file, or "none"|host:port)$/,
  /^host:port; /,
];

function optionLists(): string {
  const groups = [...new Set(settingRows.map(({ group }) => group))];
  const lists = groups.map((group) => {
    const rows = settingRows.filter((row) => row.group === group);
    const lines = rows.map(({ name, flag, defaultWords, allowed, description }) => {
      const names = flag === undefined ? `\`${name}\`` : `\`${name}\`, \`${flag}\``;
      const values = GENERAL.reduce((text, part) => text.replace(part, ''), allowed)
        .replace(/^or "(\w+)"$/, (_, word: string) => (word === defaultWords ? 'host:port' : `host:port or "${word}"`))
        .replaceAll(/ or (?=\w+ or )/g, ', ');
      return `- ${names} (${values === '' ? defaultWords : `${defaultWords}; ${values}`}): ${description}.`;
    });
    return [`### ${group}`, '', ...lines].join('\n');
  });
  return lists.join('\n\n');
}

function exitTable(): string {
  const rows = Object.values(exitCodes).map(({ code, meaning }) => `| ${code} | ${meaning} |`);
  return ['| code | meaning |', '|---|---|', ...rows].join('\n');
}

async function errorRows(): Promise<string> {
  const source = await readFile(new URL('../../protocol/src/errors.ts', import.meta.url), 'utf8');
  const commentsInOneLine = source.replaceAll('\n   * ', ' ');
  const rows = Object.entries(errorTable).map(([code, { retryable }]) => {
    const [, meaning, advice] =
      new RegExp(`/\\*\\* (.+) @advice (.+)\\s+\\*/\\s+${code}:`).exec(commentsInOneLine) ??
      assert.fail(`the row ${code} of errorTable needs a comment with its meaning and @advice`);
    return `| \`${code}\` | ${meaning} | ${retryable ? 'yes' : 'no'} | ${advice} |`;
  });
  return ['| code | meaning | retry | what to do |', '|---|---|---|---|', ...rows.sort()].join('\n');
}

function warningRows(): string {
  const rows = Object.entries(warningTable).map(
    ([code, [meaning, advice, ownAlert]]) => `| \`${code}\` | ${meaning} | ${advice} | ${ownAlert ?? ''} |`,
  );
  return ['| code | meaning | what to do | own alert |', '|---|---|---|---|', ...rows.sort()].join('\n');
}

for (const [file, name, table] of [
  ['warnings.md', 'warnings', warningRows()],
  ['errors.md', 'errors', await errorRows()],
  ['configuration.md', 'options', optionLists()],
  ['cli.md', 'exit-codes', exitTable()],
] as const) {
  test(`docs/${file} has the table of ${name} as the code has it`, async () => {
    const url = new URL(file, docs);
    const text = await readFile(url, 'utf8');
    const [begin, end] = [
      `<!-- ${name}: written by UPDATE_DOCS=1 npm test -- cli/src/docs -->\n`,
      `\n<!-- end of ${name} -->`,
    ];
    const from = text.indexOf(begin) + begin.length;
    const to = text.indexOf(end);
    assert.ok(from >= begin.length && to >= from, 'the marks of the table');
    const wanted = `\n${table}\n`;
    if (process.env['UPDATE_DOCS'] === '1') await writeFile(url, text.slice(0, from) + wanted + text.slice(to));
    else assert.equal(text.slice(from, to), wanted);
  });
}

async function program(): Promise<Command> {
  const { terminal } = createTestTerminal();
  const deps = { terminal, loadStartServer: () => assert.fail(), nodeScript: '', exitWith: () => undefined };
  return createProgram(terminal, await loadCommands(deps, undefined), false);
}

test('docs/cli.md has every command, and the help explains every option', async () => {
  const lines = (await readFile(new URL('cli.md', docs), 'utf8')).split('\n');
  const root = await program();
  for (const { path, name } of allCommands(readCommandTree(root)).filter((command) => command.name !== 'help')) {
    // A subcommand may be listed after its parent.
    const parent = `\`${path.slice(0, -name.length - 1)}\``;
    const isNamed = (line: string): boolean =>
      line.includes(path) || (line.includes(parent) && line.includes(`\`${name}\``));
    assert.ok(lines.some(isNamed), path);
  }
  const all = (command: Command): Command[] => [command, ...command.commands.flatMap(all)];
  const options = all(root).flatMap((command) => command.options);
  assert.deepEqual(
    options.filter(({ hidden, description }) => !hidden && description === '').map(({ flags }) => flags),
    [],
  );
});

test('the options in the help of every command fit into 80 columns, and name other options as flags', async () => {
  const optionNames = new RegExp(
    `the option [a-z]+\\b|${settingRows.flatMap(({ name }) => (/[A-Z]/.test(name) ? [name] : [])).join('|')}`,
  );
  for (const { path } of allCommands(readCommandTree(await program()))) {
    if (path.endsWith(' help')) continue;
    const { out } = await run([...path.split(' ').slice(1), '--help']);
    const [options = ''] = /^Options:\n(?:.+\n)+/m.exec(out) ?? assert.fail(path);
    assert.deepEqual(
      options.split('\n').filter((line) => line.length > 80),
      [],
      path,
    );
    if (path === 'kvorum serve') assert.doesNotMatch(options.replaceAll(/\s+/g, ' '), optionNames);
  }
});

test('the commands in the docs start nodes that others can reach', async () => {
  const pages = (await readdir(docs)).filter((name) => name.endsWith('.md'));
  const texts = await Promise.all(pages.map((name) => readFile(new URL(name, docs), 'utf8')));
  const help = (await run(['serve', '--help'])).out;
  const commands = [...texts, help].flatMap((text) => text.match(/^ *kvorum serve .*$/gm) ?? []);
  assert.ok(commands.filter((command) => command.includes('--bootstrap-expect 3')).length >= 4);
  for (const command of commands) {
    const [, flags = ''] = /serve (.*?)(?: +#.*)?$/.exec(command) ?? [];
    const { err } = await run(['config', 'check', ...flags.split(' ')]);
    // Some files in these commands don't exist here.
    assert.doesNotMatch(
      err,
      /unknown|is invalid|cannot connect|too many|accepts connections only from this machine/,
      command,
    );
  }
});

async function readPages(): Promise<readonly string[]> {
  const root = new URL('../../../', import.meta.url);
  const pages = ['README.md', ...(await readdir(new URL('docs/', root))).map((name) => `docs/${name}`)];
  for (const name of await readdir(new URL('examples/', root), { recursive: true })) pages.push(`examples/${name}`);
  const texts = pages
    .filter((name) => name.endsWith('.md') && !name.includes('node_modules'))
    .map((name) => readFile(new URL(name, root), 'utf8'));
  return Promise.all(texts);
}

test('the commands and flags in the sentences of the docs exist', async () => {
  const root = await program();
  const lines = (await readPages()).flatMap((text) => text.match(/(?<=`kvorum )[^`|\n]+/g) ?? []);
  const isKnown = (command: Command, [first = '', ...rest]: readonly string[]): boolean => {
    const inner = command.commands.find((one) => [one.name(), ...one.aliases()].includes(first));
    if (inner !== undefined) return isKnown(inner, rest);
    if (command.registeredArguments.length === 0 && /^[a-z]/.test(first)) return false;
    // The executable handles --licenses itself.
    const flags = ['--help', command === root && '--licenses', ...command.options.map(({ long }) => long)];
    return [first, ...rest].every((word) => !/^--\w/.test(word) || flags.includes(word));
  };
  const wrong = ['queue purge', 'keyspace alter a --merge'];
  assert.ok(lines.length > 200, String(lines.length));
  assert.deepEqual(
    [...lines, ...wrong].filter((line) => !isKnown(root, line.split(' '))),
    wrong,
  );
});

/** All lines in code blocks that run `kvorum`, by page. */
async function commandsInDocs(): Promise<readonly string[]> {
  return (await readPages())
    .flatMap((text) => [...text.matchAll(/^ *```[a-z]*\n(.*?)^ *```/gms)].map(([, block = '']) => block))
    .flatMap((block) => [...block.matchAll(/^ *(?:\$ )?((?:npx )?kvorum .*)$/gm)].map(([, line = '']) => line));
}

/**
 * The arguments of each line as a shell reads them. The lines run nothing: `kvorum` is a function that prints its
 * arguments, pipes are cut off, and the shell finds no programs.
 */
async function readByShell(lines: readonly string[]): Promise<string[][]> {
  const cwd = await temporaryDirectory();
  await writeFile(join(cwd, 'app.json'), '{}');
  await mkdir(join(cwd, '.config/fish/completions'), { recursive: true });
  const functions = `
    kvorum() { printf '%s\\0' "$@" >&3; printf '\\n\\0' >&3; }
    npx() { shift; kvorum "$@"; }
    hostname() { echo this-machine; }
    id=1 recipient=age1`;
  const script = [functions, ...lines.map((line) => line.replace(/ \| .*/, ''))].join('\n');
  const stdio = ['ignore', 'ignore', 'pipe', 'pipe'] as const;
  const { output, stderr } = spawnSync('/bin/sh', ['-eu', '-c', script], {
    ...{ cwd, encoding: 'utf8', stdio: [...stdio], env: { PATH: join(cwd, 'no-programs'), HOME: cwd } },
  });
  assert.equal(stderr, '');
  const commands = (output[3] ?? '').split('\n\0').slice(0, -1);
  // One line may contain two commands.
  assert.ok(commands.length >= lines.length);
  return commands.map((words) => words.split('\0').slice(0, -1));
}

test('every command line in the docs and in the help is accepted', async () => {
  const root = await program();
  const all = (command: Command): Command[] => [command, ...command.commands.flatMap(all)];
  const ran: string[] = [];
  const examples: string[] = [];
  for (const command of all(root).slice(1)) command.action(() => void ran.push(command.name()));
  for (const { path } of allCommands(readCommandTree(root)).filter(({ name }) => name !== 'help')) {
    const { out } = await run([...path.split(' ').slice(1), '--help']);
    // An explanation may follow after two spaces.
    for (const [, line = ''] of out.matchAll(/^ {2}(kvorum .*?)(?: {2}.*)?$/gm)) examples.push(line);
  }
  const lines = [...new Set([...(await commandsInDocs()), ...examples])];
  assert.ok(lines.length > 60, String(lines.length));
  for (const [at, args] of (await readByShell(lines)).entries()) {
    await assert.doesNotReject(root.parseAsync([...inOrder(args)], { from: 'user' }), args.join(' '));
    assert.equal(ran.length, at + 1, args.join(' '));
  }
});
