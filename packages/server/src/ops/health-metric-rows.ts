/** The metrics that a node has even before it has found its cluster. */
import { type Warning, warningTable } from '../env/warnings.js';
import type { NodeStatus } from '../service/kv-service.js';
import type { NumberMetric } from './metric-list.js';

export interface HealthSource {
  readonly status: Pick<NodeStatus, 'isReady'>;
  /** This node's own at present, and those of the whole cluster a moment ago. */
  readonly problems: readonly Warning[];
}

const ownAlerts = new Map(Object.entries(warningTable).map(([code, [, , ownAlert = '']]) => [code, ownAlert]));

export const healthMetricRows: readonly NumberMetric<HealthSource>[] = [
  {
    type: 'gauge',
    name: 'kvorum_node_ready',
    help: '1 if this node is ready, as /readyz says, otherwise 0.',
    labels: [],
    read: ({ status }) => [[{}, Number(status.isReady)]],
  },
  {
    type: 'gauge',
    name: 'kvorum_health_warning',
    help: '1 if health reports a warning with this code, otherwise 0; own_alert names the rule that covers the code, if any.',
    labels: ['code', 'own_alert'],
    read: ({ problems }) => {
      const reported = new Set(problems.map(({ code }) => code));
      // Nodes of a newer version may report further codes.
      const codes = [...new Set([...ownAlerts.keys(), ...reported])];
      return codes.map((code) => [{ code, own_alert: ownAlerts.get(code) ?? '' }, Number(reported.has(code))]);
    },
  },
];
