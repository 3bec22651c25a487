/** The metrics of the node's budget of memory. */
import type { MetricRow } from './metric-list.js';

export const memoryMetricRows: readonly MetricRow[] = [
  {
    type: 'gauge',
    name: 'kvorum_memory_used_bytes',
    help: 'What the node counts in each part of memoryBytes: data, uploads, answers, cache.',
    labels: ['part'],
    read: ({ counts }) => counts.memory.map(({ part, usedBytes }) => [{ part }, usedBytes]),
  },
  {
    type: 'gauge',
    name: 'kvorum_memory_limit_bytes',
    help: 'The size of those parts. When data reaches it, writes are refused.',
    labels: ['part'],
    read: ({ counts }) => counts.memory.map(({ part, limitBytes }) => [{ part }, limitBytes]),
  },
];
