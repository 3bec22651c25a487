/**
 * The pods of `deploy/kubernetes` as processes in network namespaces of this machine: started as in the manifest, with
 * names like those of a headless Service. Everything runs in one child process, and its scenes are the tests here.
 * Needs root, `unshare` and `ip`.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { after, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { removeLeftovers } from '../cluster/lib/scratch.mjs';
import { machineProblem, OwnMachine } from './lib/own-machine.mjs';
import { scenes } from './scenes.mjs';

const SEED_MAX = 2 ** 32 - 1;

/** Starts the child; `next` resolves with the result of the next scene. */
function startPlaying(seed) {
  const machine = new OwnMachine();
  const script = fileURLToPath(new URL('inside.mjs', import.meta.url));
  const [program, ...args] = machine.command(process.execPath, script, seed, machine.volumes);
  const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  return {
    async next() {
      const { done, value } = await lines.next();
      return done ? undefined : JSON.parse(value);
    },
    /** Resolves when the child has ended, and everything that it started. */
    async end() {
      for await (const line of lines) console.log(line);
      machine.close();
    },
  };
}

const problem = await machineProblem();
if (problem !== undefined) {
  test('pods in network namespaces', { skip: problem }, () => undefined);
} else {
  removeLeftovers();
  const seed = Math.floor(Math.random() * SEED_MAX);
  const playing = startPlaying(String(seed));
  let isOver = false;
  for (const { name } of scenes) {
    test(`pods: ${name}`, async (t) => {
      if (isOver) return t.skip('an earlier scene failed');
      const { summary, problems = 'it ended before this scene' } = (await playing.next()) ?? {};
      isOver = summary === undefined;
      assert.ok(!isOver, `seed ${seed}:\n${problems}`);
      t.diagnostic(`${name}: ${summary}`);
    });
  }
  after(() => playing.end());
}
