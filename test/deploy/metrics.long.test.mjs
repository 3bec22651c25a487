// Compares alerts and dashboard with a real node: it must have every metric and label that they use.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { startServer } from '../../packages/server/dist/index.js';
import { queueMetricRows } from '../../packages/server/dist/ops/queue-metric-rows.js';
import { root } from '../../scripts/lib/root.mjs';

const files = join(root, 'deploy/helm/kvorum/files');
/** Labels that Prometheus adds, and those of histograms. */
const ADDED = ['job', 'instance', 'namespace', 'le'];

/** The metrics of a node in a cluster, with their label names. */
async function scrape(t) {
  const anyPort = '127.0.0.1:0';
  const node = await startServer({
    storage: 'memory',
    bootstrap: true,
    clientAddress: anyPort,
    peerAddress: anyPort,
    gossipAddress: anyPort,
  });
  t.after(() => node.close());
  const url = `http://${node.status().clientAddress}`;
  // So that counters by route and method have a value.
  await (await fetch(`${url}/version`)).text();
  const text = await (await fetch(`${url}/metrics`)).text();
  // This node has no queues.
  const found = new Map(queueMetricRows.map(({ name, labels }) => [name, new Set(labels)]));
  for (const [, name, labels = ''] of text.matchAll(/^(kvorum_\w+)(?:\{(.*)\})? /gm)) {
    const names = found.get(name) ?? new Set();
    for (const [, label] of labels.matchAll(/(\w+)="/g)) names.add(label);
    found.set(name, names);
  }
  for (const [, name] of text.matchAll(/^# TYPE (kvorum_\w+) (?:counter|gauge)$/gm)) {
    if (!found.has(name)) found.set(name, undefined);
  }
  for (const [, name] of text.matchAll(/^# TYPE (kvorum_\w+) histogram$/gm)) {
    if (!found.has(`${name}_bucket`)) found.set(`${name}_bucket`, undefined);
  }
  return found;
}

/**
 * Metrics of a query that no node has, and labels that they lack. A metric without values so far can have any label.
 */
function strangers(query, found) {
  const problems = [];
  const named = [...query.matchAll(/\b(kvorum_\w+)(?:\{([^}]*)\})?/g)];
  assert.notEqual(named.length, 0, query);
  for (const [, name, matchers = ''] of named) {
    if (!found.has(name)) problems.push(`${query}: no metric ${name}`);
    const labels = [...matchers.matchAll(/(\w+) *(?:=|!)/g)].map(([, label]) => label);
    const known = found.get(name);
    for (const label of labels)
      if (known !== undefined && !known.has(label) && !ADDED.includes(label))
        problems.push(`${query}: ${name} has no label ${label}`);
  }
  const grouped = [...query.matchAll(/\bby \(([^)]*)\)/g)].flatMap(([, list]) => list.split(/, */));
  const all = new Set([...found.values()].flatMap((labels) => [...(labels ?? ['method', 'code'])]));
  for (const label of grouped)
    if (!all.has(label) && !ADDED.includes(label)) problems.push(`${query}: no label ${label}`);
  return problems;
}

test('a node has all metrics and labels of alerts and dashboard', async (t) => {
  const alerts = parse(readFileSync(join(files, 'alerts.yaml'), 'utf8')).groups.flatMap(({ rules }) => rules);
  const { panels } = JSON.parse(readFileSync(join(files, 'dashboard.json'), 'utf8'));
  const queries = [
    ...alerts.map(({ expr }) => expr),
    ...panels.flatMap(({ targets = [] }) => targets.map(({ expr }) => expr)),
  ];
  const found = await scrape(t);
  assert.deepEqual(
    queries.flatMap((query) => strangers(query, found)),
    [],
  );
  assert.deepEqual(strangers('sum by (colour) (kvorum_node_gone{shade="1"})', found), [
    'sum by (colour) (kvorum_node_gone{shade="1"}): no metric kvorum_node_gone',
    'sum by (colour) (kvorum_node_gone{shade="1"}): no label colour',
  ]);
});

test('the runbook of each alert is a section of the documentation', () => {
  const alerts = parse(readFileSync(join(files, 'alerts.yaml'), 'utf8')).groups.flatMap(({ rules }) => rules);
  for (const { alert, annotations } of alerts) {
    const [path, anchor] = annotations.runbook.split('#');
    const page = readFileSync(join(root, path), 'utf8');
    const titles = [...page.matchAll(/^#+ (.*)$/gm)].map(([, title]) =>
      title
        .toLowerCase()
        .replaceAll(/[^\w\- ]/g, '')
        .replaceAll(' ', '-'),
    );
    assert.ok(titles.includes(anchor), `${alert}: ${annotations.runbook}; there are ${titles.join(', ')}`);
  }
});
