/**
 * Faults between clients and nodes: connections that break before or after a call is executed, lost answers, clients
 * without any connection, and paused clients. Each affects one client.
 */
import type { FaultKind } from '../knobs.js';
import { chance, pick } from '../world/chance.js';
import type { FaultyCluster } from './cluster-faults.js';
import { bothWays, cutForAWhile } from './network-faults.js';

type ClientFault = 'clientReset' | 'clientAnswersLost' | 'clientCutOff' | 'clientPause';

/** Each function returns whether it injected a fault. */
export const clientFaults: Record<ClientFault & FaultKind, (cluster: FaultyCluster) => boolean> = {
  clientReset(cluster) {
    const client = pickClient(cluster);
    return client !== undefined && resetLinks(cluster, client, somewhere(cluster)) > 0;
  },
  /** Answers no longer reach the client, and are lost when the connection finally breaks. */
  clientAnswersLost(cluster) {
    const client = pickClient(cluster);
    if (client === undefined) return false;
    const nodes = somewhere(cluster);
    const forMs = cluster.duration();
    cluster.log(`answers of ${nodes.join(' ')} to ${client} are lost for ${forMs}`);
    for (const node of nodes) cluster.network.cut(node, client);
    cluster.queue.after(forMs, () => {
      resetLinks(cluster, client, nodes);
      for (const node of nodes) cluster.network.mend(node, client);
    });
    return true;
  },
  clientCutOff(cluster) {
    const client = pickClient(cluster);
    return client !== undefined && cutForAWhile(cluster, bothWays([client], somewhere(cluster)));
  },
  clientPause(cluster) {
    const client = pickClient(cluster);
    if (client === undefined) return false;
    const forMs = cluster.duration();
    cluster.log(`pause ${client} for ${forMs}`);
    cluster.clientHosts.get(client)?.pause(forMs);
    return true;
  },
};

function pickClient({ random, clientHosts }: FaultyCluster): string | undefined {
  const names = [...clientHosts.keys()];
  return names.length === 0 ? undefined : pick(random, names);
}

/** The leader, one node, or all of them. */
function somewhere(cluster: FaultyCluster): string[] {
  const { random, machines } = cluster;
  const names = machines.map(({ name }) => name);
  const led = cluster.leader()?.name;
  if (led !== undefined && chance(random, 0.4)) return [led];
  return chance(random, 0.5) ? [pick(random, names)] : names;
}

function resetLinks(cluster: FaultyCluster, client: string, nodes: readonly string[]): number {
  cluster.log(`reset ${client} ${nodes.join(' ')}`);
  return nodes.reduce((sum, node) => sum + cluster.network.resetLink(client, node), 0);
}
