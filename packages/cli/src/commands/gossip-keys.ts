/**
 * `kvorum gossip-keys`: manages the keys that encrypt gossip. Keys are read from a file or stdin, because other users
 * can see the arguments of a process.
 */
import { randomBytes } from 'node:crypto';
import { contentForPath } from '@kvorum/server/options/file-content.js';
import { Command } from 'commander';
import { askGossipKeys, type GossipKeyRequest, type SeenGossipKeys } from '../client/gossip-keys.js';
import { CommandError, wordsOf } from '../command-error.js';
import { readInput, readSmallFile } from '../input.js';
import { formatTable, printJson, printLine, printLines } from '../output.js';
import type { Terminal } from '../terminal.js';
import { addClientFlags, type ClientFlags } from './client-flags.js';

interface ChangeFlags extends ClientFlags {
  readonly force?: boolean;
}

/** The largest key file. */
const FILE_BYTES_MAX = 65_536;

const EXAMPLES = `
Examples:
  (umask 077; kvorum gossip-keys generate > new.key)
  kvorum gossip-keys rotate new.key
  kvorum gossip-keys list`;

export function gossipKeysCommand(terminal: Terminal): Command {
  return new Command('gossip-keys')
    .summary('show and change the keys that encrypt gossip')
    .description(
      'To replace the key of a running cluster: kvorum gossip-keys rotate. It runs install, use and remove, which you can also run one by one. Keys are shown only as fingerprints.',
    )
    .addHelpText('after', EXAMPLES)
    .addCommand(generateCommand(terminal))
    .addCommand(listCommand(terminal))
    .addCommand(
      keyCommand(terminal, 'rotate', 'replace the key on all nodes').description(
        'Installs the new key on all nodes, switches them to it, then removes the old key. Gossip is not interrupted. If a node does not respond, the command stops; run the same command again to continue.',
      ),
    )
    .addCommand(keyCommand(terminal, 'install', 'add a key to all nodes, without encrypting with it yet'))
    .addCommand(fingerprintCommand(terminal, 'use', 'switch all nodes to an installed key'))
    .addCommand(fingerprintCommand(terminal, 'remove', 'remove a key from all nodes'));
}

function generateCommand(terminal: Terminal): Command {
  return new Command('generate')
    .summary('print a new key')
    .description(
      'Prints 32 random bytes as base64, for the option gossipKeysFile and for kvorum gossip-keys rotate. Needs no node.',
    )
    .option('--json', 'print JSON')
    .addHelpText('after', '\nExample:\n  (umask 077; kvorum gossip-keys generate > new.key)')
    .action((flags: { readonly json?: boolean }) => {
      const key = randomBytes(32).toString('base64');
      if (flags.json === true) printJson(terminal.stdout, { key });
      else printLine(terminal.stdout, key);
    });
}

function listCommand(terminal: Terminal): Command {
  const command = new Command('list')
    .summary("list each node's keys")
    .description(
      'Lists the fingerprints of the gossip keys on each node. Exit code 1 if a node does not answer, or if the nodes have different keys.',
    );
  return addClientFlags(command, 'time limit for the answers of the nodes')
    .addHelpText('after', '\nExample:\n  kvorum gossip-keys list')
    .action(async (flags: ClientFlags) => {
      const { isSame } = await ask(terminal, flags, {});
      if (isSame) return;
      throw new CommandError('failed', 'the nodes have different gossip keys', {
        code: 'DIFFERENT_KEYS',
        hint: 'If a key change was interrupted, run its command again.',
      });
    });
}

function keyCommand(terminal: Terminal, verb: 'install' | 'rotate', summary: string): Command {
  const command = changeCommand(verb, summary).argument(
    '<file>',
    'file whose first line is the new key, or "-" for stdin',
  );
  return addChangeFlags(command)
    .addHelpText('after', `\nExample:\n  kvorum gossip-keys ${verb} new.key`)
    .action(async (file: string, { force: isForced, ...flags }: ChangeFlags) => {
      const keys = file === '-' ? await readInput(terminal, FILE_BYTES_MAX) : readKeyFile(file);
      await ask(terminal, flags, { verb, keys, isForced });
    });
}

