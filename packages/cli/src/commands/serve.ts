/** `kvorum serve`, `kvorum join` and `kvorum dev`: run a node in this process. */
import { Command, Option } from 'commander';
import { TUNED_NODE_MAX } from '../config/process-options.js';
import { requireConfig } from '../config/read-config.js';
import { settingNames } from '../config/setting-rows.js';
import type { Settings } from '../config/settings.js';
import { exitCodesHelp } from '../exit-codes.js';
import { createLog } from '../node/log.js';
import type { NodeHandle } from '../node/node-handle.js';
import { runNode } from '../node/run-node.js';
import { listenForStop } from '../node/stop-requests.js';
import { printJson, printLine } from '../output.js';
import type { Terminal } from '../terminal.js';
import type { CommandDeps } from './command-deps.js';
import { addSettingFlags } from './setting-flags.js';

/** Flags that are not settings. */
interface ServeFlags {
  readonly config?: string;
  readonly json?: boolean;
  /** The directory of the demo that runs this node. */
  readonly supervised?: string | true;
  readonly memory?: boolean;
  readonly [setting: string]: unknown;
}

export function serveCommand(deps: CommandDeps): Command {
  const command = new Command('serve')
    .summary('run a node')
    .description('Runs one node of a cluster in this process, until SIGTERM or Ctrl-C.')
    .option('--config <path>', 'YAML file with options (or KVORUM_CONFIG)')
    .option('--json', 'same as --log-format json; the start message is JSON, too')
    .addOption(new Option('--supervised [dir]').hideHelp());
  addSettingFlags(command, settingNames);
  return command.addHelpText('after', SERVE_HELP).action(async (flags: ServeFlags) => {
    deps.exitWith(await serve(deps, flags, {}));
  });
}

/** Options for finding a cluster, which `join` sets itself. */
const waysIn: ReadonlySet<string> = new Set(['join', 'peers', 'bootstrap', 'bootstrapExpect']);

export function joinCommand(deps: CommandDeps): Command {
  const command = new Command('join')
    .summary('run a node that joins a cluster')
    .description(
      'Runs a node that joins a cluster, until SIGTERM or Ctrl-C. The address of any one member is enough; the new node gets its id from the cluster. Use the same command to restart the node. Same as kvorum serve --join.',
    )
    .argument(
      '<address...>',
      'gossip address (default port 7946) of any node of the cluster: host, host:port, dns://name or dns+srv://name',
    )
    .option('--config <path>', 'YAML file with options (or KVORUM_CONFIG)')
    .option('--json', 'same as --log-format json; the start message is JSON, too');
  addSettingFlags(
    command,
    settingNames.filter((name) => !waysIn.has(name)),
  );
  return command.addHelpText('after', JOIN_HELP).action(async (join: readonly string[], flags: ServeFlags) => {
    deps.exitWith(await serve(deps, { ...flags, join }, {}));
  });
}

export function devCommand(deps: CommandDeps): Command {
  const command = new Command('dev')
    .summary('run a single node for development')
    .description('Runs a cluster of one node in this process, with its data in .kvorum/dev.')
    .option('--memory', 'keep data only in memory (same as --storage memory)')
    .option('--json', 'same as --log-format json; the start message is JSON, too');
  const names = ['clientAddress', 'peerAddress', 'dataDir', 'storage', 'demoRoutes', 'logLevel', 'logFormat'] as const;
  const { dataDir, peerAddress, logLevel } = devDefaults;
  addSettingFlags(command, names, { dataDir, peerAddress, logLevel });
  return command.addHelpText('after', DEV_HELP).action(async (flags: ServeFlags) => {
    const storage = flags.memory === true ? { storage: 'memory' } : {};
    deps.exitWith(await serve(deps, { ...flags, ...storage }, devDefaults));
  });
}

const devDefaults = {
  dataDir: '.kvorum/dev',
  peerAddress: '127.0.0.1:0',
  walSegmentBytes: 8 * 1024 * 1024,
  logLevel: 'warn',
};

