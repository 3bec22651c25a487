/** The metrics of gossip, for `metric-list.ts`. */
import type { MemberState } from '@kvorum/core/swim/message.js';
import type { GossipMetrics } from '../env/node-metrics.js';
import { gossipRefusals } from '../transport/gossip/refusals.js';
import type { NumberMetric } from './metric-list.js';

const memberStates: readonly MemberState[] = ['alive', 'suspect', 'dead', 'left'];

export const gossipMetricRows: readonly NumberMetric[] = [
  row('gauge', 'members', 'Nodes that gossip knows, including this node, by state.', 'state', ({ members }) =>
    withZeros(memberStates, members),
  ),
  row(
    'gauge',
    'health_score',
    'Health score of this node in gossip: 0 is best, 7 is worst.',
    undefined,
    ({ healthScore }) => healthScore,
  ),
  row(
    'counter',
    'sent_bytes_total',
    'Bytes of gossip sent, in packets (UDP) and on streams (TCP).',
    'by',
    ({ sentPacketBytes, sentStreamBytes }) => bothWays(sentPacketBytes, sentStreamBytes),
  ),
  row(
    'counter',
    'received_bytes_total',
    'Bytes of gossip received, including rejected messages.',
    'by',
    ({ receivedPacketBytes, receivedStreamBytes }) => bothWays(receivedPacketBytes, receivedStreamBytes),
  ),
  row('counter', 'sent_packets_total', 'Packets of gossip sent.', undefined, ({ sentPackets }) => sentPackets),
  row(
    'counter',
    'unsent_packets_total',
    'Packets of gossip that the operating system did not send: no route, or full buffers.',
    undefined,
    ({ unsentPackets }) => unsentPackets,
  ),
  row(
    'counter',
    'received_packets_total',
    'Packets of gossip received, including rejected packets.',
    undefined,
    ({ receivedPackets }) => receivedPackets,
  ),
  row(
    'counter',
    'refused_total',
    'Gossip messages that this node rejected, by reason, such as a wrong key or label.',
    'reason',
    ({ refused }) => withZeros(gossipRefusals, refused),
  ),
];

/** All series exist from the start, because `rate()` misses the first event of a new one. */
function withZeros(names: readonly string[], found: ReadonlyMap<string, number>): ReadonlyMap<string, number> {
  return new Map([...names.map((name) => [name, 0] as const), ...found]);
}

function bothWays(packets: number, streams: number): ReadonlyMap<string, number> {
  return new Map([
    ['packet', packets],
    ['stream', streams],
  ]);
}

/** A number, or one for each value of the label. */
function row(
  type: NumberMetric['type'],
  name: string,
  help: string,
  label: string | undefined,
  read: (gossip: GossipMetrics) => number | ReadonlyMap<string, number>,
): NumberMetric {
  return {
    type,
    name: `kvorum_gossip_${name}`,
    help,
    labels: label === undefined ? [] : [label],
    read: ({ counts }) => {
      const found = read(counts.gossip);
      if (typeof found === 'number') return [[{}, found]];
      return [...found].map(([value, count]) => [label === undefined ? {} : { [label]: value }, count]);
    },
  };
}
