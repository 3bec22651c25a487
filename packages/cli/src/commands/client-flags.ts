/** Flags and arguments that client commands share. */
import { readMsWithUnit, TIMESTAMP_MIN } from '@kvorum/client/internal/base/quantity.js';
import { isKeyspaceName, keyspaceNamesAllowed } from '@kvorum/protocol';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { integer, type OptionKind } from '@kvorum/server/options/option-kinds.js';
import type { ConnectionFlags } from '../client/connection.js';
import { CommandError, usageError } from '../command-error.js';
import { KEYSPACE_VARIABLE, readVariable } from '../config/variables.js';
import type { Terminal } from '../terminal.js';

export interface ClientFlags extends ConnectionFlags {
  readonly json?: boolean;
}

/** Flags of commands for a single key. */
export interface KeyFlags extends ClientFlags {
  readonly base64?: boolean;
}

const timeoutKind = integer(100, 60_000, 'ms');
const revisionKind = integer(1, Number.MAX_SAFE_INTEGER, 'count');
const limitKind = integer(1, 1_000_000_000, 'count');
/** 100 years, the same limit as on the nodes. */
const TTL_MS_MAX = 3_155_760_000_000;

/** The flags of {@link addConnectionFlags}, and those for credentials, which `program.ts` reads before the action. */
export function addClientFlags(command: Command, what?: string): Command {
  return addConnectionFlags(command, what)
    .option('--user <name>', 'act as this user (KVORUM_USER; default: as after kvorum login)')
    .option('--password-file <file>', 'file with the password of --user (KVORUM_PASSWORD_FILE; default: a prompt)')
    .option('--token-file <file>', 'file with a token (KVORUM_AUTH_TOKEN_FILE, or the token in KVORUM_AUTH_TOKEN)');
}

/**
 * Adds `--endpoint`, `--endpoints`, the TLS flags, `--timeout` and `--json`.
 * @param what completes the description of `--timeout`
 */
export function addConnectionFlags(
  command: Command,
  what = 'time limit for the whole request, including retries (default: 10s)',
): Command {
  const gather = (part: string, before: string[] | undefined): string[] => [...(before ?? []), part];
  const endpoint = new Option(
    '-e, --endpoint <url>',
    'address of any node; repeatable (default: KVORUM_ENDPOINTS, else 127.0.0.1:2379)',
  ).argParser(gather);
  const endpoints = new Option('--endpoints <list>', 'several endpoints, separated by commas').argParser(gather);
  const timeout = numberOption('--timeout <duration>', `${what}; written like 500ms or 30s`, timeoutKind);
  return command
    .addOption(endpoint)
    .addOption(endpoints)
    .option('--ca <file>', "PEM file with the CA of the nodes' certificates; turns TLS on (KVORUM_CA)")
    .option('--cert <file>', 'PEM file with the client certificate; turns TLS on (KVORUM_CERT)')
    .option('--key <file>', 'PEM file with the key of --cert (KVORUM_KEY)')
    .option(
      '--server-name <name>',
      "host name to expect in the nodes' certificates, if it differs from the endpoint's (KVORUM_SERVER_NAME)",
    )
    .addOption(timeout)
    .option('--json', 'print JSON');
}

/** The flags of a command for keys, leases or locks: those of {@link addClientFlags}, and `--keyspace`. */
export function addDataFlags({ env }: Terminal, command: Command, what?: string): Command {
  command
    .option('--keyspace <name>', `the keyspace to use (default: ${KEYSPACE_VARIABLE}, else the keyspace "default")`)
    .hook('preAction', () => {
      const { keyspace: given } = command.opts<ClientFlags>();
      const name = given ?? readVariable(env, KEYSPACE_VARIABLE) ?? 'default';
      if (!isKeyspaceName(name)) throw wrongKeyspace(given === undefined ? KEYSPACE_VARIABLE : '--keyspace', name);
      command.setOptionValue('keyspace', name);
    });
  return addClientFlags(command, what);
}

function wrongKeyspace(setting: string, name: string): CommandError {
  const message = `${setting}: ${JSON.stringify(name)} is invalid; allowed: ${keyspaceNamesAllowed}`;
  const fields = { option: 'keyspace', allowed: keyspaceNamesAllowed };
  return new CommandError('usage', message, { code: 'INVALID_OPTION', fields });
}

/** For advice: `kvorum NAME`, followed by the keyspace of the running command if it needs one. */
export function sameKeyspace(name: string, { keyspace = 'default' }: ClientFlags): string {
  return keyspace === 'default' ? `kvorum ${name}` : `kvorum ${name} --keyspace ${keyspace}`;
}

