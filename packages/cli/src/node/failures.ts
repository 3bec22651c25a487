/** Converts errors of a node, at start or later, to messages with a solution and an exit code. */
import { systemWords } from '@kvorum/protocol';
import { resourceErrorOf } from '@kvorum/server/internal/env/resource-error.js';
import type { ResolvedNodeOptions } from '@kvorum/server/options/node-options.js';
import { OptionError } from '@kvorum/server/options/option-error.js';
import { flagOf, showOption } from '@kvorum/server/options/option-table.js';
import { CommandError } from '../command-error.js';
import { locate, type Settings } from '../config/settings.js';
import type { ExitName } from '../exit-codes.js';
import { toCommandError } from '../output.js';

/** Exit codes for errors at start. */
const startExits: Readonly<Record<string, ExitName>> = {
  EADDRINUSE: 'cannotStart',
  EACCES: 'cannotStart',
  EPERM: 'cannotStart',
  EADDRNOTAVAIL: 'cannotStart',
  ENOTFOUND: 'cannotStart',
  INVALID_ARGUMENT: 'cannotStart',
  WAL_VERSION: 'cannotStart',
  JOIN_REFUSED: 'cannotStart',
  GOSSIP_ADDRESS: 'cannotStart',
  EAI_AGAIN: 'cannotStart',
  DATA_DIR_LOCKED: 'cannotStart',
  DATA_DIR_NEWER_FORMAT: 'cannotStart',
  DATA_DIR_OTHER_NODE: 'cannotStart',
  DATA_DIR_OTHER_CLUSTER: 'cannotStart',
  DATA_DIR_FOREIGN: 'cannotStart',
  // The systemd unit does not restart after this code. A copy that tries again and again gets in when its original stops.
  DATA_DIR_COPY: 'dataDamaged',
  DATA_DIR_DAMAGED: 'dataDamaged',
  DATA_DIR_UNUSABLE: 'cannotStart',
  OPEN_FILES_LIMIT: 'cannotStart',
};

/** Exit codes for each kind of `NodeFailedError`. */
const failureExits: Readonly<Record<string, ExitName>> = {
  disk: 'diskFailed',
  damaged: 'dataDamaged',
  corrupt: 'dataDamaged',
  identityRefused: 'identityRefused',
  tooOld: 'cannotStart',
  internal: 'internal',
};

const hints: Readonly<Record<string, string>> = {
  EACCES: 'Choose a port above 1023, or give kvorum the capability CAP_NET_BIND_SERVICE.',
  DATA_DIR_LOCKED: 'Stop the process that uses the directory, or choose another directory with --data-dir.',
  DATA_DIR_NEWER_FORMAT: 'Start the newer version of kvorum that wrote the data.',
  DATA_DIR_COPY: 'Keep Docker or any other supervisor from starting this copy again.',
  WAL_VERSION: 'Start the newer version of kvorum that wrote the data.',
  DATA_DIR_OTHER_NODE: 'Start the node with the --node-id that the directory belongs to, or choose another --data-dir.',
  DATA_DIR_OTHER_CLUSTER: 'Check --cluster-name and --peers, or choose another --data-dir.',
  dataDamaged:
    'Do not delete the data directory.\nIf there are other nodes: start this node with --join OTHER-NODE, or with its usual --peers. It copies their data.\nIf the disk may be broken: also use a new --data-dir on another disk.\nIf this is the only node: kvorum restore BACKUP --data-dir NEW-DIR',
  identityRefused:
    'Start the node again: it joins as a new node.\nIf it is refused again: put back its data directory exactly as it was at its last stop. An older copy can lose writes.\nIf you have no such copy: run kvorum backup on a running node, and kvorum restore to create a new cluster.\nIf most nodes have lost their data: run kvorum health on a running node, which says what can be saved.',
  tooOld: 'Start the version of kvorum that the other nodes run. The data is intact.',
  dataGone:
    'Restore the directory, or mount its disk, before you start the node again. Otherwise the node starts without data.',
  diskFailed: 'Check the disk (dmesg, smartctl), then start the node again: it recovers from its write-ahead log.',
};

