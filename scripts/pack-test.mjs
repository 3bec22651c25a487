// `npm run pack-test`: tests the package as users get it. Installs kvorum in empty folders, from a packed file and from
// a git URL, and follows the README: `npx kvorum demo`, and the application next to it. Arguments
// choose the steps whose name contains one of them.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { pack } from './lib/pack.mjs';
import { checkContent, lintPackage, loadProtos } from './lib/pack-checks.mjs';
import * as loaders from './lib/pack-loaders.mjs';
import { preparePackage } from './lib/prepare.mjs';
import { readmeApplication } from './lib/readme.mjs';
import { root } from './lib/root.mjs';
import { mustRun, npm, npmCommand, run, tool } from './lib/run.mjs';
import { step } from './lib/step.mjs';

const READY_MS_MAX = 60_000;
const PLATFORM = `${process.platform}-${process.arch}`;

const TYPED = `
import { KvorumError, type KvorumNode, startNode, type StartOptions } from 'kvorum';
import { type Client, connect, type WatchEvent } from 'kvorum/client';

const options: StartOptions = { storage: 'memory', clientAddress: '127.0.0.1:0' };
const node: KvorumNode = await startNode(options);
try {
  await node.put('greeting', 'hello', { ifAbsent: true });
} catch (error) {
  if (error instanceof KvorumError) console.log(error.code);
}
const client: Client = await connect(node.clientAddress ?? '');
const { value: visits }: { readonly value: number } = await client.json.update('visits', (count = 0) => count + 1);
const text: string | undefined = (await client.get('greeting'))?.text();
if (text !== 'hello' || visits !== 1) throw new Error(\`\${String(text)}, \${visits}\`);
const valueOf = (event: WatchEvent): string | undefined => (event.type === 'put' ? event.kv.text() : event.kv);
for await (const event of client.watch({ key: 'greeting', fromRevision: 1 }).events()) {
  if (valueOf(event) !== 'hello') throw new Error(event.type);
  break;
}
await client.close();
await node.close();
`;
const REQUIRED = `
const { startNode } = require('kvorum');
const { connect } = require('kvorum/client');
startNode({ storage: 'memory', clientAddress: '127.0.0.1:0' }).then(async (node) => {
  const client = await connect(node.clientAddress);
  await client.set('a', '1');
  await client.close();
  await node.close();
});
`;
const BUNDLED = `
import { connect } from 'kvorum/client';
if (require('kvorum/client').connect !== connect) throw new Error('the bundle has two clients');
const error = await connect('127.0.0.1:1', { connectTimeoutMs: 200 }).catch((cause) => cause);
if (error.code !== 'UNAVAILABLE') throw error;
`;
const encryptedBackup = (recipient) => `
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { startNode } from 'kvorum';

const kvorum = (...args) => promisify(execFile)(process.execPath, ['node_modules/kvorum/lib/bin.js', ...args]);
const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0' });
await kvorum('backup', 'a.backup.age', '--recipient', '${recipient}', '--force', '-e', node.clientAddress);
await kvorum('backup', 'verify', 'a.backup.age', '--identity', 'backup.key');
await node.close();
`;
const TSCONFIG = {
  compilerOptions: {
    target: 'esnext',
    module: 'nodenext',
    strict: true,
    exactOptionalPropertyTypes: true,
    noUncheckedIndexedAccess: true,
    skipLibCheck: false,
    types: ['node'],
  },
  files: ['typed.ts'],
};

/** Creates an application without code. */
function makeFolder(name, type = 'module') {
  const path = join(parent, name);
  mkdirSync(path);
  writeFileSync(join(path, 'package.json'), JSON.stringify({ name: 'application', private: true, type }));
  return path;
}

function runProgram(folder, file, text, { command, prefix } = { command: process.execPath, prefix: [] }) {
  writeFileSync(join(folder, file), text);
  return mustRun(command, [...prefix, file], { cwd: folder });
}

