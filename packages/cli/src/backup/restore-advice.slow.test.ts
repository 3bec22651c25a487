/** Real processes that do what `kvorum restore` prints, word for word, in each set-up. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { freePorts } from '@kvorum/server/internal/testing/free-ports.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { PROCESS_WAIT } from '../testing/demo-process.js';
import { typeLine } from '../testing/typed-lines.js';

const backup = fileURLToPath(new URL('../../../../test/fixtures/backups/format-2.backup', import.meta.url));
const ids = [1, 2, 3];

/** Three machines, whose data directories have a space in their names. */
async function machines(t: TestContext) {
  const [folder, ports] = [await temporaryDirectory(), await freePorts(9)];
  const address = (id: number, kind: number) => `127.0.0.1:${ports[3 * (id - 1) + kind]}`;
  const own = (id: number) =>
    `--data-dir '${join(folder, `node ${id}`)}' --client-address ${address(id, 0)} --peer-address ${address(id, 1)}`;
  const get = async (id: number, path: string): Promise<string | undefined> => {
    const answer = await fetch(`http://${address(id, 0)}${path}`).catch(() => undefined);
    return answer?.ok === true ? answer.text() : undefined;
  };
  return {
    address,
    own,
    folder,
    /** Resolves with the output, and the command in it. */
    restore: async (options: string) => {
      const { code, output: stdout } = await typeLine(t, `kvorum restore '${backup}' ${options}`).ended;
      assert.equal(code, 0, stdout);
      return { stdout, next: /^ {2}(kvorum serve.*)$/m.exec(stdout)?.[1] ?? assert.fail(stdout) };
    },
    start: (line: string) => typeLine(t, line),
    serves: async (id: number): Promise<void> => {
      await waitFor(
        async () => (await get(id, '/readyz')) !== undefined && (await get(id, '/kv/a')) === 'v4',
        `node ${id}`,
        PROCESS_WAIT,
      );
    },
    allVote: async (): Promise<void> => {
      const voters = async () => (await get(1, '/cluster/members'))?.match(/"membership":"voter"/g)?.length;
      await waitFor(async () => (await voters()) === 3, 'three voters', PROCESS_WAIT);
    },
  };
}

test('a single node', async (t) => {
  const { own, restore, start, serves, folder } = await machines(t);
  const { stdout, next } = await restore(own(1));
  const [, bump] = /on every other node, with --bump-revision (\d+)\./.exec(stdout) ?? assert.fail(stdout);
  assert.doesNotMatch(stdout, /needs a larger bump/);
  assert.deepEqual(stdout.split('\n').slice(0, 3), [
    `ok, restored node 1 of the new cluster in ${join(folder, 'node 1')}`,
    'The data has 6 records, up to revision 1000000007.',
    `The revision was raised to ${1_000_000_007 + Number(bump)}, so that fencing tokens do not go back.`,
  ]);
  start(next);
  await serves(1);
});

for (const areGiven of [true, false]) {
  test(`--join, ${areGiven ? 'with' : 'without'} the usual options given to restore`, async (t) => {
    const { address, own, restore, start, serves, allVote, folder } = await machines(t);
    const seeds = ids.map((id) => address(id, 2)).join(',');
    const usual = (id: number) => `${own(id)} --gossip-address ${address(id, 2)} --join ${seeds} --bootstrap-expect 3`;
    const { stdout, next } = await restore(areGiven ? usual(1) : `--data-dir '${join(folder, 'node 1')}'`);
    assert.match(stdout, /start the other nodes .* with empty data directories/);
    assert.match(stdout, areGiven ? /Start this node first/ : /with its usual options added/);
    start(areGiven ? next : `${next} ${usual(1)}`);
    await serves(1);
    for (const id of [2, 3]) start(`kvorum serve ${usual(id)}`);
    for (const id of ids) await serves(id);
    await allVote();
  });
}

test('--join, on a node other than the one with --bootstrap', async (t) => {
  const { address, own, restore, start, serves, allVote } = await machines(t);
  const joining = (id: number, seed: number) =>
    `${own(id)} --gossip-address ${address(id, 2)} --join ${address(seed, 2)}`;
  const { stdout, next } = await restore(joining(2, 1));
  assert.match(stdout, /If another node has --bootstrap, replace that with --join and the gossip address of this node/);
  start(next);
  await serves(2);
  start(`kvorum serve ${joining(1, 2)}`);
  start(`kvorum serve ${joining(3, 1)}`);
  for (const id of ids) await serves(id);
  await allVote();
});

test('--peers', async (t) => {
  const { address, own, restore, start, serves, allVote } = await machines(t);
  const peers = ids.map((id) => `--peers ${id}=${address(id, 1)}`).join(' ');
  const printed = await Promise.all(ids.map((id) => restore(`${own(id)} --node-id ${id} ${peers} --bump-revision 0`)));
  assert.match(
    printed[0]?.stdout ?? '',
    /The revision was not raised.*Restore the same file on the other nodes \(2, 3\)/s,
  );
  for (const { next } of printed) start(next);
  for (const id of ids) await serves(id);
  await allVote();
});
