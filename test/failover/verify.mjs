/** Checks at the end of the failover test. */
import { root } from '../../scripts/lib/root.mjs';

const WATCH_WAIT_MS = 30_000;
const CHECK_SECONDS_MAX = 120;

/** Checks everything; errors go to `problems`. */
export async function verify({ client, problems, writers, watch, history }) {
  await checkCounters({ client, problems, writers });
  const { lastRevision } = writers;
  if (!(await watch.reached(lastRevision, WATCH_WAIT_MS)))
    problems.report(
      'watch',
      `it reported revisions up to ${watch.revision}, but the last write was at ${lastRevision}`,
    );
  await watch.close();
  watch.check(writers.acknowledged);
  await checkHistory(problems, history);
}

/** Every counter equals the number of its acknowledged increments. */
export async function checkCounters({ client, problems, writers }) {
  for (const [key, number] of writers.expected) {
    const found = await client.get(key);
    const shown = found === undefined ? 0 : Number(found.text());
    if (shown !== number) problems.report('counter', `${key} is ${shown}, but ${number} increments were acknowledged`);
  }
}

async function checkHistory(problems, history) {
  const { checkText } = await import(new URL('packages/sim/dist/linearizability/check-text.js', `file://${root}/`));
  for (const key of history.keys) {
    const deadline = performance.now() + CHECK_SECONDS_MAX * 1000;
    const bounds = { isOverdue: () => performance.now() > deadline };
    const { verdict, reason } = checkText(history.textOf(key), { bounds });
    if (verdict !== 'linearizable') problems.report(verdict, `${key}: ${reason}`);
  }
}