/** Runs `npx kvorum demo`, and the application of the README with only the port changed. */
async function runReadme(folder) {
  const { freePorts } = await import('../packages/server/dist/testing/free-ports.js');
  const [port] = await freePorts(9);
  const ports = ['--port', port, '--peer-port', port + 3, '--gossip-port', port + 6].map(String);
  const demo = startNpx(folder, ['kvorum', 'demo', ...ports]);
  try {
    await demo.printed(`127.0.0.1:${port}`);
    await checkDashboard(`http://127.0.0.1:${port}/ui/`);
    const code = readmeApplication((node) => `localhost:${port + node}`);
    const output = await runProgram(folder, 'app.mjs', code);
    if (output !== 'hello\nvisits: 1\ngreeting hello\n')
      throw new Error(`unexpected output of the application in the README:\n${output}`);
  } finally {
    await demo.end();
  }
}

/** The installed package serves the page, and the script and style that it names. */
async function checkDashboard(url) {
  const page = await (await fetch(url)).text();
  const names = [...page.matchAll(/(?:src|href)="([^"]+\.(?:js|css))"/g)].map(([, name]) => name);
  assert.equal(names.length, 2, page);
  for (const name of names) {
    const response = await fetch(new URL(name, url));
    assert.ok(response.ok && (await response.text()).length > 1_000, name);
  }
}

/**
 * Runs `npm exec`, as npx does, with the npm of this Node. Uses a process group, since npm starts a shell that starts
 * the command.
 */
function startNpx(folder, args) {
  const { command, prefix } = npmCommand();
  const spawned = { cwd: folder, detached: process.platform !== 'win32' };
  const child = spawn(command, [...prefix, 'exec', '--', ...args], spawned);
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += chunk));
  const ended = new Promise((resolve) => child.once('close', resolve));
  const signal = (name) => {
    if (child.exitCode !== null || child.pid === undefined) return;
    if (process.platform === 'win32') child.kill(name);
    else process.kill(-child.pid, name);
  };
  return {
    async printed(text) {
      for (const until = performance.now() + READY_MS_MAX; !output.includes(text); await sleep(100))
        if (child.exitCode !== null || performance.now() > until) throw new Error(`no "${text}" in:\n${output}`);
    },
    async end() {
      signal('SIGTERM');
      await Promise.race([ended, sleep(10_000, undefined, { ref: false }).then(() => signal('SIGKILL'))]);
    },
  };
}

/** Runs the examples in a folder that has kvorum, but nothing else of the repository. */
async function runExamples(folder) {
  cpSync(join(root, 'examples'), join(folder, 'examples'), { recursive: true });
  await mustRun(process.execPath, ['--test', join('examples', 'recipes.long.test.mjs')], { cwd: folder });
}

async function compileTyped(folder) {
  writeFileSync(join(folder, 'typed.ts'), TYPED);
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify(TSCONFIG));
  // The application has its own types of Node, as any TypeScript project does.
  for (const name of ['@types/node', 'undici-types'])
    cpSync(tool(name), join(folder, 'node_modules', name), { recursive: true });
  await mustRun(process.execPath, [tool('typescript', 'bin', 'tsc'), '-p', folder], { cwd: folder });
  await mustRun(process.execPath, ['typed.js'], { cwd: folder });
}

async function loadBothWays(folder) {
  for (const prefix of [[], ['--no-experimental-require-module']])
    await runProgram(folder, 'both-ways.cjs', loaders.BOTH_WAYS, { command: process.execPath, prefix });
}

/** Jest and Vitest without any settings, in a CommonJS project. */
async function useTestRunners(folder) {
  await npm(['install', '--prefer-offline', '--ignore-scripts', file, 'jest@30', 'vitest@5', 'vite@8'], folder);
  writeFileSync(join(folder, 'jest-a.test.js'), loaders.JEST);
  writeFileSync(join(folder, 'jest-b.test.js'), loaders.JEST_FAKE_FROM_START);
  writeFileSync(join(folder, 'vitest.test.mjs'), loaders.VITEST);
  const inFolder = (...args) => mustRun(process.execPath, args, { cwd: folder });
  await inFolder('node_modules/jest/bin/jest.js', '--runInBand', '--no-cache', '--testTimeout=60000', 'jest-');
  await inFolder('node_modules/vitest/vitest.mjs', 'run', '--testTimeout=60000', 'vitest.test');
}

