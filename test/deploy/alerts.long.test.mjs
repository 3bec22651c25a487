// Runs the alert rules in promtool, on series as nodes give them.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { warningTable } from '../../packages/server/dist/env/warnings.js';
import { startingMetricsText } from '../../packages/server/dist/ops/metrics.js';
import { temporaryDirectory } from '../../packages/server/dist/testing/temporary-directory.js';
import { root } from '../../scripts/lib/root.mjs';

const rules = join(root, 'deploy/helm/kvorum/files/alerts.yaml');
const skip = spawnSync('promtool', ['--version']).error !== undefined && 'no promtool on this machine';

/** The series of a node, one value a minute, until it ends after `minutes`. */
function node(id, { codes = [], isReady = true, minutes = 3000, job = 'shop' } = {}) {
  const text = startingMetricsText({ status: { isReady }, problems: codes.map((code) => ({ code })) });
  return [...text.matchAll(/^(\w+)(?:\{(.*)\})? (\d)$/gm)]
    .filter(([, , labels, value]) => labels === undefined || value === '1')
    .map(([, name, labels = '', value]) => ({
      series: `${name}{job="${job}",instance="${id}",${labels}}`,
      values: `${value}x${minutes} stale`,
    }));
}

const down = (job) => ({ series: `up{job="${job}",instance="1"}`, values: '0x3000' });
const warned = [1, 2, 3].flatMap((id) => node(id, { codes: ['TOKEN_EXPIRES', 'OF_A_NEWER_NODE', 'SLOW_DISK'] }));
const lonely = node(1, { codes: ['NO_CLUSTER'], isReady: false });
const ended = node(1, { minutes: 10 });
const warning = (code) => `alertname="KvorumHealthWarning",code="${code}"`;

/** @type {[what: string, series: object[], minute: number, firing: string[]][]} */
const cases = [
  ['a healthy cluster beside another job that is down', [...node(1), down('other')], 60, []],
  ['warnings for 14 minutes', warned, 14, []],
  ['warnings for 15 minutes', warned, 15, [warning('TOKEN_EXPIRES'), warning('OF_A_NEWER_NODE')]],
  ['a node without a cluster', lonely, 60, ['alertname="KvorumNoCluster"']],
  ['a node that is not ready', node(1, { isReady: false }), 60, ['alertname="KvorumNodeNotReady"']],
  ['one node that is left', [...ended, ...node(2)], 60, []],
  ['all nodes gone for a minute', ended, 12, []],
  ['all nodes gone', ended, 15, ['alertname="KvorumAllNodesDown"']],
  ['all nodes down, and never seen', [down('kvorum')], 60, ['alertname="KvorumAllNodesDown"']],
  [
    'all nodes down, in both ways',
    [...node(1, { minutes: 10, job: 'kvorum' }), down('kvorum')],
    60,
    ['alertname="KvorumAllNodesDown"'],
  ],
];

for (const [what, series, minute, firing] of cases) {
  test(`alerts for ${what}: ${firing.length}`, { skip }, async () => {
    const check = {
      expr: 'count by (alertname, code) (ALERTS{alertstate="firing",code!="NO_CLUSTER"}) or count by (alertname) (ALERTS{alertstate="firing",code="NO_CLUSTER"})',
      eval_time: `${minute}m`,
      exp_samples: firing.map((labels) => ({ labels: `{${labels}}`, value: 1 })),
    };
    const file = join(await temporaryDirectory(), 'test.json');
    const tests = [{ interval: '1m', input_series: series, promql_expr_test: [check] }];
    writeFileSync(file, JSON.stringify({ rule_files: [rules], tests }));
    const { status, stdout, stderr } = spawnSync('promtool', ['test', 'rules', file], { encoding: 'utf8' });
    assert.equal(status, 0, stdout + stderr);
  });
}

test('the alert that a code names as its own exists', () => {
  const names = parse(readFileSync(rules, 'utf8')).groups.flatMap((group) => group.rules.map(({ alert }) => alert));
  const missing = Object.entries(warningTable).filter(([, [, , own]]) => own !== undefined && !names.includes(own));
  assert.deepEqual(missing, []);
});
