/** Trouble that kills no node: bad DNS, a slow line, forgotten connections, and little CPU. See ../README.md. */
import { phases } from '../dull/phases.mjs';
import { Site } from '../dull/site.mjs';
import { seconds } from '../lib/words.mjs';

export const dull = {
  name: 'dull',
  about: 'bad DNS, a slow line, forgotten connections and little CPU',
  needs: ['network', 'slow line', 'cgroups'],
  limitMs: 900_000,
  async run(lab, _, { phases: chosen }) {
    const site = new Site(lab);
    try {
      await site.start();
      for (const name of chosen) await runPhase(site, name);
    } finally {
      await site.close();
    }
    await lab.requireEqualReplicas();
    return `${chosen.filter((name) => !lab.problems.byKind.has(name)).length} of ${chosen.length} phases passed`;
  },
};

async function runPhase(site, name) {
  const startedMs = performance.now();
  site.phase = name;
  const measured = await site.attempt('ended early', () => phases[name](site));
  await site.attempt('afterwards', () => site.untilHealthy());
  const mark = site.lab.problems.byKind.has(name) ? 'FAILED' : 'ok';
  console.log(`  dull, ${name}: ${mark} in ${seconds(performance.now() - startedMs)}; ${measured ?? 'ended early'}`);
}