async function resolveTypes(folder) {
  await npm(['install', '--prefer-offline', '--ignore-scripts', file, 'typescript@5', '@types/node@26'], folder);
  for (const kind of ['ts', 'cts', 'mts']) writeFileSync(join(folder, `anywhere.${kind}`), loaders.TYPED_ANYWHERE);
  writeFileSync(join(folder, 'mixed.mts'), loaders.TYPED_MIXED);
  const compilers = { 5: join(folder, 'node_modules/typescript/bin/tsc'), 7: tool('typescript', 'bin', 'tsc') };
  for (const { compiler, files, ...settings } of loaders.RESOLUTIONS) {
    const name = `tsconfig.${compiler}.${settings.moduleResolution}.json`;
    const compilerOptions = { ...TSCONFIG.compilerOptions, ...settings, noEmit: true };
    writeFileSync(join(folder, name), JSON.stringify({ compilerOptions, files }));
    await mustRun(process.execPath, [compilers[compiler], '-p', name], { cwd: folder });
  }
}

/** Runs the bundled client in a folder without packages, to prove that it needs none, and no native code. */
async function bundleClient(folder) {
  await npm(['install', '--prefer-offline', '--ignore-scripts', 'esbuild@0.28'], folder);
  writeFileSync(join(folder, 'bundled.mjs'), BUNDLED);
  const alone = makeFolder('bundle');
  const args = ['--bundle', '--platform=node', '--format=esm', `--outfile=${join(alone, 'program.mjs')}`];
  await mustRun(process.execPath, [join(folder, 'node_modules/esbuild/bin/esbuild'), 'bundled.mjs', ...args], {
    cwd: folder,
  });
  await mustRun(process.execPath, ['program.mjs'], { cwd: alone });
}

/** The client for S3 is loaded on demand, from CommonJS and by the command. */
async function backUpToBucket(folder) {
  const { MockS3 } = await import('../packages/server/dist/env/testing/mock-s3.js');
  let close;
  const s3 = await MockS3.start({ after: (end) => (close = end) }, folder);
  const options = {
    ...{ storage: 'memory', clientAddress: 'off', backupDir: 's3://saved' },
    ...{ backupEndpoint: s3.endpoint, backupCredentialsFile: s3.credentialsFile },
    backupRecipients: await identityToRecipient(await generateIdentity()),
  };
  const program = `
const { execFileSync } = require('node:child_process');
const options = ${JSON.stringify(options)};
const flags = ['--backup-endpoint', options.backupEndpoint, '--backup-credentials-file', options.backupCredentialsFile];
const list = () => String(execFileSync(process.execPath, ['node_modules/kvorum/lib/bin.js', 'backup', 'list', 's3://saved', ...flags]));
require('./node_modules/kvorum/lib/cjs/kvorum.js').startNode(options).then(async (node) => {
  while (/_last_success_timestamp_seconds 0$/m.test(await node.metricsText())) {
    if (node.status().warnings.some((text) => text.includes('backup'))) throw new Error(node.status().warnings.join());
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
  await node.close();
  if (!list().includes('-1.backup.age')) throw new Error('no backup is listed');
});
`;
  await runProgram(folder, 'bucket.cjs', program).finally(close);
}

/** The thread that encrypts is a file of its own, with a dependency that nothing else loads. */
async function encryptBackup(folder) {
  const identity = await generateIdentity();
  writeFileSync(join(folder, 'backup.key'), identity);
  await runProgram(folder, 'encrypted.mjs', encryptedBackup(await identityToRecipient(identity)));
}

