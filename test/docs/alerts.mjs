/** Asks promtool which of the shipped alerts fire if real nodes go on as they do between two scrapes. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../scripts/lib/root.mjs';
import { runStep } from './steps.mjs';

const RULES = join(root, 'deploy/helm/kvorum/files/alerts.yaml');
/** Longer than any rule waits. */
const MINUTES = 35;

export function promtoolProblem() {
  return spawnSync('promtool', ['--version']).error !== undefined && 'no promtool on this machine';
}

/** Scrapes `hosts` from `machine` until exactly the alerts with these names fire. */
export function untilAlerts(machine, hosts, names) {
  return runStep(`the wait for exactly the alerts [${names.join(', ')}]`, async () => {
    const check = {
      expr: 'group by (alertname) (ALERTS{alertstate="firing"})',
      eval_time: `${MINUTES}m`,
      exp_samples: names.map((name) => ({ labels: `{alertname="${name}"}`, value: 1 })),
    };
    for (;;) {
      const [before, after] = [await scrape(machine, hosts), await scrape(machine, hosts)];
      const input = [...after].map(([series, value]) => ({
        series,
        values: valuesOf(series, value, before.get(series)),
      }));
      const tests = [{ interval: '1m', input_series: input, promql_expr_test: [check] }];
      machine.write('alerts.json', JSON.stringify({ rule_files: [RULES], tests }));
      const { status } = spawnSync('promtool', ['test', 'rules', join(machine.data, 'alerts.json')], {
        stdio: [0, 2, 2],
      });
      if (status === 0) return;
    }
  });
}

/** The values of the series that the rules name. */
async function scrape(machine, hosts) {
  const rules = readFileSync(RULES, 'utf8');
  const values = new Map();
  for (const host of hosts) {
    await machine.run(`curl -fsS -o metrics ${host}:2381/metrics`);
    const text = readFileSync(join(machine.data, 'metrics'), 'utf8');
    for (const [, name, labels = '', value] of text.matchAll(/^(\w+)(?:\{(.*)\})? (\S+)$/gm))
      if (rules.includes(name)) values.set(`${name}{job="kvorum",instance="${host}",${labels}}`, Number(value));
  }
  return values;
}

/** Counters go on rising, and gauges stay. The clock of promtool begins at 0. */
function valuesOf(series, value, before = 0) {
  if (/_(total|bucket)\{/.test(series)) return `${value}+${value - before}x${MINUTES}`;
  return `${series.includes('_timestamp_seconds') ? value - Date.now() / 1000 : value}x${MINUTES}`;
}
