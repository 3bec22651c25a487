/**
 * The chart in daily use: upgrades while a pod is down, larger disks, and tools other than Helm. The first scene begins
 * without a release, and the last one ends without.
 */
import assert from 'node:assert/strict';
import { root } from '../../scripts/lib/root.mjs';
import { imageName } from '../../scripts/lib/version.mjs';
import { LAST_RELEASE } from '../cluster/lib/old-version.mjs';
import { readObjects } from '../deploy/lib/pod.mjs';
import { createGrowingDisks, growDisks } from './lib/growing-disks.mjs';

const UPGRADE = 'helm upgrade kvorum deploy/helm/kvorum --reuse-values';
const IMAGE = `--set image.tag=${imageName.split(':')[1]}`;
const CHANGE = `${UPGRADE} --set settings.logLevel=debug`;
const REFUSED = /would stop kvorum-2 while kvorum-0 is not ready.*skipUpgradeCheck=true/;
/** This user can change the objects of the chart, but cannot read pods. */
const AS_DEPLOYER = '--kube-as-user deployer';
/** The stored values of older releases say in this way that the network is trusted. */
const TRUST = "--set-string 'extraEnv[0].name=KVORUM_TRUST_NETWORK,extraEnv[0].value=true'";
const ALL_GONE = 'kubectl wait --for=delete pod -l app.kubernetes.io/component=node --timeout 2m';

export const toolScenes = [
  {
    name: 'with pod 0 down, only an upgrade that would stop another pod is refused; the docs mend the pod alone',
    async run(story) {
      await createGrowingDisks(story, 'growing');
      await allow(story, 'chart', "'*'", 'secrets,configmaps,services,statefulsets,poddisruptionbudgets');
      await story.shell(`git -C '${root}' archive --prefix released/ ${LAST_RELEASE} deploy/helm | tar -x`);
      const storage = '--set storage.className=growing,storage.whenDeleted=Delete';
      await story.shell(`helm install kvorum released/deploy/helm/kvorum ${IMAGE} ${TRUST} ${storage}`);
      await story.settled(3);
      await story.until('kubectl exec kvorum-1 -- kvorum put hello world');
      await story.shell(`${CHANGE} ${AS_DEPLOYER} --dry-run=server`);

      await story.shell('kubectl taint node here reserved:NoSchedule');
      await story.shell('kubectl delete pod kvorum-0');
      await twoAreReady(story);
      const working = await podIds(story, 1, 2);
      // First for the release of the older chart, then for that of this one.
      for (const team of ['one', 'two']) {
        assert.match(await story.shell(`! ${CHANGE}`), REFUSED);
        await story.shell(`${UPGRADE} ${AS_DEPLOYER} --set service.annotations.team=${team}`);
      }
      assert.match(await story.shell(`! ${CHANGE} ${AS_DEPLOYER}`), /right to get pods, or skipUpgradeCheck=true/);
      await story.shell(`${CHANGE} ${AS_DEPLOYER} --set replicas=0 --dry-run=server`);
      const skipped = await story.shell(`${CHANGE} ${AS_DEPLOYER} --set skipUpgradeCheck=true --dry-run=server`);
      assert.match(skipped, /Set skipUpgradeCheck=false again/);
      await allow(story, 'pods', 'get', 'pods');
      await story.until(`! ${CHANGE} ${AS_DEPLOYER}`, (output) => REFUSED.test(output));
      await story.shell('kubectl delete rolebinding pods');

      await story.type(
        `kubectl patch statefulset kvorum -p '{"spec":{"updateStrategy":{"type":"OnDelete","rollingUpdate":null}}}'`,
      );
      const words = { 'NAME=VALUE': "'tolerations[0].key=reserved,tolerations[0].operator=Exists'" };
      await story.type(`${UPGRADE} --set NAME=VALUE`, { words });
      await story.type('kubectl delete pod kvorum-0');
      await story.type("kubectl wait --for=jsonpath='{.status.readyReplicas}'=3 statefulset/kvorum --timeout 5m");
      assert.equal(await podIds(story, 1, 2), working);
      await story.type(`kubectl patch statefulset kvorum -p '{"spec":{"updateStrategy":null}}'`);
      await requireData(story);
      assert.notEqual(await podIds(story, 1, 2), working);
      await story.shell('kubectl taint node here reserved-');
    },
  },
  {
    name: 'an upgrade repairs a bad image, also without the right to read pods; no call fails',
    async run(story) {
      const working = await podIds(story, 0, 1);
      const load = await story.load({});
      await story.shell(`${UPGRADE} ${AS_DEPLOYER} --set image.tag=missing,image.pullPolicy=Never`);
      await story.until('kubectl get pod kvorum-2 --no-headers', (output) => output.includes('ErrImageNeverPull'));
      await twoAreReady(story);
      await story.shell(`${UPGRADE} ${AS_DEPLOYER} ${IMAGE},image.pullPolicy=IfNotPresent`);
      await requireData(story);
      assert.equal(await podIds(story, 0, 1), working);
      return `${(await load.finish()).increments} increments`;
    },
  },
  {
    name: 'a higher storage.size only warns; the docs enlarge the disks while the pods run',
    async run(story) {
      const pods = await podIds(story, 0, 1, 2);
      const warning = /storage.size is 20Gi, but no disk was changed, and new disks still get 10Gi/;
      assert.match(await story.shell(`${UPGRADE} --set storage.size=20Gi`), warning);
      await story.type(
        `kubectl patch pvc data-kvorum-0 data-kvorum-1 data-kvorum-2 -p '{"spec":{"resources":{"requests":{"storage":"20Gi"}}}}'`,
      );
      await growDisks(story);
      assert.equal((await story.type('kubectl get pvc')).match(/ 20Gi /g).length, 3);
      const VOTERS = await story.type(
        "kubectl get statefulset kvorum -o jsonpath='{.metadata.annotations.kvorum/voters}'",
      );
      await story.type('kubectl delete statefulset kvorum --cascade=orphan');
      const notes = await story.type(`${UPGRADE} --set storage.size=20Gi --set voters=VOTERS`, { words: { VOTERS } });
      assert.doesNotMatch(notes, /storage\.size/);
      await requireData(story);
      assert.equal(await story.shell("kubectl get statefulset kvorum -o jsonpath='{..requests.storage}'"), '20Gi');
      assert.equal(await podIds(story, 0, 1, 2), pods);
      assert.doesNotMatch(await story.shell('helm history kvorum'), /failed/);
    },
  },
  {
    name: 'with another user id, the nodes keep their data',
    async run(story) {
      await story.shell(`${UPGRADE} --set userId=1000660000`);
      await requireData(story);
      assert.equal(await story.shell("kubectl exec kvorum-0 -- node -p 'process.getuid()'"), '1000660000\n');
      await story.shell(`helm uninstall kvorum --wait && ${ALL_GONE}`);
      await story.shell('kubectl delete pvc -l app.kubernetes.io/name=kvorum');
    },
  },
  {
    name: "rendered with a version of Flux and applied in Argo CD's order, the chart starts a cluster and scales it down",
    async run(story) {
      await story.shell('helm package deploy/helm/kvorum --version 1.0.0+0123456789ab');
      assert.match(await sync(story, 4), /nothing to prepare/);
      await story.seated(4, 3);
      assert.match(await sync(story, 3), /node \d+ is now a learner/);
      await story.seated(3, 3);
      await story.shell(`kubectl delete statefulset,service,pdb,pvc -l app.kubernetes.io/name=kvorum && ${ALL_GONE}`);
    },
  },
];

