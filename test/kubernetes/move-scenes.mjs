/** The steps of docs/etcd.md: a Kubernetes that began on a real etcd moves to kvorum, and back. */
import assert from 'node:assert/strict';
import { seconds } from '../cluster/lib/words.mjs';
import { ETCD } from './lib/one-node.mjs';

const SNAPSHOT = '/run/etcd.db';
const ETCDCTL = `etcdctl --endpoints ${ETCD}`;
/** Kinds whose objects do not change by themselves. */
const KINDS = 'deployments,replicasets,pods,services,serviceaccounts,namespaces,persistentvolumes,clusterroles';
const COMPONENTS = ['kube-controller-manager', 'kube-scheduler', 'kubelet', 'kube-proxy', 'coredns'];

export const moveScenes = [
  {
    name: 'move: a Deployment runs on etcd',
    async run(story) {
      await story.shell('kubectl create deployment web --image localhost/pause:1');
      await scale(story, 2);
    },
  },
  {
    name: 'move: on three restored nodes, objects keep their resourceVersion, and the Deployment scales',
    async run(story) {
      const { node } = story;
      const before = await objects(story, 'resourceVersion');
      await node.stop('kube-apiserver');
      const stoppedMs = performance.now();
      await story.shell(`${ETCDCTL} snapshot save ${SNAPSHOT}`);
      await node.stop('etcd');
      await node.startStore([SNAPSHOT, '--bump-revision', '0']);
      await node.startApiServer(node.store.apiServerFlags);
      const pauseMs = performance.now() - stoppedMs;
      assert.deepEqual(await objects(story, 'resourceVersion'), before);
      await scale(story, 4);
      await scale(story, 1);
      assert.equal(node.ended, undefined);
      return `${before.length} objects, no API server for ${seconds(pauseMs)}`;
    },
  },
  {
    name: 'move: a mirror takes the objects back to an empty etcd, and the Deployment scales',
    async run(story) {
      const { node } = story;
      const before = await objects(story, 'uid');
      await node.startEtcd('second-etcd');
      node.startProgram('etcdctl', [...node.store.etcdctlFlags(), 'make-mirror', ETCD]);
      await node.stop('kube-apiserver');
      const dump = (etcdctl, file) => `${etcdctl} get '' --from-key >${file}`;
      const source = ['etcdctl', ...node.store.etcdctlFlags()].join(' ');
      await story.until(`${dump(source, 'kvorum.txt')} && ${dump(ETCDCTL, 'etcd.txt')} && cmp kvorum.txt etcd.txt`);
      await node.stop('etcdctl');
      for (const kind of ['events', 'masterleases']) await story.shell(`${ETCDCTL} del --prefix /registry/${kind}/`);
      const restarts = await Promise.all(COMPONENTS.map((program) => node.stop(program)));
      await node.startApiServer(['--etcd-servers', ETCD]);
      for (const restart of restarts) restart();
      assert.deepEqual(await objects(story, 'uid'), before);
      await scale(story, 2);
    },
  },
];

/** Pods of this image ignore SIGTERM, so those that are not needed stay for their grace period. */
async function scale(story, pods) {
  await story.shell(`kubectl scale deployment web --replicas ${pods}`);
  await story.until(
    'kubectl get deployment web -o jsonpath={.status.readyReplicas}',
    (ready) => Number(ready) === pods,
  );
  await story.until('kubectl get pods -o name', (names) => names.trim().split('\n').length === pods);
}

async function objects(story, field) {
  const columns = `custom-columns=:.kind,:.metadata.namespace,:.metadata.name,:.metadata.${field}`;
  return (await story.shell(`kubectl get ${KINDS} --all-namespaces --no-headers -o ${columns}`)).trim().split('\n');
}
