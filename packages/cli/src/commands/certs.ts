/** `kvorum certs`: creates a certificate authority (CA), and certificates for nodes and clients. Works offline. */
import { integer } from '@kvorum/server/options/option-kinds.js';
import { optionTable } from '@kvorum/server/options/option-table.js';
import { Command, InvalidArgumentError, Option } from 'commander';
import {
  AUTHORITY_DAYS_DEFAULT,
  CERTIFICATE_DAYS_DEFAULT,
  type Made,
  makeAuthority,
  makeCertificates,
} from '../certs/make.js';
import { checkName, nodeNames, type NodeNames, parseNode } from '../certs/names.js';
import { FOLDER_DEFAULT, nextSteps } from '../certs/next-steps.js';
import { usageError } from '../command-error.js';
import { formatTable, printJson, printLines } from '../output.js';
import type { Terminal } from '../terminal.js';
import { showCertificateCommand } from './certs-show.js';
import { numberOption } from './client-flags.js';

interface MakeFlags {
  readonly out: string;
  readonly clusterName: string;
  readonly days: number;
  readonly force?: boolean;
  readonly json?: boolean;
}

interface CreateFlags extends MakeFlags {
  readonly node?: readonly NodeNames[];
  readonly client?: readonly string[];
}

/** A hundred years. */
const CERTIFICATE_DAYS_MAX = 36_500;
const daysKind = integer(1, CERTIFICATE_DAYS_MAX, 'count');

export function certsCommand(terminal: Terminal): Command {
  return new Command('certs')
    .summary('create certificates for TLS')
    .description(
      'Creates your own certificate authority (CA), and certificates for nodes and clients. All are PEM files in one folder that only you can read. Existing keys are replaced only with --force.',
    )
    .addHelpText('after', `\nExamples:${CREATE_EXAMPLES}`)
    .addCommand(createCommand(terminal))
    .addCommand(authorityCommand(terminal))
    .addCommand(nodeCommand(terminal))
    .addCommand(clientCommand(terminal))
    .addCommand(showCertificateCommand(terminal));
}

const CREATE_EXAMPLES = `
  kvorum certs create --node node-1=10.0.0.1,host1 --node node-2=10.0.0.2,host2 --client admin
  kvorum certs create --node 'all-pods=*.kvorum-peers.default.svc' --client admin --cluster-name orders`;

function createCommand(terminal: Terminal): Command {
  const gatherNodes = (text: string, before: readonly NodeNames[] = []): NodeNames[] => [...before, parseNode(text)];
  const gatherNames = (text: string, before: readonly string[] = []): string[] => [...before, checkName(text)];
  const command = new Command('create')
    .description('Creates all certificates for a cluster, and the CA if the folder has none.')
    .addOption(
      new Option(
        '--node <name=hosts>',
        'create <name>.crt and <name>.key for a node with these IP addresses and DNS names, separated by commas; repeatable',
      ).argParser(gatherNodes),
    )
    .addOption(
      new Option('--client <name>', 'create <name>.crt and <name>.key for a client; repeatable').argParser(gatherNames),
    );
  return addMakeFlags(command, CERTIFICATE_DAYS_DEFAULT)
    .addHelpText('after', `\nExamples:${CREATE_EXAMPLES}`)
    .action(async (flags: CreateFlags) => {
      const { node = [], client = [] } = flags;
      if (node.length + client.length === 0) {
        throw usageError(
          'nothing to create: add --node or --client',
          'For example: kvorum certs create --node node-1=10.0.0.1 --client admin',
        );
      }
      await make(terminal, command, node, client);
    });
}

function authorityCommand(terminal: Terminal): Command {
  const command = new Command('ca').description(
    'Creates only a CA. With --force, replaces an existing CA, and keeps its files as ca-old-N; then all nodes and clients need new certificates.',
  );
  return addMakeFlags(command, AUTHORITY_DAYS_DEFAULT)
    .addHelpText('after', '\nExamples:\n  kvorum certs ca --out certs\n  kvorum certs ca --days 1825')
    .action(async (flags: MakeFlags) => {
      printResult(terminal, flags, [await makeAuthority(orderOf(flags))]);
    });
}

function nodeCommand(terminal: Terminal): Command {
  const command = new Command('node')
    .description(
      'Creates a certificate for one node, signed by the existing CA. With --force, renews the certificate of a node.',
    )
    .argument('<name>', 'name of the node; the files are <name>.crt and <name>.key')
    .argument(
      '[hosts...]',
      'IP addresses and DNS names of the node (default: those of its old certificate, or <name>)',
    );
  return addMakeFlags(command, CERTIFICATE_DAYS_DEFAULT)
    .addHelpText(
      'after',
      '\nExamples:\n  kvorum certs node node-4 10.0.0.4 host4.example.com\n  kvorum certs node node-1 --force',
    )
    .action((name: string, hosts: readonly string[]) => make(terminal, command, [nodeNames(name, hosts)], []));
}

function clientCommand(terminal: Terminal): Command {
  const command = new Command('client')
    .description(
      'Creates a certificate for a client: an application or a person. The certificate is not valid for nodes.',
    )
    .argument('<name>', 'name of the client, as in its certificate; the files are <name>.crt and <name>.key');
  return addMakeFlags(command, CERTIFICATE_DAYS_DEFAULT)
    .addHelpText('after', '\nExamples:\n  kvorum certs client admin\n  kvorum certs client billing --days 30')
    .action((name: string) => make(terminal, command, [], [checkName(name)]));
}

function addMakeFlags(command: Command, daysDefault: number): Command {
  const clusterName = new Option('--cluster-name <name>', 'name of the cluster: the option clusterName of the nodes')
    .default(optionTable.clusterName.default)
    .argParser((text: string) => {
      const read = optionTable.clusterName.kind.read(text);
      if (read === undefined) throw new InvalidArgumentError(`Allowed: ${optionTable.clusterName.kind.allowed}.`);
      return read.value;
    });
  return command
    .option('--out <folder>', 'folder for the files', FOLDER_DEFAULT)
    .addOption(numberOption('--days <n>', 'days until the certificate expires', daysKind).default(daysDefault))
    .addOption(clusterName)
    .option('--force', 'replace existing files; only kvorum certs ca replaces the CA')
    .option('--json', 'print JSON');
}

async function make(
  terminal: Terminal,
  command: Command,
  nodes: readonly NodeNames[],
  clients: readonly string[],
): Promise<void> {
  const flags = command.opts<MakeFlags>();
  const isClusterGiven = command.getOptionValueSource('clusterName') !== 'default';
  printResult(terminal, flags, await makeCertificates({ ...orderOf(flags), isClusterGiven, nodes, clients }));
}

function orderOf({ out, clusterName, days, force }: MakeFlags): Parameters<typeof makeAuthority>[0] {
  return { folder: out, clusterName, days, isForced: force === true };
}

function printResult({ stdout, commandName }: Terminal, flags: MakeFlags, made: readonly Made[]): void {
  const { out: folder, json } = flags;
  if (json === true) {
    printJson(stdout, { made });
    return;
  }
  const rows = made.map(({ kind, certificate, key, until, hosts }) => [
    kind,
    certificate,
    key,
    until.toISOString().slice(0, 10),
    hosts.join(', '),
  ]);
  printLines(stdout, formatTable(['FOR', 'CERTIFICATE', 'KEY', 'UNTIL', 'NAMES'], rows));
  printLines(stdout, nextSteps(made, { folder, commandName }));
}
