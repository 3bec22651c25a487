/** Real processes lose their majority, get empty replacements, and do what kvorum prints, word for word. */
import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { freePorts } from '@kvorum/server/internal/testing/free-ports.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { typeLine } from '../testing/typed-lines.js';

const WAIT_MS = 40_000;
const ids = [1, 2, 3];
const TEST_MS = 3 * WAIT_MS;
const skip = process.platform === 'linux' ? false : 'needs several loopback addresses';

const lineIn = (output: string, pattern: RegExp): string => pattern.exec(output)?.[1] ?? assert.fail(output);

/** Three machines, each with a loopback address of its own, and a space in the name of its data directory. */
async function machines(t: TestContext) {
  const [folder, ports] = [await temporaryDirectory(), await freePorts(3)];
  const network = `127.${randomInt(1, 255)}.${randomInt(1, 255)}`;
  const address = (id: number, kind: number) => `${network}.${id}:${ports[kind]}`;
  const dataDir = (id: number) => join(folder, `node ${id}`);
  const run = async (line: string): Promise<string> => {
    const { code, output } = await typeLine(t, line).ended;
    assert.equal(code, 0, `${line}: ${output}`);
    return output;
  };
  const printed = async (line: string, pattern: RegExp, isDone = (_output: string) => true): Promise<string> => {
    for (const untilMs = performance.now() + WAIT_MS; ;) {
      const { output } = await typeLine(t, line).ended;
      if (pattern.test(output) && isDone(output)) return output;
      assert.ok(performance.now() < untilMs, `no ${pattern} from ${line}: ${output}`);
    }
  };
  const own = (id: number) =>
    `kvorum serve --data-dir '${dataDir(id)}' --client-address ${address(id, 0)} --peer-address ${address(id, 1)}`;
  const health = (id: number) => `kvorum health -e ${address(id, 0)}`;
  const isHealthy = () =>
    printed(`${health(1)} --json`, /"toleratedFailures":1/, (output) => !/"code":"(?!SLOW_DISK|DEGRADED)/.test(output));
  return {
    ...{ address, dataDir, own, health, run, printed },
    /** Resolves with node 1, and with the empty nodes that run in place of the others. */
    async loseMajority(usual: (id: number) => string) {
      const nodes = ids.map((id) => typeLine(t, usual(id)));
      await isHealthy();
      await run(`kvorum put a kept -e ${address(1, 0)}`);
      await run(`kvorum get a -e ${address(1, 0)}`);
      for (const node of nodes.slice(1)) await node.stop('SIGKILL');
      for (const id of [2, 3]) await rm(dataDir(id), { recursive: true });
      return { survivor: nodes[0] ?? assert.fail(), empty: [2, 3].map((id) => typeLine(t, usual(id))) };
    },
    /** Follows the advice from the command in `report` on. Resolves with the option for the other nodes. */
    async recover(report: string): Promise<string> {
      const plan = await run(lineIn(report, /: (kvorum recover --plan.*)$/m));
      const done = await run(lineIn(plan, /^To recover: (.*)$/m));
      typeLine(t, lineIn(done, /^ {2}(kvorum serve.*)$/m));
      await printed(`kvorum get a -e ${address(1, 0)}`, /^kept$/m);
      assert.match(done, /Give an empty data directory to each node that had lost its data/);
      return lineIn(done, /^ {2}(--join .*)$/m);
    },
    async isWholeAgain(): Promise<void> {
      await isHealthy();
      for (const id of ids) assert.match(await run(`kvorum get a -e ${address(id, 0)}`), /^kept$/m);
    },
  };
}

test('--join: the empty nodes lead to the survivor, and join it after its recovery', {
  skip,
  timeout: TEST_MS,
}, async (t) => {
  const { address, own, health, printed, ...cluster } = await machines(t);
  const seeds = ids.map((id) => address(id, 2)).join(',');
  const usual = (id: number) => `${own(id)} --gossip-address ${address(id, 2)} --join ${seeds} --bootstrap-expect 3`;
  const { survivor } = await cluster.loseMajority(usual);
  const ofEmpty = await printed(health(2), /no quorum, and new nodes cannot give it one/);
  const report = await printed(lineIn(ofEmpty, /: (kvorum health .*)$/m), /is gone.*is gone/s);
  assert.doesNotMatch(report, /wait a moment|--join/);
  assert.ok(report.includes(`(${address(1, 1)}). Then on its machine see what can be saved`), report);
  await survivor.stop('SIGTERM');
  assert.equal(await cluster.recover(report), `--join ${address(1, 2)}`);
  await cluster.isWholeAgain();
});

test('--peers: the directory of a refused node is no vote, and the others return with --join', {
  skip,
  timeout: TEST_MS,
}, async (t) => {
  const { address, dataDir, own, health, run, printed, ...cluster } = await machines(t);
  const peers = ids.map((id) => `${id}=${address(id, 1)}`).join(',');
  const { survivor, empty } = await cluster.loseMajority((id) => `${own(id)} --node-id ${id} --peers ${peers}`);
  for (const { ended } of empty) assert.match((await ended).output, /run kvorum health on a running node/);
  const report = await printed(health(1), /^Codes: .*NO_QUORUM/m);
  await survivor.stop('SIGTERM');
  const ofBoth = await run(`kvorum recover --plan --data-dir '${dataDir(2)}' --data-dir '${dataDir(1)}'`);
  assert.ok(ofBoth.endsWith(`To recover: kvorum recover --apply --data-dir '${dataDir(1)}'\n`), ofBoth);
  const option = await cluster.recover(report);
  for (const id of [2, 3]) {
    await rm(dataDir(id), { recursive: true });
    typeLine(t, `${own(id)} --node-id ${id} ${option}`);
  }
  await cluster.isWholeAgain();
});
