import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { createNodeMetrics, httpRouteMetrics } from '../env/node-metrics.js';
import { createProcessProbe } from '../env/process-probe.js';
import { FakeNodeInfo } from '../service/testing/fake-node-info.js';
import { gossipRefusals } from '../transport/gossip/refusals.js';
import { metricList } from './metric-list.js';
import { MetricsRegistry, sampleLine } from './metrics.js';

function registry() {
  const counts = createNodeMetrics();
  const info = new FakeNodeInfo();
  const probe = createProcessProbe();
  const placed = () => ({ keyspaces: [], isRebalancePaused: false });
  return {
    counts,
    info,
    probe,
    metrics: new MetricsRegistry({
      counts,
      status: () => info.status(),
      placed,
      problems: () => info.status().problems,
      probe,
    }),
  };
}

test('a scrape shows all counts so far, also the second time', async () => {
  const { counts, metrics, probe } = registry();
  httpRouteMetrics(counts.http, 'put').answers[2] = 5;
  counts.wal.syncMs.observe(0.2);
  counts.wal.syncMs.observe(3);
  counts.wal.syncMs.observe(99_999);
  await metrics.text();
  const text = await metrics.text();
  probe.close();
  assert.match(text, /^kvorum_http_requests_total\{route="put",status="2xx"\} 5$/m);
  assert.match(text, /^kvorum_wal_sync_duration_seconds_bucket\{le="0.00025"\} 1$/m);
  assert.match(text, /^kvorum_wal_sync_duration_seconds_bucket\{le="0.004"\} 2$/m);
  assert.match(text, /^kvorum_wal_sync_duration_seconds_bucket\{le="5"\} 2$/m);
  assert.match(text, /^kvorum_wal_sync_duration_seconds_bucket\{le="\+Inf"\} 3$/m);
  assert.match(text, /^kvorum_wal_sync_duration_seconds_sum 100.00\d+$/m);
  assert.match(text, /^kvorum_wal_sync_duration_seconds_count 3$/m);
  assert.match(text, /^# TYPE kvorum_wal_sync_duration_seconds histogram$/m);
  assert.match(text, /^kvorum_http_request_duration_seconds_bucket\{le="0.001",route="get"\} 0$/m);
});

test('status values are gauges, and disappear with their subject', async () => {
  const { info, metrics, probe } = registry();
  assert.match(await metrics.text(), /^kvorum_shard_is_leader\{shard="1",keyspace="default"\} 1$/m);
  info.isLeader = false;
  info.notReady = new Error('no leader');
  const text = await metrics.text();
  probe.close();
  assert.match(text, /^kvorum_shard_is_leader\{shard="1",keyspace="default"\} 0$/m);
  assert.match(text, /^kvorum_shard_applied_index\{shard="1",keyspace="default"\} 9$/m);
  assert.match(text, /^kvorum_node_ready 0$/m);
  assert.match(text, /^kvorum_process_resident_memory_bytes \d{7,}$/m);
  assert.match(text, /^kvorum_process_event_loop_delay_seconds\{quantile="0.99"\} \d/m);
});

test("etcd's metrics describe the keyspace default, so that one failover is one change of leader", async () => {
  const { counts, info, metrics, probe } = registry();
  counts.shard.leaderChanges.set(0, 4).set(1, 2).set(7, 1);
  counts.shard.leaderChangesOfRemoved = 2;
  counts.shard.failedProposals = 5;
  counts.wal.syncMs.observe(500);
  counts.store.flushMs.observe(250);
  const text = await metrics.text();
  probe.close();
  const { liveBytes, historyBytes } = info.status().shards.at(-1) ?? assert.fail();
  assert.match(text, /^kvorum_shard_leader_changes_total 9$/m);
  assert.deepEqual(text.match(/^etcd_\w+(?<!_count) .*/gm), [
    'etcd_server_has_leader 1',
    'etcd_server_is_leader 1',
    'etcd_server_leader_changes_seen_total 2',
    'etcd_server_proposals_failed_total 5',
    `etcd_mvcc_db_total_size_in_bytes ${liveBytes + historyBytes}`,
    `etcd_mvcc_db_total_size_in_use_in_bytes ${liveBytes + historyBytes}`,
    'etcd_disk_wal_fsync_duration_seconds_sum 0.5',
    'etcd_disk_backend_commit_duration_seconds_sum 0.25',
  ]);
});

test('label values are escaped, and numbers have the spelling of Prometheus', () => {
  assert.equal(sampleLine('m', { a: 'x"\\\n', b: '' }, 1e21), 'm{a="x\\"\\\\\\n",b=""} 1e+21\n');
  const lines = [Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY, Number.NaN, -0].map((n) => sampleLine('m', {}, n));
  assert.deepEqual(lines, ['m +Inf\n', 'm -Inf\n', 'm NaN\n', 'm 0\n']);
});

/** Finds the problems that `promtool check metrics` would report in such a text: one line per problem. */
function problemsOf(text: string): readonly string[] {
  const types = new Map([...text.matchAll(/^# TYPE (\S+) (\S+)$/gm)].map(([, name = '', type = '']) => [name, type]));
  const helps = new Set([...text.matchAll(/^# HELP (\S+) \S.*$/gm)].map(([, name = '']) => name));
  const problems: string[] = [];
  for (const [name, type] of types) {
    if (!helps.has(name)) problems.push(`${name} has no help`);
    if ((type === 'counter') !== name.endsWith('_total')) problems.push(`_total is for counters, ${name} is a ${type}`);
    if (/_(?:sum|count|bucket|info_total|gauge|counter|summary|histogram)$/.test(name))
      problems.push(`suffix of ${name}`);
    if (
      !/^[a-z][a-z0-9_]*$/.test(name) ||
      /_(?:ms|millis|milliseconds|minutes|kb|mb|kilobytes|percent)(?:_|$)/.test(name)
    ) {
      problems.push(`${name} is not in snake case and base units`);
    }
  }
  const seen = new Set<string>();
  for (const line of text.split('\n').filter((each) => each !== '' && !each.startsWith('#'))) {
    const [, name = '', labels = ''] = /^([a-z0-9_]+)(?:\{(.*)\})? \S+$/.exec(line) ?? [];
    const family = types.has(name) ? name : name.replace(/_(?:bucket|sum|count)$/, '');
    const type = types.get(family);
    if (type === undefined) problems.push(`${line} has no type`);
    if (/(?:^|,)quantile="/.test(labels) && type !== 'summary') problems.push(`quantile in a ${type}: ${line}`);
    if (/(?:^|,)le="/.test(labels) && type !== 'histogram') problems.push(`le in a ${type}: ${line}`);
    if (seen.has(`${name}{${labels}}`)) problems.push(`twice: ${line}`);
    seen.add(`${name}{${labels}}`);
  }
  return problems;
}

test('the text is valid for Prometheus, by its own rules and by promtool', async (t) => {
  const { metrics, probe } = registry();
  const text = await metrics.text();
  probe.close();
  assert.match(text, /^# TYPE kvorum_process_event_loop_delay_seconds summary$/m);
  assert.deepEqual(problemsOf(text), []);
  assert.equal(problemsOf(text.replaceAll(' summary\n', ' gauge\n')).length, 3, 'the rules see a quantile in a gauge');
  const { status, stdout, stderr, error } = spawnSync('promtool', ['check', 'metrics'], {
    input: text,
    encoding: 'utf8',
  });
  if (error !== undefined) t.skip('no promtool on this machine');
  else assert.deepEqual([status, `${stdout}${stderr}`], [0, '']);
});

test('every series exists from the start, so that the first error is an increase', async () => {
  const { counts, metrics, probe } = registry();
  const seriesOf = async () => (await metrics.text()).split('\n').map((line) => line.replace(/ \S+$/, ''));
  const before = await seriesOf();
  for (const { answers } of [...counts.http.routes.values(), ...counts.grpc.methods.values()]) answers.fill(1);
  counts.gossip.refused = new Map(gossipRefusals.map((reason) => [reason, 1]));
  counts.gossip.members = new Map([['dead', 1]]);
  assert.deepEqual(await seriesOf(), before);
  probe.close();
  for (const series of [
    'kvorum_grpc_calls_total{method="Set",code="UNAVAILABLE"}',
    'kvorum_http_requests_total{route="put",status="5xx"}',
    'kvorum_gossip_refused_total{reason="undecryptable"}',
    'kvorum_gossip_members{state="dead"}',
  ]) {
    assert.ok(before.includes(series), series);
  }
});

test('two nodes in one process count separately', async () => {
  const first = registry();
  const second = registry();
  first.counts.shard.proposals = 7;
  assert.match(await first.metrics.text(), /^kvorum_shard_proposals_total 7$/m);
  assert.match(await second.metrics.text(), /^kvorum_shard_proposals_total 0$/m);
  first.probe.close();
  second.probe.close();
});

test('docs/metrics.md has one line for each metric, with the text of the code', () => {
  const doc = readFileSync(new URL('../../../../docs/metrics.md', import.meta.url), 'utf8');
  const documented = doc.slice(doc.indexOf('## All metrics')).match(/^- .*/gm);
  const wanted = metricList.map(({ name, type, labels, help }) => {
    const labelText = labels.length === 0 ? '' : `{${labels.join(',')}}`;
    const typeByName = name.endsWith('_total') ? 'counter' : 'gauge';
    return `- \`${name}${labelText}\`${type === typeByName ? '' : ` (${type})`}: ${help}`;
  });
  assert.deepEqual(documented, wanted);
});
