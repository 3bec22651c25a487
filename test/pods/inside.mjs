/**
 * For pods.long.test.mjs, in separate namespaces (see own-machine.mjs): runs all scenes and prints one line of JSON for
 * each: `told`, or `problems` if it failed. Each scene depends on those before it, so the first failure ends the run.
 */
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { Lab } from '../cluster/lib/lab.mjs';
import { NETWORK_HOST, Network } from '../cluster/lib/network.mjs';
import { createChance } from '../crash/lib/chance.mjs';
import { makeSecrets } from '../deploy/lib/secrets.mjs';
import { NameServer } from './lib/name-server.mjs';
import { PodTemplate } from './lib/pod-template.mjs';
import { StatefulSet } from './lib/stateful-set.mjs';
import { scenes } from './scenes.mjs';

const NAMESPACE = 'default';
const MANIFEST = fileURLToPath(new URL('../../deploy/kubernetes/kvorum.yaml', import.meta.url));
const CHART = fileURLToPath(new URL('../../deploy/helm/kvorum/templates/statefulset.yaml', import.meta.url));
/** Problems within this time after the first are reported with it. */
const ASIDE_MS = 2_000;

/**
 * Resolves with its measurements as text, or with the problems. It ends at the first problem, because most scenes would
 * wait forever for a client that has failed.
 */
async function play(scene, story) {
  const { problems } = story.lab;
  const running = scene.run(story).catch((error) => problems.report('failed', error.stack));
  const summary = await Promise.race([running, problems.reported.then(() => sleep(ASIDE_MS))]);
  if (problems.isClean) return { summary };
  return { problems: [...problems.lines, `  logs of the nodes: ${story.lab.root}`].join('\n') };
}

const [seed, volumes] = process.argv.slice(2);
const network = await Network.open();
const template = new PodTemplate(MANIFEST, NAMESPACE);
template.secure(CHART);
const secrets = join(volumes, 'secrets');
mkdirSync(secrets);
const { volumes: mounted, client } = await makeSecrets(secrets, { hosts: [`*.${template.host}`, template.host] });
const tls = Object.fromEntries(Object.entries(client).map(([name, path]) => [name, readFileSync(path, 'utf8')]));
const lab = new Lab({
  chance: createChance(Number(seed)),
  network,
  signal: new AbortController().signal,
  tls: { ...tls, servername: template.host },
});
const names = new NameServer(template);
await names.start(NETWORK_HOST);
const set = new StatefulSet({ lab, network, template, names, volumes, secrets: mounted });
const story = { lab, template, set, client, tls };
for (const scene of scenes) {
  const result = await play(scene, story);
  console.log(JSON.stringify(result));
  if (result.problems !== undefined) break;
}
await lab.close({ keepsData: !lab.problems.isClean });
await names.close();
await network.close();
// An unfinished scene may still be waiting for something.
process.exit();
