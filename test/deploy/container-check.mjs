/**
 * For lib/run-check.mjs, in its own network namespace. Runs the image as Docker, Kubernetes and compose.yaml start it,
 * and prints a line of JSON for each, `{ name }` or `{ name, problem }`. With a manifest as argument, it runs pod 0 of
 * that instead. Each container is alone, so it expects no other nodes; everything else is as in the files.
 */
import assert from 'node:assert/strict';
import { chmodSync, chownSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { root } from '../../scripts/lib/root.mjs';
import { run } from '../../scripts/lib/run.mjs';
import { Container } from './lib/container.mjs';
import { readImage } from './lib/image.mjs';
import { readObjects, readPod } from './lib/pod.mjs';
import { makeSecrets } from './lib/secrets.mjs';

const image = readImage(join(root, 'Dockerfile'));
const [uid, gid] = image.user.split(':').map(Number);
const clientPort = 2379;
const ATTEMPTS = 10;
const PASSWORD = '/auth/password';
const alone = { KVORUM_BOOTSTRAP_EXPECT: '1' };

/** Like a new Docker volume, which has the owner and mode of the image's folder. */
function dockerVolume(path) {
  mkdirSync(path, { mode: 0o700 });
  chownSync(path, uid, gid);
}

/** Like a volume from a kubelet with `fsGroup`: root owns it. */
function kubernetesVolume(path) {
  mkdirSync(path);
  chownSync(path, 0, gid);
  chmodSync(path, 0o2775);
}

const ready = { path: '/readyz', port: clientPort };

/** Pod 0 of the StatefulSet in a manifest. */
function podOfManifest(path) {
  const { env, ...pod } = readPod(path, { namespace: 'default', ip: '127.0.0.1' });
  const names = [env.KVORUM_JOIN.replace('dns://', ''), env.KVORUM_ADVERTISE_PEER_ADDRESS.replace(/:.*/, '')];
  return { ...pod, makeVolume: kubernetesVolume, env: { ...env, ...alone }, names };
}

const cases = {
  'docker without settings': () => ({ ...inDocker({}), isRefused: true }),
  docker: () => inDocker({ KVORUM_ROOT_PASSWORD_FILE: PASSWORD, KVORUM_USER: 'root', KVORUM_PASSWORD_FILE: PASSWORD }),
  'repair without rights': () => inDocker(variablesOfRepair()),
  kubernetes: () => ({ ...podOfManifest(join(root, 'deploy/kubernetes/kvorum.yaml')), isKept: true }),
  compose: () => nodeOfCompose('compose.yaml'),
  'compose with rights': () => nodeOfCompose('compose.yaml', 'deploy/docker/rights.yaml'),
};

function inDocker(env) {
  return { makeVolume: dockerVolume, env, args: image.command, probes: { ready } };
}

function variablesOfRepair() {
  const [{ spec }] = readObjects(readFileSync(join(root, 'deploy/kubernetes/repair.yaml'), 'utf8'));
  const variables = spec.containers[0].env.filter(({ name }) => name !== 'KVORUM_PASSWORD_FILE');
  return Object.fromEntries(variables.map(({ name, value }) => [name, value]));
}

function nodeOfCompose(...paths) {
  const nodes = paths.map((path) => readObjects(readFileSync(join(root, path), 'utf8'))[0].services.node1);
  const env = Object.assign({}, ...nodes.map(({ environment }) => environment), alone);
  return { ...inDocker(env), names: ['nodes', 'node1'] };
}

function mountPassword(path) {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, 'secret\n');
}

/** Puts secrets where the chart mounts them; does nothing for pods without secrets. */
async function mountSecrets(folder, files, { env, mounts, names }) {
  if (mounts?.['client-tls'] === undefined) return;
  mkdirSync(folder);
  const volumes = await makeSecrets(folder, { clusterName: env.KVORUM_CLUSTER_NAME, hosts: names, gid });
  for (const [name, made] of Object.entries(volumes)) {
    const mounted = join(files, mounts[name]);
    mkdirSync(dirname(mounted), { recursive: true });
    renameSync(made, mounted);
  }
}

/** `isKept`: the container is replaced, and must find its data. `isRefused`: the node must not start. */
async function check(folder, pod) {
  const { makeVolume, env, args, probes, names, isKept, isRefused } = pod;
  const [volume, files] = [join(folder, 'volume'), join(folder, 'files')];
  await mountSecrets(join(folder, 'secrets'), files, pod);
  const isClosed = env.KVORUM_ROOT_PASSWORD_FILE !== undefined;
  if (isClosed) mountPassword(join(files, env.KVORUM_ROOT_PASSWORD_FILE));
  makeVolume(volume);
  const { user, entrypoint, healthcheck } = image;
  const spec = { user, env: { ...image.env, ...env }, command: [...entrypoint, ...args], volume, files, names };
  if (isRefused) {
    const container = new Container(folder, spec);
    await assert.rejects(container.probed(ready), /the container ended with 2:/).finally(() => container.stop());
    return;
  }
  await within(new Container(folder, spec), async (container) => {
    for (const probe of Object.values(probes)) await container.probed(probe);
    const status = readFileSync(`/proc/${container.pid}/status`, 'utf8');
    for (const line of [`Uid:\t${uid}\t${uid}`, 'NoNewPrivs:\t1', 'CapBnd:\t0000000000000000', 'NSpid:\t.*\t1\n'])
      assert.match(status, new RegExp(line));
    assert.match((await container.exec(['touch', '/tmp/file'])).output, /Read-only file system/);
    assert.equal(await ask(container, healthcheck), '');
    assert.match(await ask(container, ['kvorum', 'put', 'hello', 'world']), /^ok, revision/);
    if (isClosed) assert.equal(await ask(container, ['kvorum', 'auth', 'status']), 'rights are on');
  });
  if (!isKept) return;
  await within(new Container(folder, spec), async (container) => {
    await container.probed(ready);
    assert.equal(await ask(container, ['kvorum', 'get', 'hello']), 'world');
  });
}

/** Always stops the container; it must end normally. */
async function within(container, use) {
  try {
    await use(container);
  } catch (error) {
    await container.stop();
    throw error;
  }
  assert.equal(await container.stop(), 0, container.output);
}

/**
 * The output of a command in the container. The command asks the node, so it is repeated if a busy machine is too slow.
 */
async function ask(container, command) {
  for (let attempt = 1; ; attempt += 1) {
    const { code, output } = await container.exec(command);
    if (code === 0) return output.trim();
    assert.ok(attempt < ATTEMPTS, `${command.join(' ')}: exit code ${code}: ${output}`);
  }
}

await run('ip', ['link', 'set', 'lo', 'up']);
const [manifest] = process.argv.slice(2);
const chosen = manifest === undefined ? cases : { manifest: () => podOfManifest(manifest) };
for (const [name, make] of Object.entries(chosen)) {
  const folder = mkdtempSync(join(tmpdir(), 'kvorum-container-'));
  chmodSync(folder, 0o755);
  try {
    await check(folder, make());
    console.log(JSON.stringify({ name }));
  } catch (error) {
    console.log(JSON.stringify({ name, problem: error.stack }));
  } finally {
    rmSync(folder, { recursive: true });
  }
}
