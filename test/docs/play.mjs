/**
 * Runs the command lines in the code blocks of the docs, with real nodes. A new line needs a step in scenes.mjs, or a
 * reason here. Needs root, for namespaces.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, rmSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { noteProgress } from '../../scripts/lib/line-reporter.mjs';
import { makeScratch } from '../cluster/lib/scratch.mjs';
import { containerProblem, NAMESPACES } from '../deploy/lib/run-check.mjs';
import { commandLines, FOR_AGE, FOR_DOCKER, FOR_OFF_SITE, FOR_PYTHON, FOR_SYSTEMD } from './command-lines.mjs';
import { PROGRAMS } from './machine.mjs';
import { watchSteps } from './steps.mjs';

/** Pages with a test that finds such lines by itself: http-api-doc.test.ts and test/kubernetes. */
const OWN_TEST = /^http-api: .*curl |^kubernetes: (kubectl|helm|npx|curl) |^repair: (kubectl|helm|npx) /;
/** Other lines that no scene runs: which, how many, and why. */
const NOT_HERE = [
  [/^README: npm start$/, 1, 'scripts/start.long.test.mjs runs it'],
  [/^README: etcdctl /, 1, 'snippets.long.test.mjs runs it'],
  [/^README: (npm run pack|npm install|npx kvorum demo$)/, 3, 'scripts/pack-test.mjs runs them'],
  [/^README: npm test/, 1, 'it runs the tests, as .ci/run does'],
  [/^kubernetes: (kind|minikube) /, 7, 'kind and minikube need images from the internet'],
  [/^kubernetes: docker save /, 1, "--platform needs Docker's API 1.48, and the engine of Debian 12 has 1.41"],
];

const INSIDE = fileURLToPath(new URL('inside.mjs', import.meta.url));
/** The time in which a step must end. It is below the limit of a test, so that a scene that hangs shows its output. */
const LIMIT_MS = 170_000;
const SHOWN_CHARACTERS = 12_000;

/** Resolves with the names of the lines that the scene ran. */
async function play(scene) {
  const folder = makeScratch();
  const child = spawn('unshare', [...NAMESPACES, process.execPath, INSIDE, scene, folder]);
  const ran = [];
  let output = '';
  let problem = 'it failed';
  const steps = watchSteps(LIMIT_MS, (text) => {
    problem = text;
    child.kill('SIGKILL');
  });
  child.stderr.setEncoding('utf8').on('data', (text) => {
    output = `${output}${text}`.slice(-SHOWN_CHARACTERS);
  });
  createInterface({ input: child.stdout }).on('line', (text) => {
    const message = JSON.parse(text);
    if (message.line !== undefined) ran.push(message.line);
    steps.take(message);
    noteProgress();
  });
  try {
    const [code] = await once(child, 'close');
    if (code !== 0) throw new Error(`${problem}\nIts last output:\n${output}`);
    return ran;
  } finally {
    steps.stop();
    rmSync(folder, { recursive: true });
  }
}

const missing = PROGRAMS.map((name) => `/bin/${name}`).filter((path) => !existsSync(path));
const skip = (await containerProblem()) ?? (missing.length > 0 && `needs ${missing.join(', ')}`);

/** Plays the scenes, and requires that they run the lines of all pages whose names `isOwn` accepts. */
export function testPages(title, scenes, isOwn, ownSkip = false) {
  const options = { skip: skip || ownSkip, concurrency: 2 };
  void test(`every command line of ${title} runs, or has a reason not to`, options, async (t) => {
    const ran = [];
    await Promise.all(Object.keys(scenes).map((scene) => t.test(scene, async () => ran.push(...(await play(scene))))));
    const left = linesForScenes().filter((name) => isOwn(name.split(':')[0]) && !ran.includes(name));
    assert.equal(left.length, 0, `no scene in test/docs/scenes.mjs ran these lines:\n${left.join('\n')}`);
    t.diagnostic(`${new Set(ran).size} lines ran`);
  });
}

function linesForScenes() {
  let left = commandLines()
    .map(({ name }) => name)
    .filter(
      (name) =>
        ![OWN_TEST, FOR_SYSTEMD, FOR_DOCKER, FOR_AGE, FOR_OFF_SITE, FOR_PYTHON].some((pattern) => pattern.test(name)),
    );
  for (const [pattern, count, reason] of NOT_HERE) {
    const found = left.filter((name) => pattern.test(name));
    assert.equal(found.length, count, `expected ${count} lines with the reason "${reason}":\n${found.join('\n')}`);
    left = left.filter((name) => !pattern.test(name));
  }
  return left;
}
