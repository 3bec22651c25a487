/**
 * Goodput against load: three nodes of kvorum beside three of etcd, if Go can build that. Each node has a fifth of a
 * core, so this needs the right to create cgroups. Both get the same calls through etcd's API, from clients that do not
 * wait for answers. kvorum also gets an application's mix, through its client. Each load is a multiple of what waiting callers get from that cluster.
 * `npm run bench -- overload [--seconds N] [--against FOLDER] [--chart FILE]`
 */
import { writeFileSync } from 'node:fs';
import { withCpuLimit, cpuLimitProblem } from '../test/cluster/dull/cpu-limit.mjs';
import { Burst, lateRate } from '../test/cluster/lib/burst.mjs';
import { prepareEtcd } from '../test/oracles/etcd/server.mjs';
import { AGAINST, readCounts, table } from './lib/comparison.mjs';
import { lineChart } from './lib/line-chart.mjs';
import { checkouts, etcd, Nodes } from './lib/nodes.mjs';
import { figure } from './lib/report.mjs';
import { inScratch } from './lib/scratch.mjs';

const CORES = 0.2;
const LOADS = [0.5, 1, 1.5, 2, 3, 5];
/** V8 needs them to compile. */
const WARM_UP_SECONDS = 15;
const CALM = { load: 0.3, seconds: 4 };
const options = readCounts(
  { seconds: { usual: 20, least: 2, most: 600 } },
  { against: AGAINST, chart: { usage: 'FILE: writes the chart there, as SVG', read: (file) => file } },
);

const { program, problem = cpuLimitProblem() } = await prepareEtcd();
if (problem === undefined) {
  const [own, ...others] = checkouts(options.against);
  const withMix = ({ name, ...kind }) => ({ ...kind, name: `${name}, an application's mix`, isApplication: true });
  await compare([own, withMix(own), ...others, etcd(program)]);
} else console.log(`       skipped: ${problem}`);

async function compare(kinds) {
  const results = [];
  for (const kind of kinds) results.push(await inScratch((folder) => measure(kind, folder)));
  const lines = results.map(({ name, capacity, points }) => ({
    name: `${name}: 100 % = ${capacity.toLocaleString('en-US')} calls a second`,
    points,
  }));
  const cell = ([load, goodput]) => `${Math.round(goodput)} % at ${load.toFixed(1)}`;
  const rows = lines.map(({ name, points }) => [name, ...points.map(cell)]);
  console.log(`\n${table(['goodput', ...LOADS.map((load) => `${load} times`)], rows)}\n`);
  figure('goodput at three times the capacity', results[0].points[LOADS.indexOf(3)][1], '%', { least: 30 });
  if (options.chart === undefined) return;
  const x = { title: 'load, as a multiple of the capacity', max: LOADS.at(-1), step: 1 };
  const highest = Math.max(...lines.flatMap(({ points }) => points.map(([, goodput]) => goodput)));
  const y = { title: 'goodput, % of the capacity', max: 20 * Math.ceil(highest / 20), step: 20 };
  writeFileSync(options.chart, lineChart({ x, y, lines }));
}

/** Each point has the load that was really sent, because a busy machine may not keep up. */
async function measure(kind, folder) {
  const cluster = await Nodes.create(kind, folder);
  const result = { name: kind.name, points: [] };
  let burst;
  try {
    await cluster.start(kind.put, { key: Buffer.from('first') });
    burst = new Burst({ addresses: cluster.addresses, client: kind.isApplication ? kind.client : undefined });
    await burst.waiting(512, WARM_UP_SECONDS);
    await withCpuLimit(cluster.pids, CORES, async () => {
      result.capacity = await burst.capacity();
      for (const load of LOADS) {
        await burst.send(CALM.load * result.capacity, CALM.seconds);
        const rows = await burst.send(load * result.capacity, options.seconds);
        const share = (name) => lateRate(rows, name) / result.capacity;
        result.points.push([share('sent'), 100 * share('answered')]);
      }
    });
    return result;
  } finally {
    burst?.close();
    await cluster.kill();
  }
}
