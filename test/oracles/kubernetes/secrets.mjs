// What the chart finds in a namespace, and which Secrets it must then generate and mount.

const ROOT = 'NAME-root-password';
const PEER = 'NAME-peer-secrets';
const OWN = [PEER, PEER, ROOT];
const OPEN =
  /any pod could join the cluster, and read and change all data\. Set trustNetwork=true .* tls\.peer\.secretName and auth\.secretName/;
const JOINS = /any pod could join the cluster\. .* with tls\.peer\.secretName:/;
const READS = /any pod could read and change all data\. .* with auth\.secretName:/;

const trustNetwork = true;
const auth = { secretName: 'root' };
const peer = { secretName: 'mine' };
const gossip = { secretName: 'keys' };
const client = { secretName: 'clients', requireCertificates: true };
const variable = (value) => [{ name: 'KVORUM_TRUST_NETWORK', value }];
const disk = { PersistentVolumeClaim: ['data-NAME-2'] };
const both = { Secret: [ROOT, PEER] };
const mounted = (volumes) => ({
  podsBefore: 3,
  volumesBefore: Object.entries(volumes).map(([name, secretName]) => ({ name, secret: { secretName } })),
});
const open = mounted({});
const closed = mounted({ 'peer-tls': PEER, gossip: PEER, auth: ROOT });
const ownPassword = { ...mounted({ 'peer-tls': PEER, gossip: PEER, auth: 'root' }), existing: { Secret: [PEER] } };

/**
 * Releases as in chart.go. Helm refuses those with `says`. The others create the Secrets in `generates`, and their pods
 * have those in `mounts`: for clients, peers, gossip and root.
 */
export const situations = Object.entries({
  new: { generates: [ROOT, PEER], mounts: OWN },
  'new-stopped': { values: { replicas: 0 }, generates: [ROOT, PEER], mounts: OWN },
  'new-trusted': { values: { trustNetwork }, mounts: [], isTrusted: true },
  'own-password': { values: { auth }, generates: [PEER], mounts: [PEER, PEER, 'root'] },
  'own-tls': { values: { tls: { peer } }, generates: [ROOT, PEER], mounts: ['mine', PEER, ROOT] },
  'own-peers': { values: { tls: { peer }, gossip }, generates: [ROOT], mounts: ['mine', 'keys', ROOT] },
  'own-all': { values: { auth, tls: { peer }, gossip }, mounts: ['mine', 'keys', 'root'] },
  'other-disk': { existing: { PersistentVolumeClaim: ['data-NAME-2-0'] }, generates: [ROOT, PEER], mounts: OWN },
  'password-left': { existing: { Secret: [ROOT] }, generates: [PEER], mounts: OWN },

  rendered: { isOffline: true, says: OPEN },
  'rendered-password': { isOffline: true, values: { auth }, says: JOINS },
  'rendered-closed': { isOffline: true, values: { auth, tls: { peer } }, mounts: ['mine', 'root'] },
  'rendered-trusted': { isOffline: true, values: { trustNetwork }, mounts: [], isTrusted: true },

  'open-disk': { existing: disk, says: OPEN },
  'open-disk-trusted': { existing: disk, values: { trustNetwork }, mounts: [], isTrusted: true },
  'closed-disk': { existing: { ...disk, ...both }, mounts: OWN },
  'closed-disk-trusted': { existing: { ...disk, ...both }, values: { trustNetwork }, mounts: OWN, isTrusted: true },
  'disk-without-password': { existing: { ...disk, Secret: [PEER] }, says: READS },
  'disk-without-peers': { existing: { ...disk, Secret: [ROOT] }, says: JOINS },

  open: { ...open, says: OPEN },
  'open-older-values': { ...open, values: { trustNetwork: null }, says: OPEN },
  'open-check-skipped': { ...open, values: { skipUpgradeCheck: true }, says: OPEN },
  'open-beside-secrets': { ...open, existing: both, says: OPEN },
  'open-started-again': { ...open, podsBefore: 0, says: OPEN },
  'open-stopped': { ...open, values: { replicas: 0 }, mounts: [] },
  'open-trusted': { ...open, values: { trustNetwork }, mounts: [], isTrusted: true },
  'open-variable': { ...open, values: { extraEnv: variable('true') }, mounts: [], isTrusted: true },
  'open-twice': { ...open, values: { trustNetwork, extraEnv: variable('true') }, mounts: [], isTrusted: true },
  'open-variable-off': { ...open, values: { trustNetwork, extraEnv: variable('false') }, says: /Remove it/ },
  'only-password': { ...open, values: { auth }, says: JOINS },
  'only-peers': { ...open, values: { tls: { peer } }, says: READS },
  'only-encrypted': { ...open, values: { tls: { peer, client: { secretName: 'clients' } } }, says: READS },
  'no-authority': { ...open, values: { tls: { peer, client: { requireCertificates: true } } }, says: READS },
  certificates: { ...open, values: { tls: { peer, client } }, mounts: ['clients', 'mine'] },

  closed: { ...closed, existing: both, mounts: OWN },
  'closed-trusted': { ...closed, existing: both, values: { trustNetwork }, mounts: OWN, isTrusted: true },
  'closed-own-password': { ...ownPassword, values: { auth }, mounts: [PEER, PEER, 'root'] },
  'closed-values-lost': { ...ownPassword, says: READS },
  'password-lost': { ...closed, existing: { Secret: [PEER] }, says: /-root-password, which is missing/ },
  'peers-lost': { ...closed, existing: { Secret: [ROOT] }, says: /-peer-secrets, which is missing/ },
  'lost-and-stopped': { ...closed, values: { replicas: 0 }, mounts: OWN },
  'lost-and-replaced': { ...closed, values: { auth, tls: { peer }, gossip }, mounts: ['mine', 'keys', 'root'] },
}).map(([name, { says, ...release }]) => {
  const text = JSON.stringify({ name: 'NAME', values: {}, ...release });
  return { ...JSON.parse(text.replaceAll('NAME', `kvorum-${name}`)), says };
});
