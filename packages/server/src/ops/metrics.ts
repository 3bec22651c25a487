/**
 * A node's metrics in Prometheus's text format 0.0.4. Hot paths count into plain numbers, which are read only during a
 * scrape.
 */
import { type HealthSource, healthMetricRows } from './health-metric-rows.js';
import type { NodeMetrics } from '../env/node-metrics.js';
import type { ProcessProbe } from '../env/process-probe.js';
import type { NodeStatus } from '../service/kv-service.js';
import {
  type HistogramMetric,
  type Labels,
  type MetricRow,
  type MetricSource,
  metricList,
  type NumberMetric,
} from './metric-list.js';

export interface MetricsDeps {
  readonly counts: NodeMetrics;
  readonly status: () => NodeStatus;
  readonly placed: () => MetricSource['placed'];
  readonly problems: () => MetricSource['problems'];
  readonly probe: ProcessProbe;
}

export class MetricsRegistry {
  readonly #deps: MetricsDeps;

  constructor(deps: MetricsDeps) {
    this.#deps = deps;
  }

  /** The present values as Prometheus text. */
  async text(): Promise<string> {
    const { counts, status, placed, problems, probe } = this.#deps;
    const source = { counts, status: status(), placed: placed(), problems: problems(), process: probe.read() };
    const linesOf = (row: MetricRow) =>
      row.type === 'histogram' ? histogramLines(row, source) : numberLines(row, source);
    return metricList.map((row) => family(row, linesOf(row))).join('\n');
  }
}

/** For a node that has no shards yet. */
export function startingMetricsText(source: HealthSource): string {
  return healthMetricRows.map((row) => family(row, numberLines(row, source))).join('\n');
}

function family({ name, help, type }: MetricRow, lines: readonly string[]): string {
  return `# HELP ${name} ${escaped(help)}\n# TYPE ${name} ${type}\n${lines.join('')}`;
}

function numberLines<Source>({ name, read }: NumberMetric<Source>, source: Source): string[] {
  return read(source).map(([labels, value]) => sampleLine(name, labels, value));
}

function histogramLines({ name, scale, read }: HistogramMetric, source: MetricSource): string[] {
  const lines: string[] = [];
  for (const [labels, { counts, bounds, sum }] of read(source)) {
    let total = 0;
    for (const [bucket, count] of counts.entries()) {
      total += count;
      const le = numberText(Number(((bounds[bucket] ?? Number.POSITIVE_INFINITY) * scale).toPrecision(6)));
      lines.push(sampleLine(`${name}_bucket`, { le, ...labels }, total));
    }
    lines.push(sampleLine(`${name}_sum`, labels, sum * scale), sampleLine(`${name}_count`, labels, total));
  }
  return lines;
}

export function sampleLine(name: string, labels: Labels, value: number): string {
  const pairs = Object.entries(labels).map(([label, text]) => `${label}="${escaped(text).replaceAll('"', '\\"')}"`);
  return `${name}${pairs.length === 0 ? '' : `{${pairs.join(',')}}`} ${numberText(value)}\n`;
}

function escaped(text: string): string {
  return text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n');
}

function numberText(value: number): string {
  if (value === Number.POSITIVE_INFINITY) return '+Inf';
  return value === Number.NEGATIVE_INFINITY ? '-Inf' : String(value);
}
