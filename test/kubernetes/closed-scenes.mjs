/** The chart keeps other pods away from the peer port. Each scene begins and ends without a release. */
import assert from 'node:assert/strict';
import { imageName } from '../../scripts/lib/version.mjs';

const CHART = 'kvorum deploy/helm/kvorum';
const AUTH = '--set auth.secretName=closed-root';
const UPGRADE = `helm upgrade ${CHART} --reuse-values`;
const KVORUM = 'kubectl exec kvorum-0 -- kvorum';
const SECRET = "kubectl get secret kvorum-peer-secrets --ignore-not-found -o jsonpath='{.data}'";
const ALL_GONE =
  'kubectl wait --for=delete pod -l app.kubernetes.io/instance=kvorum,app.kubernetes.io/component=node --timeout 2m';
const OPEN_IN_NOTES = /WARNING: the peer port is open/;
const ADVICE = /to close the peer port, stop all nodes/i;

export const closedScenes = [
  {
    name: 'a new release with rights: no other pod can join; its secrets outlast scaling, upgrades and an uninstall',
    async run(story) {
      await createPassword(story);
      const rendered = await story.shell(`helm template ${CHART} ${AUTH}`);
      assert.match(rendered, OPEN_IN_NOTES);
      assert.doesNotMatch(rendered, /peer-secrets/);
      const elsewhere = `helm install ${CHART} ${AUTH} -n new --create-namespace --dry-run=server`;
      assert.match(await story.shell(elsewhere), /^kind: Secret$/m);

      assert.doesNotMatch(await story.shell(`helm install ${CHART} ${AUTH}`), OPEN_IN_NOTES);
      await story.settled(3);
      await story.until(`${KVORUM} put hello world`);
      const secret = await story.shell(SECRET);
      assert.deepEqual(Object.keys(JSON.parse(secret)), ['ca.crt', 'keys', 'tls.crt', 'tls.key']);
      await requireClosed(story, 'kvorum-peer-secrets');
      await story.shell('helm test kvorum');

      assert.equal(await voters(story), 'auto');
      await story.shell(`${UPGRADE} --set replicas=4 --set voters=3`);
      await story.seated(4, 3);
      // Without the earlier values, so back to three pods.
      await story.shell(`helm upgrade ${CHART} ${AUTH}`);
      await story.settled(3);
      assert.equal(await voters(story), '3');

      await reinstall(story);
      assert.equal(await story.shell(SECRET), secret);
      assert.doesNotMatch(await health(story), ADVICE);
      await story.type('kubectl delete secret kvorum-peer-secrets');
      assert.match(await story.shell(`! ${UPGRADE}`), /the Secret kvorum-peer-secrets, which is missing/);
      await remove(story);
    },
  },
  {
    name: 'an older release keeps starting and keeps its voters; it says that its peer port is open, and the advice closes it',
    async run(story) {
      await createPassword(story);
      await story.shell(`helm install ${CHART}`, { isOld: true });
      await story.settled(3);
      assert.match(await story.shell(`helm upgrade ${CHART} --reset-then-reuse-values ${AUTH}`), OPEN_IN_NOTES);
      await story.settled(3);
      await story.until(`${KVORUM} health || true`, (output) => ADVICE.test(output));
      assert.match(await story.shell('kubectl logs kvorum-0'), ADVICE);
      await story.until(`${KVORUM} put hello world`);
      assert.equal(await voters(story), '3');

      // Now only the disks show that the cluster is not new.
      assert.match(await reinstall(story), OPEN_IN_NOTES);
      assert.equal(await story.shell(SECRET), '');

      await createPeerSecrets(story);
      await story.type(`${UPGRADE} --set replicas=0`);
      await story.type(ALL_GONE);
      await story.type(
        `${UPGRADE} --set replicas=3 --set tls.peer.secretName=kvorum-tls --set gossip.secretName=kvorum-gossip`,
      );
      await requireData(story);
      await requireClosed(story, 'kvorum-gossip');
      await remove(story);
      await story.shell('kubectl delete secret kvorum-tls kvorum-gossip && rm -r certs keys');
    },
  },
];

/** The Secrets kvorum-tls and kvorum-gossip, as in the docs. */
export async function createPeerSecrets(story) {
  await story.type(
    'npx kvorum certs create --node "pods=kvorum.default.svc,*.kvorum-peers.default.svc" --client admin',
  );
  await story.type(
    'kubectl create secret generic kvorum-tls --from-file=tls.crt=certs/pods.crt --from-file=tls.key=certs/pods.key --from-file=ca.crt=certs/ca.crt',
  );
  await story.type('npx kvorum gossip-keys generate > keys');
  await story.type('kubectl create secret generic kvorum-gossip --from-file=keys');
}

function createPassword(story) {
  return story.shell('kubectl create secret generic closed-root --from-literal=password=root-password');
}

/** Exit code 1 is expected, because clients have no TLS. */
function health(story) {
  return story.until(`${KVORUM} health || true`, (output) => output.includes('NO_TLS'));
}

/** The setting of the running cluster. The chart must remember the same for its next job. */
async function voters(story) {
  const { hasAutoVoters, wantedVoters } = JSON.parse(await story.until(`${KVORUM} members --json`));
  const actual = hasAutoVoters ? 'auto' : String(wantedVoters);
  const remembered = "kubectl get statefulset kvorum -o jsonpath='{.metadata.annotations.kvorum/voters}'";
  assert.equal(await story.shell(remembered), actual);
  return actual;
}

/** One pod tries to join without secrets, and one with only the gossip key, so that it gets as far as the peer port. */
async function requireClosed(story, gossipSecret) {
  const key = { name: 'KVORUM_GOSSIP_KEYS', valueFrom: { secretKeyRef: { name: gossipSecret, key: 'keys' } } };
  for (const [variables, refusal] of [
    [[], /only one of the two nodes encrypts gossip/],
    [[key], /the other node (needs|uses) TLS/],
  ]) {
    const env = [{ name: 'IP', valueFrom: { fieldRef: { fieldPath: 'status.podIP' } } }, ...variables];
    const args = [
      ...['serve', '--join', 'dns://kvorum-peers.default.svc', '--storage', 'memory'],
      ...['--client-address', '$(IP):2379', '--peer-address', '$(IP):2380', '--gossip-address', '$(IP):7946'],
    ];
    const spec = { enableServiceLinks: false, containers: [{ name: 'other', image: imageName, args, env }] };
    const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'other' }, spec };
    await story.shell(`echo '${JSON.stringify(pod)}' | kubectl create -f -`);
    const log = await story.until('kubectl logs other', (output) => refusal.test(output) || /joined the/.test(output));
    assert.doesNotMatch(log, /joined the cluster/);
    await story.shell('kubectl delete pod other');
  }
  assert.equal((await story.members()).size, 3);
  assert.doesNotMatch(await health(story), ADVICE);
  assert.doesNotMatch(await story.shell('kubectl logs kvorum-0'), ADVICE);
}

/** Resolves with Helm's notes. */
async function reinstall(story) {
  await story.shell(`helm uninstall kvorum --wait && ${ALL_GONE}`);
  const notes = await story.shell(`helm install ${CHART} ${AUTH}`);
  await requireData(story);
  return notes;
}

async function requireData(story) {
  await story.settled(3);
  assert.equal((await story.until(`${KVORUM} get hello`)).trim(), 'world');
}

async function remove(story) {
  await story.shell('helm uninstall kvorum --wait && kubectl delete secret closed-root');
  await story.shell('kubectl delete pvc -l app.kubernetes.io/name=kvorum');
}
