/** Runs one `kvorum bench`. */
import { randomBytes } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Client, ClientError } from '@kvorum/client';
import { showProgress } from '../progress.js';
import type { Terminal } from '../terminal.js';
import { type LoadClock, type LoadPlan, type LoadResult, type LoadTarget, runLoad } from './load.js';
import { showCount } from './plot.js';
import { type BenchReport, reportOf, type ServerReport } from './report.js';

export type BenchKind = 'put' | 'get' | 'mixed';

/** Named like the flags of the command. */
export interface BenchPlan {
  /** For mixed loads. */
  readonly readPercent: number;
  readonly inFlight: number;
  readonly keys: number;
  readonly keyPrefix: string;
  readonly valueBytes: number;
  readonly rate?: number;
  /** In milliseconds; not used with `requests`. */
  readonly duration: number;
  readonly requests?: number;
  readonly serializable?: boolean;
}

export interface BenchRun {
  readonly report: BenchReport;
  readonly isGivenUp: boolean;
}

/**
 * Runs the load test. Gets need keys, so those are written first and not counted.
 * @param signal ends the test early, with a report of what was measured
 */
export async function runBench(
  kind: BenchKind,
  plan: BenchPlan,
  clients: readonly Client[],
  terminal: Pick<Terminal, 'stderr' | 'isErrorTty'>,
  isJson: boolean,
  signal: AbortSignal,
): Promise<BenchRun> {
  const consistency = plan.serializable === true ? 'serializable' : 'linearizable';
  const targets = clients.map(
    (client): LoadTarget => ({
      put: (key, value) => client.set(key, value),
      get: (key) => client.get(key, { consistency }),
    }),
  );
  const keys = keysOf(plan);
  // In an open loop, every waiting worker adds a listener.
  setMaxListeners(0, signal);
  const shared = { inFlight: plan.inFlight, keys, value: randomBytes(plan.valueBytes) };
  const run = (label: string, load: LoadPlan): Promise<LoadResult> => {
    const { durationMs, requests } = load;
    const show = (elapsedMs: number, done: number): string =>
      `${(elapsedMs / 1000).toFixed(1)} s, ${showCount(done)} requests, ${showCount((done * 1000) / Math.max(1, elapsedMs))} per second`;
    const last = { elapsedMs: 0, done: 0 };
    const progress = showProgress(terminal, {
      label,
      total: requests ?? durationMs,
      show: () => show(last.elapsedMs, last.done),
      isJson,
    });
    const onDone = (elapsedMs: number, done: number): void => {
      last.elapsedMs = elapsedMs;
      last.done = done;
      progress.update(requests === undefined ? elapsedMs : done);
    };
    const deps = { targets, clock, chance: Math.random, signal, codeOf, onDone };
    return runLoad(load, deps).finally(() => progress.finish());
  };
  if (kind !== 'put') {
    const filled = await run('filling', { ...shared, readPercent: 0, requests: plan.keys });
    if (filled.isGivenUp || signal.aborted) return { report: reportOf(filled, 0, []), isGivenUp: filled.isGivenUp };
  }
  const { rate, requests } = plan;
  const durationMs = requests === undefined ? plan.duration : undefined;
  const readPercent = { put: 0, get: 100, mixed: plan.readPercent }[kind];
  const sentBefore = sentTo(clients);
  const before = process.cpuUsage();
  const result = await run(kind, { ...shared, readPercent, rate, durationMs, requests });
  const { user, system } = process.cpuUsage(before);
  const servers = difference(sentTo(clients), sentBefore);
  return { report: reportOf(result, user + system, servers), isGivenUp: result.isGivenUp };
}

/** Requests sent so far by all clients, for each node. */
function sentTo(clients: readonly Client[]): ReadonlyMap<string, ServerReport> {
  const sums = new Map<string, ServerReport>();
  for (const { address, reads, writes, failures } of clients.flatMap((client) => client.stats().servers)) {
    const sum = sums.get(address) ?? { address, reads: 0, writes: 0, failures: 0 };
    const added = { reads: sum.reads + reads, writes: sum.writes + writes, failures: sum.failures + failures };
    sums.set(address, { address, ...added });
  }
  return sums;
}

/** Requests since `before`, for nodes that got any. */
function difference(
  after: ReadonlyMap<string, ServerReport>,
  before: ReadonlyMap<string, ServerReport>,
): readonly ServerReport[] {
  return [...after.values()]
    .map(({ address, reads, writes, failures }) => {
      const old = before.get(address) ?? { reads: 0, writes: 0, failures: 0 };
      const since = { reads: reads - old.reads, writes: writes - old.writes, failures: failures - old.failures };
      return { address, ...since };
    })
    .filter(({ reads, writes, failures }) => reads + writes + failures > 0)
    .sort((a, b) => (a.address < b.address ? -1 : 1));
}

const clock: LoadClock = {
  nowMs: () => performance.now(),
  sleep: async (ms, signal) => {
    await sleep(ms, undefined, { signal }).catch(() => undefined);
  },
};

/** All keys have the same length. */
function keysOf({ keys: keyCount, keyPrefix }: BenchPlan): readonly Uint8Array[] {
  const digits = String(keyCount - 1).length;
  return Array.from({ length: keyCount }, (_, at) => Buffer.from(`${keyPrefix}${String(at).padStart(digits, '0')}`));
}

function codeOf(error: unknown): string {
  return error instanceof ClientError ? error.code : String(error);
}
