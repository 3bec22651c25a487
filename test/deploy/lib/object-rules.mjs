// Checks that types cannot do: whether Kubernetes objects fit together, and whether a node accepts their settings.
// Returns problems as sentences.
import { settingRows } from '../../../packages/cli/dist/config/setting-rows.js';
import { loadSettings } from '../../../packages/cli/dist/config/settings.js';
import { parseYamlFile } from '../../../packages/cli/dist/config/yaml-file.js';
import { podOf } from './pod.mjs';

/** Variables for the commands, not the node. */
const OF_COMMANDS = ['KVORUM_CONFIG', 'KVORUM_ENDPOINTS', 'KVORUM_CA', 'KVORUM_CERT', 'KVORUM_KEY'];
const OF_SIGN_IN = ['KVORUM_USER', 'KVORUM_PASSWORD_FILE'];
const KNOWN = new Set([...settingRows.map(({ variable }) => variable), ...OF_COMMANDS, ...OF_SIGN_IN]);

/** The strictest rule for names, that of Services (RFC 1035). */
const NAME = /^[a-z]([a-z0-9-]{0,61}[a-z0-9])?$/;

export function problemsOf(objects) {
  const set = objects.find(({ kind }) => kind === 'StatefulSet');
  const pods = objects.flatMap(podsIn);
  return [
    ...names(objects),
    ...selections(objects, set),
    ...pods.flatMap(([name, spec]) => mounts(name, spec, set)),
    ...settings(objects, set),
  ];
}

function names(objects) {
  const wrong = objects.filter(({ metadata }) => !NAME.test(metadata.name));
  return wrong.map(({ kind, metadata }) => `Kubernetes refuses a ${kind} called ${metadata.name}`);
}

/** Pods of an object, by its name. */
export function podsIn({ kind, metadata, spec }) {
  if (kind === 'Pod') return [[metadata.name, spec]];
  return spec?.template?.spec === undefined ? [] : [[metadata.name, spec.template.spec]];
}

/** Every selector finds the pods of the StatefulSet, and every Service one of their ports. */
function selections(objects, set) {
  const { labels } = set.spec.template.metadata;
  const ports = set.spec.template.spec.containers[0].ports.map(({ name }) => name);
  const own = (selector) =>
    Object.entries(selector).every(
      ([key, value]) => key === 'statefulset.kubernetes.io/pod-name' || labels[key] === value,
    );
  return objects.flatMap(({ kind, metadata, spec }) => {
    const selector = kind === 'Service' ? spec.selector : (spec?.selector ?? spec?.podSelector)?.matchLabels;
    if (selector === undefined || kind === 'ServiceMonitor') return [];
    const wrong = own(selector) ? [] : [`${kind} ${metadata.name} selects no pod`];
    const strangers = (kind === 'Service' ? spec.ports : []).filter(
      ({ name, targetPort = name }) => !ports.includes(targetPort),
    );
    return [...wrong, ...strangers.map(({ name }) => `Service ${metadata.name}: no pod has port ${name}`)];
  });
}

/** Every mount is a volume of the pod, and every volume is mounted. */
function mounts(name, { containers, volumes = [] }, set) {
  const claims = name === set.metadata.name ? set.spec.volumeClaimTemplates : [];
  const there = [...volumes.map((volume) => volume.name), ...claims.map(({ metadata }) => metadata.name)].sort();
  const mounted = containers.flatMap(({ volumeMounts = [] }) => volumeMounts.map((mount) => mount.name)).sort();
  return there.join() === mounted.join() ? [] : [`${name}: volumes ${there.join()}, mounted ${mounted.join()}`];
}

/** Like `kvorum config check` in the pod. */
function settings(objects, set) {
  const { env } = podOf(set, { name: `${set.metadata.name}-0`, namespace: 'shop', ip: '10.1.2.3' });
  const unknown = Object.keys(env).filter((name) => name.startsWith('KVORUM_') && !KNOWN.has(name));
  const file = objects.find(({ kind, data }) => kind === 'ConfigMap' && data['kvorum.yaml'] !== undefined);
  const content = file === undefined ? undefined : parseYamlFile('kvorum.yaml', file.data['kvorum.yaml']);
  const given = content === undefined ? {} : { file: { path: 'kvorum.yaml', content } };
  const { problems } = loadSettings({ flags: {}, env, ...given });
  return [...unknown.map((name) => `no option has the variable ${name}`), ...problems];
}
