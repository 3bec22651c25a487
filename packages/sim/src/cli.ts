/**
 * Command line of the simulator: runs one seed, or many in several processes, and prints totals. Exit code 1 if a
 * guarantee was broken, 2 for wrong options.
 */
import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { OptionError } from '@kvorum/server/internal/options/option-error.js';
import { omitStacks, runInProcesses } from './jobs.js';
import { measureGossip } from './gossip/command.js';
import { huntAll, runOneGroup } from './mutations/command.js';
import { readOptions, type SimOptions, USAGE } from './options.js';
import { type Answer, ordersOf, runOrder } from './order.js';
import { printFailure, printGroupFailures, Totals } from './output.js';
import { shrink } from './shrink.js';

export async function runCli(args: readonly string[]): Promise<number> {
  try {
    const options = readOptions(args);
    if (options.isHelp) {
      process.stdout.write(USAGE);
      return 0;
    }
    console.log(`node ${process.version}, commit ${commit()}`);
    if (options.gossip !== undefined) return measureGossip(options.gossip, (line) => console.log(line));
    if (options.group !== undefined) return await runOneGroup(options.group, options.hunt?.names[0]);
    if (options.hunt !== undefined) return await huntAll(options.hunt);
    return options.isShrunk ? await shrinkOne(options) : await runAll(options);
  } catch (error) {
    if (!(error instanceof OptionError)) throw error;
    console.error(`${error.message}\n--help lists all options`);
    return 2;
  }
}

async function runAll(options: SimOptions): Promise<number> {
  const { isTraced, jobs } = options;
  const orders = ordersOf(options);
  const totals = new Totals();
  const onAnswer = (answer: Answer): void => {
    totals.add(answer);
    if (answer.report.violations.length > 0) printFailure(answer, commit());
    printGroupFailures(answer, commit());
  };
  if (Math.min(jobs, orders.length) > 1) {
    const script = fileURLToPath(new URL('./worker-process.js', import.meta.url));
    await runInProcesses(script, orders, jobs, onAnswer);
  } else {
    if (orders.length > 1) omitStacks();
    const print = isTraced ? (line: string) => console.log(line) : undefined;
    for (const order of orders) onAnswer(await runOrder(order, print));
  }
  totals.print();
  return totals.isGood ? 0 : 1;
}

async function shrinkOne({ seeds: [seed = 1], fixed, steps }: SimOptions): Promise<number> {
  const found = await shrink({ seed, fixed, steps, isTwice: false, groups: [] });
  if (found === undefined) {
    console.log(`seed ${seed} does not fail`);
    return 0;
  }
  printFailure(found, commit());
  return 1;
}

function commit(): string {
  try {
    return execFileSync('git', ['rev-parse', '--short', 'HEAD'], { encoding: 'utf8' }).trim();
  } catch {
    return 'unknown';
  }
}
