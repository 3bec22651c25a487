/**
 * What a load balancer, a NAT or kube-proxy does to idle connections: it forgets them, and drops their packets without
 * telling either end. The kernel's connection tracking does that here, in front of each node, for clients and peers.
 */
import { setTimeout as sleep } from 'node:timers/promises';

export const IDLE_SECONDS = 2;
const RULES = [
  'add table inet proxy',
  'add counter inet proxy dropped',
  ...['input', 'output'].flatMap((hook) => [
    `add chain inet proxy ${hook} { type filter hook ${hook} priority 0; }`,
    `add rule inet proxy ${hook} meta l4proto tcp ct state invalid counter name dropped drop`,
  ]),
];

/** Forgets during `work`. Resolves with the number of dropped packets. */
export async function whileForgetting(places, work) {
  const everywhere = (command, args) => Promise.all(places.map((place) => place.run(command, args)));
  const set = (name, value) => everywhere('sh', ['-c', `echo ${value} >/proc/sys/net/netfilter/nf_conntrack_${name}`]);
  await everywhere('nft', [RULES.join('; ')]);
  try {
    await set('tcp_timeout_established', IDLE_SECONDS);
    // It first learns of the connections that are in use. From then on, only a new one is taken up.
    await sleep(IDLE_SECONDS * 1000);
    await set('tcp_loose', 0);
    await work();
    const counters = await everywhere('nft', ['list counter inet proxy dropped']);
    return counters.reduce((sum, text) => sum + Number(/packets (\d+)/.exec(text)[1]), 0);
  } finally {
    await everywhere('nft', ['delete table inet proxy']);
  }
}