/** Resolves with the log of the job that runs first. */
async function sync(story, pods) {
  const values = `--set trustNetwork=true,scaleJobs=always,replicas=${pods}`;
  const objects = readObjects(await story.shell(`helm template kvorum kvorum-1.0.0+*.tgz --skip-tests ${values}`));
  const hooks = (phase) =>
    objects.filter(({ metadata }) => metadata.annotations?.['argocd.argoproj.io/hook'] === phase);
  const log = await runJob(story, ...hooks('Sync'));
  await story.apply(hooks(undefined));
  await story.settled(pods);
  await runJob(story, ...hooks('PostSync'));
  return log;
}

async function runJob(story, job) {
  const name = `job/${job.metadata.name}`;
  await story.apply([job]);
  await story.shell(`kubectl wait --for=condition=Complete ${name} --timeout 3m`);
  return story.shell(`kubectl logs ${name} && kubectl delete ${name}`);
}

async function allow(story, role, verb, resources) {
  await story.shell(`kubectl create role ${role} --verb ${verb} --resource ${resources}`);
  await story.shell(`kubectl create rolebinding ${role} --role ${role} --user deployer`);
}

function twoAreReady(story) {
  return story.until("kubectl get statefulset kvorum -o jsonpath='{.status.readyReplicas}'", (ready) => ready === '2');
}

function podIds(story, ...pods) {
  const names = pods.map((pod) => `kvorum-${pod}`).join(' ');
  return story.shell(`kubectl get pod ${names} -o jsonpath='{.items[*].metadata.uid}'`);
}

async function requireData(story) {
  await story.settled(3);
  assert.equal((await story.until('kubectl exec kvorum-0 -- kvorum get hello')).trim(), 'world');
}
