// Compares our Raft core with etcd's, version 3.7: the same commands must give the same output, log lines included.
// Skipped without Go and its modules.
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { describeDifference } from '../../packages/core/dist/raft/scenario/difference.js';
import { parseScenario } from '../../packages/core/dist/raft/scenario/parser.js';
import { runScenario } from '../../packages/core/dist/raft/scenario/run.js';
import { buildGo } from './lib/build-go.mjs';
import { randomScenario } from './lib/random-scenario.mjs';

const SCENARIOS = 300;

const folder = await mkdtemp(join(tmpdir(), 'kvorum-etcd-raft-'));
const { program, reason } = await buildGo('etcd-raft', folder, { timeoutMs: 60_000 });
const skip = program === undefined ? reason : false;
test.after(() => rm(folder, { recursive: true, force: true }));

function askEtcd(scenarios) {
  const commands = scenarios.map((text) =>
    parseScenario(text).map((one) => ({
      Cmd: one.command,
      CmdArgs: one.arguments.map(({ key, values }) => ({ Key: key, Vals: values })),
      Input: one.input,
    })),
  );
  const { stdout, stderr } = spawnSync(program, {
    input: JSON.stringify(commands),
    maxBuffer: 2 ** 28,
    timeout: 30_000,
  });
  assert.ok(stdout.length > 0, stderr.toString());
  return JSON.parse(stdout);
}

test('the scenario files of etcd-io/raft have exactly the expected output', { skip }, async () => {
  const options = { cwd: join(import.meta.dirname, 'etcd-raft'), encoding: 'utf8' };
  const source = execFileSync('go', ['list', '-m', '-f', '{{.Dir}}', 'go.etcd.io/raft/v3'], options).trim();
  const names = (await readdir(source, { recursive: true })).filter((name) => /testdata.*\.txt$/.test(name));
  assert.ok(names.length >= 41, `only ${names.length} files in ${source}`);
  for (const name of names) {
    const results = runScenario(await readFile(join(source, name), 'utf8'));
    assert.ok(results.length > 0, `${name} has no cases`);
    for (const result of results)
      assert.ok(result.isExact, `${name}:${result.line} ${result.directive}\n${describeDifference(result)}`);
  }
});

test('the core prints the same as etcd-io/raft', { skip }, () => {
  const scenarios = Array.from({ length: SCENARIOS }, (_, n) => randomScenario(n));
  const theirs = askEtcd(scenarios);
  for (const [at, text] of scenarios.entries()) {
    const results = runScenario(text);
    for (const [step, printed] of theirs[at].entries()) {
      // Some invalid configuration changes make etcd's core panic.
      if (printed.startsWith('panic: ')) break;
      const { line, directive, actual } = results[step];
      // Go prints protobuf messages with one or two spaces between fields, at random.
      const expected = `${printed.trimEnd()}\n`.replace(/ConfState .*;/g, (fields) => fields.replaceAll('  ', ' '));
      assert.equal(actual, expected, `scenario ${at}, line ${line}: ${directive}`);
    }
  }
});
