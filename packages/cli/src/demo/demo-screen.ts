/** The output of a demo. Only plain lines, so that it looks the same in a terminal, a pipe and a file. */
import type { Writable } from 'node:stream';
import { LossyOutput } from '../lossy-output.js';
import { formatTable, printJson, printLine, printLines } from '../output.js';
import { type DemoEvent, describeEvent } from './events.js';
import type { NodePlace } from './plan.js';
import type { ShownNode } from './supervisor.js';

export interface ScreenOptions {
  readonly isJson: boolean;
  readonly commandName: string;
  readonly dir: string;
  /** Nodes can't be added or removed. */
  readonly isFixed: boolean;
}

/** The default directory. */
export const DEMO_DIR_DEFAULT = '.kvorum/demo';

/** The beginning of commands for this demo. */
export function demoCommandLine(commandName: string, dir: string): string {
  if (dir === DEMO_DIR_DEFAULT) return `${commandName} demo`;
  return `${commandName} demo --dir ${/^[\w./\\:@%+=~-]+$/.test(dir) ? dir : `"${dir}"`}`;
}

export class DemoScreen {
  readonly #output: LossyOutput;
  readonly #options: ScreenOptions;
  #isReady = false;

  constructor(stream: Writable, options: ScreenOptions) {
    this.#output = new LossyOutput(stream, (lines) =>
      this.note(`${lines} lines of this output are missing, because they could not be written`),
    );
    this.#options = options;
  }

  /**
   * Called before the nodes start.
   * @param hasLastPorts the ports are those of the last run
   */
  starting(places: readonly NodePlace[], hasLastPorts: boolean): void {
    const { isJson, dir, isFixed } = this.#options;
    if (isJson) return;
    if (isFixed) this.#reportFixed();
    const [first = 0, last = first] = [places[0]?.port, places.at(-1)?.port];
    const nodes =
      places.length === 1 ? `1 node on port ${first}` : `${places.length} nodes on ports ${first} to ${last}`;
    printLine(this.#output, `Starting ${nodes}${hasLastPorts ? ', as last time (change with --port)' : ''}`);
    printLine(this.#output, `Their data is in ${dir}`);
  }

  #reportFixed(): void {
    const { commandName, dir } = this.#options;
    printLine(
      this.#output,
      `The data in ${dir} is from an earlier version, with a fixed set of nodes. It still works.`,
    );
    printLine(
      this.#output,
      `To add and remove nodes, start over (this deletes the data): ${demoCommandLine(commandName, dir)} --fresh`,
    );
  }

  /** Called when the nodes run. */
  ready(nodes: readonly ShownNode[], dashboardUrl: string): void {
    this.#isReady = true;
    const { isJson, commandName, dir, isFixed } = this.#options;
    if (isJson) {
      printJson(this.#output, { time: new Date().toISOString(), event: 'ready', nodes });
      return;
    }
    const rows = nodes.map(({ id, role, url, pid }) => [String(id), role, url, pid === undefined ? '-' : String(pid)]);
    const demo = demoCommandLine(commandName, dir);
    const first = nodes[0]?.url ?? '';
    const last = nodes.at(-1)?.url ?? '';
    const at = endpointsOf(nodes);
    const lines = [
      '',
      ...formatTable(['NODE', 'ROLE', 'URL', 'PID'], rows).map((line) => `  ${line}`),
      '',
      `Dashboard: ${dashboardUrl}/ui`,
      '',
      'Try these in another terminal, in this folder:',
      ...['put hello world', 'get hello', 'watch', 'health'].map((words) => `  ${commandName} ${words} ${at}`),
      '',
      `Kill the leader, restart it${isFixed ? '' : ', add a node'}:`,
      ...['kill leader', 'start', ...(isFixed ? [] : ['add'])].map((words) => `  ${demo} ${words}`),
      '',
      'Or use HTTP, on any running node:',
      `  curl -X PUT ${first}/kv/hello -d world`,
      `  curl ${last}/kv/hello`,
      `  curl -X DELETE ${last}/kv/hello`,
      '',
      'Only a demo also has these routes, which work in a browser too:',
      `  curl ${first}/Set/hello/world`,
      `  curl ${last}/Get/hello`,
      `  curl ${first}/isLeader`,
      `  curl ${last}/Delete/hello`,
      '',
      'Ctrl-C stops all nodes and keeps the data.',
      '',
    ];
    printLines(this.#output, lines);
  }

  /** Called when the sharded keyspace serves. */
  keyspaceReady(name: string, places: readonly NodePlace[]): void {
    const { isJson, commandName } = this.#options;
    if (isJson) {
      printJson(this.#output, { time: new Date().toISOString(), event: 'keyspace', name });
      return;
    }
    const commands = [`get user/7 --keyspace ${name}`, `keyspace locate ${name} user/7`, `keyspace describe ${name}`];
    printLines(this.#output, [
      `The sharded keyspace ${name} is ready. A node that you add gets a part of it. Try:`,
      ...commands.map((words) => `  ${commandName} ${words} ${endpointsOf(places)}`),
      `  ${places[0]?.url}/ui/#keyspaces?keyspace=${name} in a browser`,
      '',
    ]);
  }

  event(event: DemoEvent): void {
    if (this.#options.isJson) printJson(this.#output, { time: new Date().toISOString(), ...event });
    // The table already shows the roles of the first nodes, and a demo ends if no node can start.
    else if (this.#isReady || !['member', 'allDown'].includes(event.event)) this.#stamped(describeEvent(event));
  }

  /** Prints a message about the demo itself. */
  note(text: string): void {
    if (!this.#options.isJson) this.#stamped(text);
  }

  #stamped(text: string): void {
    printLine(this.#output, `${new Date().toTimeString().slice(0, 8)}  ${text}`);
  }
}

/** All nodes, because any of them may be down when the command is run. */
function endpointsOf(nodes: readonly { readonly url: string }[]): string {
  return nodes.map(({ url }) => `-e ${new URL(url).port}`).join(' ');
}
