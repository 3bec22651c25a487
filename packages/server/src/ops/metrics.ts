/**
 * A node's metrics as Prometheus text. Each node has its own registry instead of the library's global one. Values are
 * read only during a scrape, so this code is not on a hot path.
 */
import { Counter, Gauge, Histogram, Registry } from 'prom-client';
import type { HistogramCounts, NodeMetrics } from '../env/node-metrics.js';
import type { ProcessProbe } from '../env/process-probe.js';
import type { NodeStatus } from '../service/kv-service.js';
import { type HistogramMetric, type Labels, type MetricSource, metricList, type NumberMetric } from './metric-list.js';

export interface MetricsDeps {
  readonly counts: NodeMetrics;
  readonly status: () => NodeStatus;
  readonly placed: () => MetricSource['placed'];
  readonly probe: ProcessProbe;
}

export class MetricsRegistry {
  readonly #deps: MetricsDeps;
  readonly #registry = new Registry();
  /** The values of the present scrape, read once for all rows. */
  #source: MetricSource | undefined;

  constructor(deps: MetricsDeps) {
    this.#deps = deps;
    for (const row of metricList) {
      if (row.type === 'histogram') this.#addHistogram(row);
      else this.#addNumber(row);
    }
  }

  /** The present values as Prometheus text. */
  async text(): Promise<string> {
    this.#source = undefined;
    return await this.#registry.metrics();
  }

  #take(): MetricSource {
    const { counts, status, placed, probe } = this.#deps;
    this.#source ??= { counts, status: status(), placed: placed(), process: probe.read() };
    return this.#source;
  }

  #addNumber(row: NumberMetric): void {
    const { name, help } = row;
    const options = { name, help, labelNames: [...row.labels], registers: [this.#registry] };
    const samples = () => row.read(this.#take());
    if (row.type !== 'counter') {
      const gauge = new Gauge({
        ...options,
        collect() {
          gauge.reset();
          for (const [labels, value] of samples()) gauge.set({ ...labels }, value);
        },
      });
      if (row.type === 'gauge') return;
      // The library's summaries observe single values; these are measured elsewhere.
      const get = gauge.get.bind(gauge);
      Object.assign(gauge, { get: async () => ({ ...(await get()), type: row.type }) });
      return;
    }
    const counter = new Counter({
      ...options,
      collect() {
        counter.reset();
        for (const [labels, value] of samples()) counter.inc({ ...labels }, value);
      },
    });
  }

  /** The library can only observe single values, but these are counted already, so its method is replaced. */
  #addHistogram(row: HistogramMetric): void {
    const { name, help } = row;
    const histogram = new Histogram({ name, help, labelNames: [...row.labels], registers: [this.#registry] });
    const get = () => {
      const values = row.read(this.#take()).flatMap(([labels, counts]) => histogramValues(row, labels, counts));
      return Promise.resolve({ name, help, type: 'histogram', values, aggregator: 'sum' });
    };
    Object.assign(histogram, { get, getForPromString: get });
  }
}

interface HistogramValue {
  readonly metricName: string;
  readonly labels: Readonly<Record<string, string | number>>;
  readonly value: number;
}

function histogramValues(row: HistogramMetric, labels: Labels, counts: HistogramCounts): HistogramValue[] {
  let total = 0;
  const values: HistogramValue[] = counts.counts.map((count, bucket) => {
    total += count;
    const bound = counts.bounds[bucket];
    const le = bound === undefined ? '+Inf' : Number((bound * row.scale).toPrecision(6));
    return { metricName: `${row.name}_bucket`, labels: { le, ...labels }, value: total };
  });
  values.push({ metricName: `${row.name}_sum`, labels, value: counts.sum * row.scale });
  values.push({ metricName: `${row.name}_count`, labels, value: total });
  return values;
}
