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

/** A series of a queue. Its node reports from the minute `from` on, and then stops. */
function ofQueue(name, labels, values, { id = 1, from = 0 } = {}) {
  const series = `kvorum_queue_${name}{job="shop",instance="${id}",keyspace="shop",${labels}}`;
  return { series, values: `${'_ '.repeat(from)}${values} stale` };
}

const age = (...rest) => ofQueue('oldest_waiting_seconds', 'queue="a"', ...rest);
const paused = (...rest) => ofQueue('paused', 'queue="a"', ...rest);
const dead = (...rest) => ofQueue('jobs', 'queue="a",state="dead"', ...rest);
const leftOut = (...rest) => ofQueue('left_out', 'reason="limit"', ...rest);
const sources = { series: 'kvorum_queue_sources{job="shop",instance="3"}', values: '1x60' };
/** One minute after the end of a series with `x60`. */
const successor = { id: 2, from: 62 };
const [backlog, letters, incomplete] = ['QueueBacklog', 'QueueDeadLetters', 'QueuesLeftOut'].map((name) => [
  `alertname="Kvorum${name}"`,
]);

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
  ['a job that has waited for 10 minutes', [age('0+60x60'), paused('0x60')], 10, []],
  ['a job that has waited for 11 minutes', [age('0+60x60'), paused('0x60')], 11, backlog],
  ['a backlog in a paused queue', [age('0+60x60'), paused('1x60')], 30, []],
  ['an old job that returns from its backoff', [age('0 900 0 900 900 0 900 0'), paused('0x60')], 6, []],
  ['a backlog after a takeover', [age('900x60'), age('900x60', successor)], 63, backlog],
  ['a backlog that has ended', [age('900x30 0x30')], 31, []],
  ['old dead letters', [dead('5x60')], 60, []],
  ['a further dead letter', [dead('5x30 6x30')], 31, letters],
  ['a further dead letter 16 minutes ago', [dead('5x30 6x30')], 47, []],
  ['the first dead letter', [dead('0x30 1x30')], 31, letters],
  ['a new queue that has a dead letter', [dead('1x30', { from: 30 })], 30, letters],
  ['an emptied queue that returns with a dead letter', [dead('5x20 0x4 stale _x30 1x30')], 60, letters],
  ['a dead letter after others were deleted', [dead('100x30 0 1x30')], 33, letters],
  ['some dead letters that were deleted', [dead('100x30 50x30')], 33, []],
  ['new dead letters that were all retried', [dead('0x30 3 3 0x30')], 33, []],
  ['old dead letters after a takeover', [dead('5x60'), dead('5x60', successor)], 63, []],
  ['old dead letters after an outage', [dead('5x60'), dead('5x60', { id: 2, from: 180 })], 181, []],
  ['a dead letter during a takeover', [dead('5x60'), dead('6x60', successor)], 63, letters],
  ['a dead letter just before a takeover', [dead('5x58 6 6'), dead('6x60', successor)], 61, letters],
  ['queues left out for 9 minutes', [leftOut('1x60')], 9, []],
  ['queues left out for 10 minutes', [leftOut('1x60')], 10, incomplete],
  ['no queues left out', [sources, leftOut('0x60')], 30, []],
  ['a reporter without the option', [sources, leftOut('0x10')], 30, incomplete],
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