/** For a key and a lease of different slots. */
export function leaseHint(flags: ClientFlags): string {
  return `To create a lease for a key: ${sameKeyspace('lease grant', flags)} 30s --for KEY`;
}

/** For messages, since the keyspace may come from a forgotten variable. Empty for the default one. */
export function inKeyspace({ keyspace = 'default' }: ClientFlags): string {
  return keyspace === 'default' ? '' : ` in the keyspace ${keyspace}`;
}

export function numberOption(flags: string, description: string, kind: OptionKind<number>): Option {
  return new Option(flags, description).argParser(numberReader(kind));
}

/** An option with a revision. */
export function revisionOption(flags: string, description: string): Option {
  return numberOption(flags, description, revisionKind);
}

/** An option with a number of keys. */
export function limitOption(flags: string, description: string): Option {
  return numberOption(flags, description, limitKind);
}

/** `--serializable`, for commands that read keys. */
export function serializableOption(): Option {
  return new Option(
    '--serializable',
    'read from the connected node without asking the leader: faster, but the data can be out of date',
  );
}

/** Adds `--base64`, for keys that are not text; see {@link readKey}. */
export function addKeyFlags(command: Command): Command {
  return command.option(
    '--base64',
    'KEY is base64; for binary keys, which kvorum ls prints as "base64:…" (the prefix is optional)',
  );
}

/** The bytes of a key argument. */
export function readKey(text: string, isBase64 = false): Uint8Array {
  const key = isBase64 ? readBase64(text) : Buffer.from(text, 'utf8');
  if (key.length > 0) return key;
  throw wrongKey('the key is empty; allowed: 1 to 65536 bytes');
}

/**
 * The argument of a command with `--prefix`. An empty one would mean all keys, and is more likely an unset variable.
 */
export function prefixText(text: string, flags: KeyFlags): string {
  if (flags.base64 === true) throw usageError('--prefix and --base64 cannot be combined');
  if (text !== '') return text;
  throw wrongKey(`the prefix must not be an empty string; to list all keys: ${sameKeyspace('ls', flags)}`);
}

/** Node.js skips invalid characters, which would give another key. */
function readBase64(text: string): Buffer {
  const encoded = text.replace(/^base64:/, '');
  const bytes = Buffer.from(encoded, 'base64');
  if (bytes.toString('base64').replace(/=+$/, '') === encoded.replace(/=+$/, '')) return bytes;
  throw wrongKey(
    `the key ${JSON.stringify(text)} is not base64; allowed with --base64: A-Z a-z 0-9 + / and = at the end`,
  );
}

function wrongKey(message: string): CommandError {
  return new CommandError('usage', message, { code: 'INVALID_ARGUMENT', fields: { field: 'key' } });
}

/** The ttl of a key or a lease in milliseconds. */
export function readTtl(text: string): number {
  const ttlMs = readMsWithUnit(text);
  if (ttlMs !== undefined && ttlMs >= 1 && ttlMs <= TTL_MS_MAX) return ttlMs;
  // With the usual advice alone, the user would append `ms`, and get 57 years.
  const advice = Number(text) > TIMESTAMP_MIN ? 'This looks like a timestamp: give the time from now on instead. ' : '';
  const allowed = 'a time from 1 ms to 100 years, with a unit, such as 500ms, 30s, 10m, 12h or 7d';
  throw new InvalidArgumentError(`${advice}Allowed: ${allowed}.`);
}

/** A ttl for the client, which would take 20800d for a timestamp if it got a plain number. */
export function readTtlText(text: string): string {
  return `${readTtl(text)}ms`;
}

export function readDelayText(text: string): string {
  return `${readDelay(text)}ms`;
}

/** A script may compute a delay of zero or less, which means now. */
export function readDelay(text: string): number {
  return readMsWithUnit(text) === 0 ? 0 : readTtl(text);
}

/** The id of a lease. */
export function readLease(text: string): bigint {
  const id = /^[0-9]{1,20}$/.test(text) ? BigInt(text) : 0n;
  if (id > 0n && id < 1n << 64n) return id;
  throw new InvalidArgumentError('Allowed: the id of a lease, from kvorum lease grant.');
}

/** Parses a number, and says what is allowed if it is wrong. */
export function numberReader(kind: OptionKind<number>): (text: string) => number {
  return (text) => {
    const result = kind.read(text);
    if (result === undefined) throw new InvalidArgumentError(`Allowed: ${kind.allowed}.`);
    return result.value;
  };
}