/** Explains an error of `startNode`. */
export function explainStartError(error: unknown, { node: options, origins }: Settings): CommandError {
  if (error instanceof CommandError) return error;
  if (error instanceof OptionError) {
    const message = error.problems.map((problem) => locate(origins, problem)).join('\n');
    return new CommandError('usage', message, { code: error.code, cause: error });
  }
  const { code, kind, message, name } = partsOf(error);
  const listening = listenFailureOf(error);
  if (listening !== undefined) return explainListening(listening, message, options, error);
  if (kind !== undefined && failureExits[kind] !== undefined) return explainNodeFailure(error);
  const exit = startExits[code] ?? exitByName(name, code);
  if (exit === 'internal') return toCommandError(error);
  return new CommandError(exit, `the node cannot start: ${message}`, {
    code,
    cause: error,
    hint: hints[code] ?? hints[exit],
  });
}

/** Explains why a running node failed (its `closed` rejected). */
export function explainNodeFailure(error: unknown): CommandError {
  const { code, kind, message, name } = partsOf(error);
  const exit = failureExits[kind ?? ''] ?? exitByName(name, code);
  if (exit === 'internal') return toCommandError(error);
  // These errors already say what to do, and the disk is fine.
  const ownHint = resourceErrorOf(error) === undefined ? (hints[kind ?? ''] ?? hints[exit]) : undefined;
  const isGone = error instanceof Error && partsOf(error.cause).code === 'ENOENT';
  const hint = isGone ? hints['dataGone'] : ownHint;
  return new CommandError(exit, `the node stopped: ${message}`, {
    code,
    cause: error,
    hint,
  });
}

function exitByName(name: string, code: string): ExitName {
  if (name === 'DiskError') return 'diskFailed';
  if (/DAMAGED|CORRUPT/.test(code)) return 'dataDamaged';
  return /IDENTITY/.test(code) ? 'identityRefused' : 'internal';
}

const listenHints: Readonly<Record<string, string>> = {
  EADDRINUSE: 'Stop the program that uses the port, or choose another port',
  EADDRNOTAVAIL: 'Choose an address of this machine',
  ENOTFOUND: 'Check the host name, or choose an address of this machine',
  EAI_AGAIN: 'Check the host name, or choose an address of this machine',
};

/** The system error that kept a port from opening, found in the error or its causes. */
function listenFailureOf(error: unknown): string | undefined {
  if (!(error instanceof Error)) return undefined;
  const { code } = partsOf(error);
  return listenHints[code] === undefined ? listenFailureOf(error.cause) : code;
}

function explainListening(code: string, message: string, options: ResolvedNodeOptions, cause: unknown): CommandError {
  const details = { code, cause };
  const hint = listenHints[code] ?? '';
  const option = listenerNamed(message, options);
  if (option === undefined) {
    const flags = `${flagOf('clientAddress')}, ${flagOf('peerAddress')} or ${flagOf('gossipAddress')}`;
    return new CommandError('cannotStart', `the node cannot start: ${message}`, {
      ...details,
      hint: `${hint} with ${flags}.`,
    });
  }
  const address = showOption(options, option);
  const port = options[option]?.port;
  const fields = { option, port };
  if (code !== 'EADDRINUSE') {
    const words = `cannot listen on ${address} (option ${flagOf(option)}): ${systemWords(code)}`;
    return new CommandError('cannotStart', words, { ...details, hint: `${hint} with ${flagOf(option)}.`, fields });
  }
  return new CommandError('cannotStart', `port ${port} (option ${flagOf(option)}) is in use by another program`, {
    ...details,
    hint: `${hint}, for example ${flagOf(option)} ${suggest(address)}.`,
    fields,
  });
}

const listenerNames = ['clientAddress', 'peerAddress', 'gossipAddress'] as const;
type ListenerName = (typeof listenerNames)[number];

/**
 * The option with the address in the message: the whole address, or else its port, because a system may name the host
 * differently.
 */
function listenerNamed(message: string, options: ResolvedNodeOptions): ListenerName | undefined {
  const names = listenerNames.filter((name) => options[name] !== undefined);
  const tells = (part: string): boolean => {
    const at = message.indexOf(part);
    return at !== -1 && !/^\d/.test(message.slice(at + part.length));
  };
  return (
    names.find((name) => tells(showOption(options, name))) ?? names.find((name) => tells(`:${options[name]?.port}`))
  );
}

function suggest(address: string): string {
  return address.replace(/:(\d+)$/, (_, port: string) => `:${Math.min(65_535, Number(port) + 10)}`);
}

function partsOf(error: unknown): { code: string; kind: string | undefined; message: string; name: string } {
  if (!(error instanceof Error)) return { code: '', kind: undefined, message: String(error), name: '' };
  const code = 'code' in error && typeof error.code === 'string' ? error.code : '';
  const kind = 'kind' in error && typeof error.kind === 'string' ? error.kind : undefined;
  return { code, kind, message: error.message, name: error.name };
}