/** Installs a package that contains a program, and resolves with the program's path. */
async function installRuntime(name, version, path) {
  const folder = makeFolder(`${name.replace('/', '-')}-${version}`);
  await npm(['install', '--prefer-offline', '--ignore-scripts', `${name}@${version}`], folder);
  return join(folder, 'node_modules', name, path);
}

/** Version 20 also shows that the package has no newer syntax, which would fail before the refusal. */
async function refuseOlderNodes(folder) {
  for (const major of [20, 24]) {
    const command = await installRuntime(`node-${PLATFORM}`, major, 'bin/node');
    const refusal = `kvorum needs Node.js 26 or newer, but this is v${major}.`;
    for (const line of ['serve --data-dir refused', 'put a 1', '--version']) {
      const { code, output } = await run(command, ['node_modules/kvorum/lib/bin.js', ...line.split(' ')], {
        cwd: folder,
      });
      assert.deepEqual([code, output.slice(0, refusal.length)], [2, refusal], output);
    }
    for (const prefix of [[], ['--no-experimental-require-module']])
      await runProgram(folder, 'refused.cjs', loaders.refused(refusal), { command, prefix });
    assert.ok(!existsSync(join(folder, 'refused')));
  }
}

async function useBunAndDeno(folder) {
  const { startNode } = await import('../lib/kvorum.js');
  await using node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  const bun = await installRuntime(`@oven/bun-${PLATFORM.replace('arm64', 'aarch64')}`, 1, 'bin/bun');
  const deno = await installRuntime(`@deno/${PLATFORM}${process.platform === 'linux' ? '-glibc' : ''}`, 2, 'deno');
  for (const [command, ...prefix] of [[bun], [deno, 'run', '--allow-all']])
    await runProgram(folder, 'runtime.mjs', loaders.otherRuntime(node.clientAddress), { command, prefix });
}

await preparePackage();
const parent = mkdtempSync(join(tmpdir(), 'kvorum-pack-'));
const file = await pack(parent);
const [application, fromGit] = [makeFolder('application'), makeFolder('from-git')];
const commonJs = makeFolder('commonjs', 'commonjs');
let files;
const steps = [
  [
    'installs from the file, with docs whose links work',
    async () => {
      await npm(['install', '--prefer-offline', '--ignore-scripts', file], application);
      files = checkContent(application);
    },
  ],
  ['publint and arethetypeswrong', () => lintPackage(makeFolder('linters'), file)],
  ['the .proto files', () => loadProtos(application)],
  ['npx kvorum demo, its dashboard, and the application of the README', () => runReadme(application)],
  ['the examples, as their READMEs say', () => runExamples(application)],
  ['a strict TypeScript program', () => compileTyped(application)],
  ['require() instead of import', () => runProgram(application, 'required.cjs', REQUIRED)],
  ['require() beside import, also where it cannot load ES modules', () => loadBothWays(application)],
  ['Jest and Vitest, also with fake timers', () => useTestRunners(commonJs)],
  ['an older Node.js is refused', () => refuseOlderNodes(application)],
  ['Bun and Deno run the client and a test node', () => useBunAndDeno(application)],
  ['types under every moduleResolution', () => resolveTypes(commonJs)],
  ['the command encrypts and decrypts a backup', () => encryptBackup(application)],
  ['a node backs up to a bucket', () => backUpToBucket(application)],
  ['esbuild bundles the client', () => bundleClient(application)],
  [
    'installs from a git URL, with the same files, and runs the application of the README',
    async () => {
      await npm(['install', '--prefer-offline', '--allow-git=root', `git+file://${root}`], fromGit);
      assert.deepEqual(checkContent(fromGit), files);
      await runReadme(fromGit);
    },
  ],
];
const words = process.argv.slice(2);
// The other steps need the first.
const chosen = steps.filter(
  ([name], at) => at === 0 || words.length === 0 || words.some((word) => name.includes(word)),
);
let good = true;
for (const [name, work] of chosen) good = (await step(name, work)) && good;
rmSync(parent, { recursive: true, force: true });
process.exitCode = good ? 0 : 1;
