/** Checks that a client under load spreads its reads over the followers, also over one that was killed. */
import { until } from '../lib/until.mjs';

/** The client avoids a killed node for a while. */
const RETURN_MS_MAX = 20_000;
const READERS = 32;
const SHARE_MIN = 0.25;

/** Makes this many reads once every follower gets some. Resolves with the share of each; errors go to `problems`. */
export async function checkFollowerReads({ client, cluster, readers, problems }, leaderAddress, readsMax) {
  const followers = cluster.nodes.map(({ address }) => address).filter((address) => address !== leaderAddress);
  const early = countReads(client);
  const areUsed = await until(RETURN_MS_MAX, async () => {
    await readers.run({ readers: READERS, readsMax: 10 * READERS });
    return followers.every((address) => early(address) > 0) || undefined;
  });
  if (!areUsed) problems.report('reads', `not all followers get reads within ${RETURN_MS_MAX} ms`);
  const readsOf = countReads(client);
  await readers.run({ readers: READERS, readsMax });
  const total = cluster.nodes.reduce((sum, { address }) => sum + readsOf(address), 0);
  for (const address of followers.filter((one) => readsOf(one) < total * SHARE_MIN))
    problems.report('reads', `follower ${address} got ${readsOf(address)} of ${total} reads`);
  return followers.map((address) => readsOf(address) / total);
}

/** A function that tells how many reads the client has sent to an address since now. */
function countReads(client) {
  const current = () => new Map(client.stats().servers.map(({ address, reads }) => [address, reads]));
  const before = current();
  return (address) => (current().get(address) ?? 0) - (before.get(address) ?? 0);
}
