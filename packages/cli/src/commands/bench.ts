/** `kvorum bench`: a load test. */
import type { Client } from '@kvorum/client';
import { integer } from '@kvorum/server/options/option-kinds.js';
import { Argument, Command, Option } from 'commander';
import { FAILURES_IN_ROW_MAX } from '../bench/load.js';
import { reportLines } from '../bench/report.js';
import { type BenchKind, type BenchPlan, type BenchRun, runBench } from '../bench/run-bench.js';
import { openClient } from '../client/connection.js';
import { CommandError } from '../command-error.js';
import { exitCodes } from '../exit-codes.js';
import { listenForStop } from '../node/stop-requests.js';
import { printJson, printLines } from '../output.js';
import type { Terminal } from '../terminal.js';
import { addClientFlags, type ClientFlags, numberReader, serializableOption } from './client-flags.js';

export interface BenchDeps {
  readonly terminal: Terminal;
  readonly exitWith: (code: number) => void;
}

interface BenchFlags extends ClientFlags {
  readonly clients: number;
  readonly inFlight: number;
  readonly keys: number;
  readonly keyPrefix: string;
  readonly valueBytes: number;
  readonly readPercent: number;
  readonly rate?: number;
  readonly duration: number;
  readonly requests?: number;
  readonly serializable?: boolean;
  readonly session: boolean;
}

const VALUE_BYTES_MAX = 1_048_576;
const PLOT_WIDTH = 80;

const EXAMPLES = `
Examples:
  kvorum bench put
  kvorum bench get --duration 30s --clients 2
  kvorum bench mixed --read-percent 90 --rate 20000
  kvorum bench put --requests 100000 --in-flight 1000 --json`;

export function benchCommand(deps: BenchDeps): Command {
  const command = new Command('bench')
    .summary('run a load test')
    .usage('[options] <put|get|mixed>')
    .description(
      'Sends puts or gets as fast as possible, or at a fixed rate, and reports throughput and latency. The written keys begin with bench/, and stay in the cluster.',
    )
    .addArgument(new Argument('<load>', 'type of requests').choices(['put', 'get', 'mixed']));
  for (const { flags, text, min, max, unit, otherwise } of numbers) {
    const option = new Option(flags, text).argParser(numberReader(integer(min, max, unit)));
    command.addOption(otherwise === undefined ? option : option.default(otherwise.value, otherwise.words));
  }
  command
    .option('--key-prefix <text>', 'prefix of all keys', 'bench/')
    .addOption(serializableOption())
    .option(
      '--no-session',
      'write without a session: a write that gets no answer is not retried, and counts as failed',
    );
  return addClientFlags(command)
    .addHelpText('after', EXAMPLES)
    .action((kind: BenchKind, flags: BenchFlags) => bench(deps, kind, flags));
}

interface NumberRow {
  readonly flags: string;
  readonly text: string;
  readonly min: number;
  readonly max: number;
  readonly unit: 'count' | 'ms' | 'bytes';
  readonly otherwise?: { readonly value: number; readonly words: string };
}

const numbers: readonly NumberRow[] = [
  row('--duration <duration>', 'how long to run, such as 30s or 5m', [100, 3_600_000], 'ms', {
    value: 10_000,
    words: '10s',
  }),
  row('--requests <n>', 'stop after this many requests, not after --duration', [1, 1_000_000_000], 'count'),
  row('--clients <n>', 'number of clients, each with its own connections', [1, 100], 'count', { value: 1, words: '1' }),
  row('--in-flight <n>', 'how many requests each client sends without waiting for answers', [1, 10_000], 'count', {
    value: 256,
    words: '256',
  }),
  row(
    '--rate <n>',
    'send this many requests per second, even if answers are late (default: as many as possible)',
    [1, 1_000_000],
    'count',
  ),
  row('--keys <n>', 'number of different keys', [1, 1_000_000], 'count', { value: 10_000, words: '10000' }),
  row('--value-bytes <n>', 'size of each value', [0, VALUE_BYTES_MAX], 'bytes', { value: 256, words: '256' }),
  row('--read-percent <n>', 'percentage of gets in a mixed load', [0, 100], 'count', { value: 90, words: '90' }),
];

function row(
  flags: string,
  text: string,
  [min, max]: readonly [number, number],
  unit: NumberRow['unit'],
  otherwise?: NumberRow['otherwise'],
): NumberRow {
  return { flags, text, min, max, unit, ...(otherwise === undefined ? {} : { otherwise }) };
}

async function bench({ terminal, exitWith }: BenchDeps, kind: BenchKind, flags: BenchFlags): Promise<void> {
  const isJson = flags.json === true;
  const stop = listenForStop(terminal.control, false);
  const ended = new AbortController();
  void stop.first.then(() => ended.abort());
  const clients: Client[] = [];
  try {
    for (let count = 0; count < flags.clients; count += 1) {
      clients.push(await openClient(terminal, flags, { session: flags.session }));
    }
    const running = runBench(planOf(kind, flags), clients, terminal, isJson, ended.signal);
    const run = await Promise.race([running, stop.second.then(() => undefined)]);
    if (run === undefined) exitWith(exitCodes.interrupted.code);
    else printResult(terminal, run, isJson);
  } finally {
    stop.close();
    await Promise.all(clients.map((client) => client.close()));
  }
}

function planOf(kind: BenchKind, flags: BenchFlags): BenchPlan {
  const { inFlight, keyPrefix, valueBytes, readPercent, rate, requests } = flags;
  return {
    kind,
    readPercent,
    inFlight,
    keyPrefix,
    valueBytes,
    rate,
    requests,
    keyCount: flags.keys,
    durationMs: requests === undefined ? flags.duration : undefined,
    isSerializable: flags.serializable === true,
  };
}

function printResult({ stdout, env }: Terminal, { report, isGivenUp }: BenchRun, isJson: boolean): void {
  if (isJson) printJson(stdout, report);
  else printLines(stdout, reportLines(report, PLOT_WIDTH, isUnicode(env)));
  const failed = Object.values(report.failures).reduce((sum, count) => sum + count, 0);
  if (failed === 0) return;
  const givenUp = `stopped after ${FAILURES_IN_ROW_MAX} failures in a row`;
  throw new CommandError('failed', isGivenUp ? givenUp : `${failed} requests failed`, {
    code: 'BENCH_FAILED',
    fields: { failures: report.failures },
  });
}

/** Whether the locale supports block characters. */
function isUnicode(env: Terminal['env']): boolean {
  const locale = [env['LC_ALL'], env['LC_CTYPE'], env['LANG']].find((name) => name !== undefined && name !== '');
  return /utf-?8/i.test(locale ?? '');
}
