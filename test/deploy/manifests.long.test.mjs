// Checks the files in deploy without other programs; test/oracles/kubernetes.long.test.mjs checks them with the programs
// that read them.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { z } from 'zod';
import { settingRows } from '../../packages/cli/dist/config/setting-rows.js';
import { root } from '../../scripts/lib/root.mjs';
import { problemsOf } from './lib/object-rules.mjs';
import { readObjects, readPod } from './lib/pod.mjs';

const read = (path) => readFileSync(join(root, path), 'utf8');
const chart = 'deploy/helm/kvorum';

test('the plain manifests fit together, and a node accepts their settings', () => {
  const objects = readObjects(read('deploy/kubernetes/kvorum.yaml'));
  assert.deepEqual(problemsOf(objects), []);
  const nodePorts = objects.flatMap(({ spec }) => spec.ports ?? []).flatMap(({ nodePort }) => nodePort ?? []);
  assert.deepEqual(nodePorts, [30080, 30081, 30082]);
});

test('the plain manifests probe the ops port', () => {
  const { env, probes } = readPod(join(root, 'deploy/kubernetes/kvorum.yaml'), { namespace: 'shop', ip: '10.1.2.3' });
  for (const { port } of Object.values(probes)) assert.equal(env.KVORUM_OPS_ADDRESS, `0.0.0.0:${port}`);
});

test('the rules for objects find mistakes', () => {
  const text = read('deploy/kubernetes/kvorum.yaml')
    .replace('KVORUM_DEMO_ROUTES', 'KVORUM_DEMO_ROADS')
    .replace('value: 0.0.0.0:2380', 'value: everywhere')
    .replace('- { name: data, mountPath: /data }', '- { name: date, mountPath: /data }')
    .replace('- { name: gossip, containerPort: 7946 }', '- { name: gossips, containerPort: 7946 }');
  const problems = problemsOf(readObjects(text));
  assert.equal(problems.length, 4, problems.join('\n'));
  for (const part of ['no pod has port gossip', 'mounted date', 'KVORUM_DEMO_ROADS', 'everywhere'])
    assert.ok(
      problems.some((problem) => problem.includes(part)),
      part,
    );
});

test("the values' schema accepts the chart's own and tested values, and refuses wrong ones", () => {
  const schema = z.fromJSONSchema(JSON.parse(read(`${chart}/values.schema.json`)));
  const values = parse(read(`${chart}/values.yaml`));
  assert.deepEqual(schema.safeParse(values).error?.issues ?? [], []);
  // Helm deletes a value that is null before it checks the schema.
  for (const release of JSON.parse(read('test/oracles/kubernetes/releases.json'), (_, value) => value ?? undefined))
    assert.deepEqual(schema.safeParse({ ...values, ...release.values }).error?.issues ?? [], [], release.name);
  for (const wrong of [{ replicas: -1 }, { voters: 4 }, { replica: 3 }, { tls: { client: { secret: 'a' } } }])
    assert.equal(schema.safeParse({ ...values, ...wrong }).success, false, JSON.stringify(wrong));
});

test('a node accepts the highest bootstrapExpect of the schema, which is enough for its most pods', () => {
  const { replicas, bootstrapExpect } = JSON.parse(read(`${chart}/values.schema.json`)).properties;
  assert.ok(2 * bootstrapExpect.maximum > replicas.maximum);
  const manifests = read('deploy/kubernetes/kvorum.yaml');
  const expecting = (count) => readObjects(manifests.replace(/(?<=KVORUM_BOOTSTRAP_EXPECT, value: ")3/, count));
  assert.deepEqual(problemsOf(expecting(bootstrapExpect.maximum)), []);
  assert.equal(problemsOf(expecting(bootstrapExpect.maximum + 1)).length, 1);
});

test('compose.yaml has only settings that a node knows', () => {
  const known = new Set(settingRows.map(({ variable }) => variable));
  const { services } = parse(read('compose.yaml'), { merge: true });
  const nodes = Object.values(services).filter(({ image }) => image.startsWith('kvorum:'));
  assert.equal(nodes.length, 3);
  for (const name of nodes.flatMap(({ environment }) => Object.keys(environment))) assert.ok(known.has(name), name);
});

test('in Compose, every node can get the password, and Prometheus reads the port that needs none', () => {
  const { services } = parse(read('compose.yaml'), { merge: true });
  const closed = parse(read('deploy/docker/rights.yaml'));
  const nodes = Object.keys(services).filter((name) => services[name].image.startsWith('kvorum:'));
  assert.deepEqual(Object.keys(closed.services), nodes);
  for (const { secrets, environment } of Object.values(closed.services))
    assert.equal(environment.KVORUM_ROOT_PASSWORD_FILE, `/run/secrets/${secrets[0]}`);
  const [{ targets }] = parse(read('deploy/docker/prometheus.yaml')).scrape_configs[0].static_configs;
  assert.deepEqual(
    targets,
    nodes.map((name) => services[name].environment.KVORUM_OPS_ADDRESS.replace('0.0.0.0', name)),
  );
});

test('image, manifests and chart have the version of the packages', () => {
  const { version } = JSON.parse(read('packages/cli/package.json'));
  const { appVersion, version: ofChart } = parse(read(`${chart}/Chart.yaml`));
  assert.deepEqual([appVersion, ofChart], [version, version]);
  for (const path of ['deploy/kubernetes/kvorum.yaml', 'compose.yaml'])
    assert.deepEqual(new Set(read(path).match(/kvorum:\d[\w.]*/g)), new Set([`kvorum:${version}`]), path);
});
