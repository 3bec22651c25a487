/** `kvorum demo`: runs a cluster on this machine. */
import { integer } from '@kvorum/server/options/option-kinds.js';
import { nodeIdMax } from '@kvorum/server/options/option-table.js';
import { Command, InvalidArgumentError, type Option } from 'commander';
import { type ControlRequest, sendControl } from '../demo/control.js';
import { DEMO_DIR_DEFAULT } from '../demo/demo-screen.js';
import { DEMO_NODES_MAX, DEMO_PORT_DEFAULT } from '../demo/plan.js';
import { runDemo } from '../demo/run-demo.js';
import { usageError } from '../command-error.js';
import { exitCodesHelp } from '../exit-codes.js';
import { printJson, printLine } from '../output.js';
import type { Terminal } from '../terminal.js';
import { numberOption } from './client-flags.js';
import type { CommandDeps } from './command-deps.js';

interface DemoFlags {
  readonly nodes?: number;
  readonly fresh?: boolean;
  readonly port?: number;
  readonly peerPort?: number;
  readonly gossipPort?: number;
  readonly dir?: string;
  readonly json?: boolean;
}

const controlVerbs = ['start', 'stop', 'kill'] as const;

const EXAMPLES = `
Examples:
  kvorum demo
  kvorum demo --nodes 5 --fresh
  kvorum demo kill leader       (from another terminal, in the same folder)
  kvorum demo start             (all nodes that are down)
  kvorum demo add

The first Ctrl-C stops all nodes cleanly, the second kills them. The data stays in ${DEMO_DIR_DEFAULT},
and the next start uses the same nodes and ports. Node N logs to node-N.log there.
A dead voter is replaced after 30 seconds, instead of the usual ten minutes.

${exitCodesHelp()}`;

export function demoCommand({ terminal, nodeScript, exitWith }: CommandDeps): Command {
  const command = new Command('demo')
    .summary('run a test cluster on this machine')
    .description('Starts several nodes as processes on this machine, and reports events until Ctrl-C.')
    .addOption(
      numberOption(
        '--nodes <n>',
        'number of nodes (default: as last time, else 3)',
        integer(1, DEMO_NODES_MAX, 'count'),
      ),
    )
    .option('--fresh', "start over: deletes the demo's data, keeps the ports")
    .addOption(portOption('--port', 'HTTP port', `as last time, else ${DEMO_PORT_DEFAULT}`))
    .addOption(portOption('--peer-port', 'peer port', 'as last time, or --port + 1000'))
    .addOption(portOption('--gossip-port', 'gossip port', 'as last time, or --port + 2000'))
    .allowExcessArguments(true)
    .addHelpText('after', EXAMPLES)
    .action(async (flags: DemoFlags, self: Command) => {
      refuseUnknownVerb(self.args);
      const { dir = DEMO_DIR_DEFAULT, port, nodes, peerPort, gossipPort, fresh, json } = flags;
      const asked = { nodeCount: nodes, port, peerPort, gossipPort, isFresh: fresh === true, isJson: json === true };
      exitWith(await runDemo(terminal, nodeScript, { ...asked, dir }));
    });
  addSharedFlags(command);
  const verbs = {
    start: 'start a node that is down, or all nodes that are down',
    stop: 'stop a node cleanly',
    kill: 'kill a node, like a crash',
  };
  for (const verb of controlVerbs) {
    command.addCommand(controlCommand(terminal, verb, `${verbs[verb]} (from another terminal)`));
  }
  command.addCommand(addNodeCommand(terminal));
  return command;
}

function addNodeCommand(terminal: Terminal): Command {
  const command = new Command('add').description('add a node (from another terminal)');
  addSharedFlags(command);
  command.addHelpText(
    'after',
    `\nExamples:\n  kvorum demo add     (from another terminal, in the same folder)\n  kvorum demo add --dir ${DEMO_DIR_DEFAULT} --json`,
  );
  return command.action((_flags: DemoFlags, self: Command) => ask(terminal, self, { command: 'add' }));
}

async function ask({ stdout }: Terminal, self: Command, request: ControlRequest): Promise<void> {
  const { dir, json } = self.optsWithGlobals<DemoFlags>();
  const done = await sendControl(dir ?? DEMO_DIR_DEFAULT, request);
  if (json === true) printJson(stdout, done);
  else printLine(stdout, done.message);
}

function refuseUnknownVerb([given]: readonly string[]): void {
  if (given === undefined) return;
  const message = `kvorum demo has no command ${JSON.stringify(given)}; its commands are start, stop, kill and add`;
  throw usageError(message, 'See: kvorum demo --help');
}

function controlCommand(terminal: Terminal, verb: (typeof controlVerbs)[number], description: string): Command {
  const command = new Command(verb).description(description);
  if (verb === 'start')
    command.argument('[node]', 'number of the node (default: all nodes that are down)', (text) => readId(text));
  else command.argument('<node>', 'number of the node, or "leader"', readNode);
  addSharedFlags(command);
  command.addHelpText('after', controlExamples(verb));
  return command.action((node: number | 'leader' | undefined, _flags: DemoFlags, self: Command) =>
    ask(terminal, self, { command: verb, node }),
  );
}

function controlExamples(verb: (typeof controlVerbs)[number]): string {
  const other = `\n  kvorum demo ${verb}${verb === 'start' ? '' : ' leader'}`;
  return `\nExamples:\n  kvorum demo ${verb} 2${other}\n  kvorum demo ${verb} 2 --dir ${DEMO_DIR_DEFAULT} --json`;
}

function addSharedFlags(command: Command): void {
  command
    .option('--dir <path>', `directory of the demo (default: ${DEMO_DIR_DEFAULT})`)
    .option('--json', 'print events and results as JSON lines');
}

function readNode(text: string): number | 'leader' {
  return text === 'leader' ? text : readId(text, ', or "leader"');
}

function readId(text: string, orElse = ''): number {
  const id = integer(1, nodeIdMax, 'count').read(text);
  if (id !== undefined) return id.value;
  throw new InvalidArgumentError(`Allowed: 1 to ${nodeIdMax}${orElse}.`);
}

function portOption(flag: string, what: string, otherwise: string): Option {
  const kind = integer(1, 65_535, 'count');
  return numberOption(
    `${flag} <n>`,
    `${what} of node 1; the other nodes use the next ports (default: ${otherwise})`,
    kind,
  );
}
