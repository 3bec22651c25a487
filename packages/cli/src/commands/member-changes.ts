/** `kvorum promote`, `demote`, `unpin`, `remove`, `leave` and `transfer-leader`: changes for a single node. */
import { nodeIdMax } from '@kvorum/server/options/option-table.js';
import { integer } from '@kvorum/server/options/option-kinds.js';
import { Command } from 'commander';
import { changeCluster } from '../client/cluster.js';
import { askRoom, drainNode, hasKeyspaces } from '../client/drain.js';
import { readEndpoints } from '../client/endpoint.js';
import { CommandError } from '../command-error.js';
import { printJson, printLine } from '../output.js';
import type { Terminal } from '../terminal.js';
import { addClientFlags, type ClientFlags, numberReader } from './client-flags.js';

interface Verb {
  readonly name: string;
  readonly summary: string;
  readonly description: string;
  /** Whether the node argument is optional. It then defaults to the node that receives the request. */
  readonly isNodeOptional?: true;
  /** Whether the node's replicas of keyspaces move to other nodes. */
  readonly drains?: true;
  /** The message when it is done. */
  readonly done: (node: string) => string;
  readonly examples: readonly string[];
}

const verbs: readonly Verb[] = [
  {
    name: 'promote',
    summary: 'make a learner a voter, and pin it in that role',
    description:
      'Makes the node a voter as soon as it has caught up. The node then stays a voter until kvorum demote or kvorum unpin.',
    done: (node) => `${node} is a voter`,
    examples: ['promote 4'],
  },
  {
    name: 'demote',
    summary: 'make a voter a learner, and pin it in that role',
    description:
      'Makes the node a learner as soon as another node can be a voter in its place, and moves its replicas of keyspaces to other nodes. The node then stays a learner, without such replicas, until kvorum promote or kvorum unpin.',
    drains: true,
    done: (node) => `${node} is a learner`,
    examples: ['demote 2'],
  },
  {
    name: 'unpin',
    summary: "let the cluster choose a node's role again",
    description:
      'After kvorum promote or kvorum demote, a node is pinned in its role. This command lets the cluster decide again whether the node is a voter. A node with --role learner stays a learner.',
    done: (node) => `from now on, the cluster chooses whether ${node} is a voter`,
    examples: ['unpin 2'],
  },
  {
    name: 'remove',
    summary: 'remove a node that is down for good',
    description:
      'Removes a lost node for good: it can never join again with its old data. If the node still runs, use kvorum leave.',
    drains: true,
    done: (node) => `${node} was removed`,
    examples: ['remove 3'],
  },
  {
    name: 'leave',
    summary: 'remove a running node gracefully and permanently',
    description:
      'Removes a running node from the cluster for good and stops it, after other nodes have taken over its roles and its replicas of keyspaces. It is refused if one of them would become more than 90 % full. To stop a node only for a while, end its process instead (Ctrl-C or SIGTERM). Without NODE, the node at --endpoint leaves.',
    isNodeOptional: true,
    drains: true,
    done: (node) => `${node} has left`,
    examples: ['leave 3', 'leave --endpoint 10.0.0.3:2379', 'leave --cancel 3'],
  },
  {
    name: 'transfer-leader',
    summary: 'make another node the leader',
    description:
      'Transfers leadership to the node, for example before maintenance on the current leader. Clients see at most a brief pause. A node that is far from the others keeps this leadership until the next election.',
    done: (node) => `${node} is the leader`,
    examples: ['transfer-leader 2'],
  },
];

const readNode = numberReader(integer(1, nodeIdMax, 'count'));

/** The commands in the order of the help. */
export function memberChangeCommands(terminal: Terminal): readonly Command[] {
  return verbs.map((verb) => memberChangeCommand(terminal, verb));
}

function memberChangeCommand(terminal: Terminal, verb: Verb): Command {
  const { name, summary, description, isNodeOptional, drains, done, examples } = verb;
  const command = new Command(name)
    .summary(summary)
    .description(description)
    .argument(isNodeOptional ? '[node]' : '<node>', 'id of the node, from kvorum members', readNode);
  if (name === 'leave') command.option('--cancel', 'keep a node that is leaving');
  return addClientFlags(
    command,
    `how long to wait for the result; after that, the change continues in the background (default: 30s${drains ? ', or as long as replicas move' : ''})`,
  )
    .addHelpText('after', ['', 'Examples:', ...examples.map((example) => `  kvorum ${example}`)].join('\n'))
    .action(async (node: number | undefined, flags: ClientFlags & { readonly cancel?: boolean }) => {
      if (node === undefined) requireOneEndpoint(name, readEndpoints(flags, terminal.env).length);
      const who = node === undefined ? 'the node' : `node ${node}`;
      const answer = flags.cancel
        ? await changeCluster(terminal, flags, 'cancel-leave', { node })
        : await change(terminal, flags, verb, node);
      if (flags.json === true) printJson(terminal.stdout, answer);
      else printLine(terminal.stdout, flags.cancel ? `${who} stays in the cluster` : done(who));
    });
}

async function change(terminal: Terminal, flags: ClientFlags, { name, drains }: Verb, node: number | undefined) {
  // Only for the notes. The change itself reports a lack of room, and any failure.
  if (drains && name !== 'remove')
    await askRoom(terminal, flags, node === undefined ? [] : [node]).catch((error: unknown) => {
      if (!(error instanceof CommandError)) throw error;
    });
  return drains && (await hasKeyspaces(terminal, flags))
    ? drainNode(terminal, flags, name, node)
    : changeCluster(terminal, flags, name, { node, timeout: flags.timeout });
}

/** With several endpoints, any of them could answer. */
function requireOneEndpoint(verb: string, count: number): void {
  if (count === 1) return;
  const allowed = 'the id of a node, or a single endpoint';
  const message = `give the id of the node: kvorum ${verb} NODE. It can be omitted only with one endpoint, but there are ${count}`;
  throw new CommandError('usage', message, { code: 'INVALID_ARGUMENT', fields: { field: 'node', allowed } });
}