async function serve(deps: CommandDeps, flags: ServeFlags, defaults: Record<string, unknown>): Promise<number> {
  const { terminal } = deps;
  const { control, env } = terminal;
  control.outliveReaders();
  const { supervised } = flags;
  const isSupervised = supervised !== undefined;
  // Must come first: as PID 1 in a container, the process ignores signals until it has a listener.
  const requests = listenForStop(control, isSupervised);
  try {
    const isJson = flags.json === true;
    const given = { ...flags, ...(isJson ? { logFormat: 'json' } : {}) };
    const { settings, warnings } = await requireConfig({ flags: given, env, path: flags.config, defaults });
    const { logLevel, logFormat, tuneV8 } = settings.process;
    const log = await createLog(terminal.stderr, { level: logLevel, format: logFormat, isTty: terminal.isErrorTty });
    if (!tuneV8 && settings.origins.get('tuneV8')?.source === 'default')
      log.info(
        `V8's flags stay as they are above Node.js ${TUNED_NODE_MAX}; to save CPU and memory, try the option tuneV8`,
      );
    const startNode = await deps.loadStartServer({ tuneV8 });
    const onReady = (node: NodeHandle): void => printReady(terminal, node, settings, isJson);
    const runner =
      typeof supervised === 'string' ? (await import('../demo/demo-runner.js')).demoRunner(supervised) : undefined;
    return await runNode({ startNode, log, control, requests, onReady }, { settings, warnings, isSupervised, runner });
  } finally {
    requests.close();
  }
}

function printReady({ stdout, commandName }: Terminal, node: NodeHandle, settings: Settings, isJson: boolean): void {
  const { storage, dataDir, tlsCert } = settings.node;
  const { clientAddress, peerAddress } = node;
  const { nodeId } = node.status();
  // The node can't know when its cluster is ready.
  const isCluster = settings.node.peers.size > 1 || settings.node.join.length > 0;
  if (isJson) {
    printJson(stdout, { event: isCluster ? 'started' : 'ready', nodeId, clientAddress, peerAddress, storage, dataDir });
    return;
  }
  const place = storage === 'memory' ? 'data only in memory' : `data in ${dataDir}`;
  const scheme = tlsCert === undefined ? 'http' : 'https';
  const url = clientAddress === undefined ? 'no client port' : `${scheme}://${clientAddress}`;
  if (isCluster) {
    printLine(stdout, `kvorum node ${nodeId} has started: ${url}, ${place}; /readyz shows when the cluster is ready`);
    return;
  }
  printLine(stdout, `kvorum node ${nodeId} is ready: ${url}, ${place}`);
  if (clientAddress === undefined) return;
  const endpoint = settings.node.clientAddress?.port === 2379 ? '' : ` --endpoint ${clientAddress}`;
  printLine(stdout, `Try: ${commandName} put hello world${endpoint}${clientTlsFlags(settings)}`);
}

/**
 * The client's TLS flags for the example. The node doesn't know the client's files, so they have the names that `kvorum
 * certs` uses.
 */
function clientTlsFlags({ node: { tlsCert, tlsClientCa } }: Settings): string {
  if (tlsCert === undefined) return '';
  return tlsClientCa === undefined ? ' --ca ca.crt' : ' --ca ca.crt --cert CLIENT.crt --key CLIENT.key';
}

const SERVE_HELP = `
Flags override KVORUM_* variables, which override the --config file.
A duration is written like 500ms, 30s or 10m, a size like 64MiB.

Examples:
  kvorum serve --data-dir /var/lib/kvorum
  kvorum serve --config kvorum.yaml
  kvorum config check --config kvorum.yaml

For three machines in a trusted network, run this on each, with its own address
in the first two options. For other networks, see docs/production.md.
  kvorum serve --client-address 10.0.0.1:2379 --peer-address 10.0.0.1:2380 --join 10.0.0.1,10.0.0.2,10.0.0.3 --bootstrap-expect 3 --trust-network

The first Ctrl-C or SIGTERM finishes open requests and stops; the second stops
at once.

${exitCodesHelp()}`;

const JOIN_HELP = `
Examples:
  kvorum join 10.0.0.1 --client-address 10.0.0.4:2379 --peer-address 10.0.0.4:2380 --trust-network
  kvorum join dns://kvorum.internal --config kvorum.yaml
  kvorum members    (from another terminal) shows its progress

${exitCodesHelp()}`;

const DEV_HELP = `
Examples:
  kvorum dev
  kvorum dev --memory --client-address 127.0.0.1:0
  kvorum put hello world && kvorum get hello

${exitCodesHelp()}`;