function fingerprintCommand(terminal: Terminal, verb: 'use' | 'remove', summary: string): Command {
  const command = changeCommand(verb, summary).argument(
    '<fingerprint>',
    'fingerprint of the key, from kvorum gossip-keys list',
  );
  return addChangeFlags(command)
    .addHelpText('after', `\nExample:\n  kvorum gossip-keys ${verb} 5f1c20e88a3d`)
    .action(async (fingerprint: string, { force: isForced, ...flags }: ChangeFlags) => {
      if (/^[0-9a-f]{12}$/.test(fingerprint)) {
        await ask(terminal, flags, { verb, fingerprint, isForced });
        return;
      }
      // Not repeated in the message, because it may be a key.
      const allowed = '12 hex digits, from kvorum gossip-keys list';
      const fields = { field: 'fingerprint', allowed };
      throw new CommandError('usage', `not a fingerprint; allowed: ${allowed}`, {
        code: 'INVALID_ARGUMENT',
        fields,
      });
    });
}

/** The summary, as a sentence, is also the description. */
function changeCommand(verb: string, summary: string): Command {
  return new Command(verb).summary(summary).description(`${summary.replace(/^./, (first) => first.toUpperCase())}.`);
}

function addChangeFlags(command: Command): Command {
  const forced = 'skip nodes that do not respond';
  return addClientFlags(command, 'time limit for the whole change (default: 60s)').option('--force', forced);
}

function readKeyFile(path: string): Uint8Array {
  try {
    return readSmallFile(path, FILE_BYTES_MAX);
  } catch (error) {
    const likeness = contentForPath(path);
    if (likeness !== undefined) {
      const message = `expected the path of a file, or "-" for stdin, but got what looks like ${likeness} itself (not shown)`;
      throw new CommandError('usage', message, { code: 'INVALID_ARGUMENT' });
    }
    throw new CommandError('usage', `cannot read ${path} (${wordsOf(error)})`, {
      code: 'INVALID_ARGUMENT',
      cause: error,
    });
  }
}

/** Prints the keys of all nodes after the request. */
async function ask(terminal: Terminal, flags: ClientFlags, request: GossipKeyRequest): Promise<SeenGossipKeys> {
  const { shown, raw } = await askGossipKeys(terminal, flags, request);
  if (flags.json === true) printJson(terminal.stdout, raw);
  else printLines(terminal.stdout, describe(shown));
  return shown;
}

const EXTRAS_ADVICE =
  'ONLY IN OPTIONS: the node accepts these keys because they are in its options, but no node encrypts with them. If a key is new, switch to it with kvorum gossip-keys rotate. If it is old, remove it from the options.';

const header = ['NODE', 'PEER', 'ENCRYPTS WITH', 'ALSO ACCEPTS', 'ONLY IN OPTIONS'];

function describe({ nodes }: SeenGossipKeys): readonly string[] {
  const rows = nodes.map(({ nodeId, peerAddress, keys, extras, error }) => {
    const [writes = '-', ...others] = keys;
    const cells = error === undefined ? [writes, listed(others), listed(extras)] : ['no answer'];
    return [String(nodeId), peerAddress, ...cells];
  });
  const silent = nodes.flatMap(({ nodeId, error }) => (error === undefined ? [] : [`node ${nodeId}: ${error}`]));
  const advice = nodes.some(({ extras }) => extras.length > 0) ? [EXTRAS_ADVICE] : [];
  const words = [...silent, ...advice];
  return [...formatTable(header, rows), ...(words.length === 0 ? [] : ['', ...words])];
}

function listed(keys: readonly string[]): string {
  return keys.length === 0 ? '-' : keys.join(', ');
}
