// Releases of one name in two namespaces have the same label `job`. Without Kubernetes, there is no label `namespace`.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { temporaryDirectory } from '../../packages/server/dist/testing/temporary-directory.js';
import { root } from '../../scripts/lib/root.mjs';

const skip = spawnSync('promtool', ['--version']).error !== undefined && 'no promtool on this machine';
const read = (name) => readFileSync(join(root, 'deploy/helm/kvorum/files', name), 'utf8');
const { panels, templating } = JSON.parse(read('dashboard.json'));
const targets = panels.flatMap((panel) => panel.targets ?? []);
const alerts = parse(read('alerts.yaml')).groups.flatMap(({ rules }) => rules);

test('no query of the dashboard or the alerts combines namespaces', () => {
  for (const { expr } of [...targets, ...alerts])
    assert.doesNotMatch(expr, /\b(sum|min|max|avg|count|topk) ?\(|\b(by|on) \((?!namespace\b)/);
  for (const { expr, legendFormat } of targets) {
    assert.doesNotMatch(expr, /\bkvorum_\w+\b(?!\{namespace=~"\$namespace")/);
    assert.match(legendFormat, /^\{\{namespace\}\} /);
  }
});

test('the dashboard shows each namespace apart, and nodes without one', { skip }, async () => {
  const all = templating.list.find(({ name }) => name === 'namespace').allValue;
  const filled = (expr, namespace) =>
    expr.replaceAll('$namespace', namespace).replaceAll('$job', 'kvorum').replaceAll('$__rate_interval', '1m');
  const [ready, ...others] = targets;
  const series = ['staging', 'production', 'production', undefined, undefined, undefined].map((name, at) => ({
    series: `kvorum_node_ready{job="kvorum",instance="${at}"${name ? `,namespace="${name}"` : ''}}`,
    values: '1',
  }));
  const staging = { labels: '{namespace="staging"}', value: 1 };
  const rest = [
    { labels: '{namespace="production"}', value: 2 },
    { labels: '{}', value: 3 },
  ];
  const checks = [
    { expr: filled(ready.expr, all), exp_samples: [staging, ...rest] },
    { expr: filled(ready.expr, 'staging'), exp_samples: [staging] },
    // The others have no series here, but must be valid.
    ...others.map(({ expr }) => ({ expr: filled(expr, all), exp_samples: [] })),
  ];
  const file = join(await temporaryDirectory(), 'test.json');
  writeFileSync(file, JSON.stringify({ tests: [{ interval: '1m', input_series: series, promql_expr_test: checks }] }));
  const { status, stdout, stderr } = spawnSync('promtool', ['test', 'rules', file], { encoding: 'utf8' });
  assert.equal(status, 0, stdout + stderr);
});
