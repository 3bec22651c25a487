/** One range delete of many keys, during which each of three nodes is killed in another step, and started again. */
import { GATHER_SLICE_ROWS } from '../../packages/server/dist/storage/gathered-batch.js';
import { requireSoon } from '../lib/until.mjs';
import { startCluster } from './lib/nodes.mjs';
import { requireEqualReplicas, requireSameNodes } from './verify.mjs';
import { Ledger } from './workload/ledger.mjs';

/** Several slices to apply, and two to gather. */
const KEYS = GATHER_SLICE_ROWS + 3000;
const WAIT = { timeoutMs: 30_000 };
const STEPS = ['applying', 'gathering', 'committing'];
const RANGE = { key: btoa('old/'), range_end: btoa('old0') };
/** The command before it is bundled, so that its modules can be patched. */
const UNBUNDLED_COMMAND = [process.execPath, `${import.meta.dirname}/../../packages/cli/dist/main.js`];
const NODE_OPTIONS = `--import=${new URL('lib/kill-in-delete.mjs', import.meta.url).href}`;

/** Resolves with the ledger of problems, and the folder of the nodes' data and logs, which is kept if there are any. */
export async function killInLargeDelete({ chance, onStarted }) {
  const ledger = new Ledger();
  const steps = chance.shuffled(STEPS);
  const killed = [];
  const cluster = await startCluster({
    command: UNBUNDLED_COMMAND,
    // With the usual retention, no node gets the delete in a snapshot.
    logFlags: ['--wal-segment-bytes', '1MiB'],
    variablesOf: (id) => ({ NODE_OPTIONS, KILL_WHILE: steps[id - 1] }),
    onEnded: (text) => (text.includes('signal SIGKILL') ? killed.push(text) : ledger.report('ended', text)),
  });
  const stopCleanup = onStarted(() => cluster.close());
  try {
    for (const node of cluster.nodes) node.change({ env: undefined, command: undefined });
    await deleteAndVerify({ cluster, ledger, killed });
  } catch (error) {
    ledger.report('stuck', error.message);
  } finally {
    await cluster.close({ keepsData: !ledger.isClean });
    stopCleanup();
  }
  return { ledger, folder: cluster.root };
}

async function deleteAndVerify({ cluster, ledger, killed }) {
  const send = async (id, call, request) => {
    const body = Buffer.from(JSON.stringify(request));
    const answer = await cluster.http.send(cluster.ports.get(id), { method: 'POST', path: `/v3/kv/${call}`, body });
    return answer.status === 200 ? JSON.parse(answer.body.toString()) : undefined;
  };
  const ask = (id, call, request) => requireSoon(() => send(id, call, request), `${call} on node ${id}`, WAIT);
  const fill = async (_, writer) => {
    for (let first = 100 * writer; first < KEYS; first += 1000) {
      const keys = Array.from({ length: 100 }, (_key, at) => btoa(`old/${first + at}`));
      await ask(1, 'txn', { success: keys.map((key) => ({ request_put: { key } })) });
    }
  };
  await Promise.all(Array.from({ length: 10 }, fill));
  const before = Number((await ask(1, 'put', { key: btoa('other') })).header.revision);

  await requireSoon(
    async () => {
      if (killed.length === 0) await send(1, 'deleterange', RANGE);
      const areAllKilled = killed.length === STEPS.length;
      await cluster.startMissing();
      return areAllKilled ? true : undefined;
    },
    'a kill in each step',
    WAIT,
  );

  // An entry that any node has begun to apply is committed.
  for (const id of cluster.ids) {
    for (const [revision, wanted] of [
      [before, KEYS + 1],
      [before + 1, 1],
      [0, 1],
    ]) {
      const { count = 0 } = await ask(id, 'range', {
        key: btoa('a'),
        range_end: btoa('z'),
        count_only: true,
        revision,
      });
      if (Number(count) !== wanted)
        ledger.report('lost', `node ${id} has ${count} keys at revision ${revision}, not ${wanted}`);
    }
  }
  await requireEqualReplicas(cluster, ledger);
  await requireSameNodes(cluster, ledger);
}
