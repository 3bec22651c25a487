/** The metrics of queues. Only the node that reports them has their figures: see `queue-reporter.ts`. */
import type { QueueFigures } from '../env/node-metrics.js';
import type { NumberMetric, Sample } from './metric-list.js';

export const queueMetricRows: readonly NumberMetric[] = [
  queueGauge('jobs', 'Jobs that are waiting, delayed, active or dead.', ['state'], ({ jobs }) =>
    Object.entries(jobs).map(([state, count]) => [{ state }, count]),
  ),
  queueGauge('oldest_waiting_seconds', 'Age of the oldest waiting job, or 0.', [], ({ oldestWaitingMs }) =>
    oldestWaitingMs === undefined ? [] : [[{}, Math.round(oldestWaitingMs) / 1000]],
  ),
  queueGauge('paused', '1 if the queue is paused, otherwise 0.', [], ({ isPaused }) => [[{}, Number(isPaused)]]),
  {
    type: 'gauge',
    name: 'kvorum_queue_left_out',
    help: 'Queues above the limit, or unreadable; a keyspace or shard that cannot be searched counts as one.',
    labels: ['keyspace', 'prefix', 'reason'],
    read: ({ counts }) =>
      counts.queues.flatMap(({ keyspace, prefix, overLimit, unreadable }): Sample[] => [
        [{ keyspace, prefix, reason: 'limit' }, overLimit],
        [{ keyspace, prefix, reason: 'unreadable' }, unreadable],
      ]),
  },
  {
    type: 'gauge',
    name: 'kvorum_queue_sources',
    help: 'Items of queueMetrics, on every node that has any.',
    labels: [],
    read: ({ counts }) => (counts.queueSources === 0 ? [] : [[{}, counts.queueSources]]),
  },
];

function queueGauge(
  name: string,
  help: string,
  labels: readonly string[],
  read: (queue: QueueFigures) => readonly Sample[],
): NumberMetric {
  return {
    type: 'gauge',
    name: `kvorum_queue_${name}`,
    help,
    labels: ['keyspace', 'prefix', 'queue', ...labels],
    read: ({ counts }) =>
      counts.queues.flatMap(({ keyspace, prefix, queues }) =>
        queues.flatMap((queue) =>
          read(queue).map(([own, value]): Sample => [{ keyspace, prefix, queue: queue.name, ...own }, value]),
        ),
      ),
  };
}
