/** Finds and reads the certificate files of client commands. */
import type { ClientTls } from '@kvorum/client';
import { tlsCodeOf } from '@kvorum/client/internal/base/errors.js';
import { readTlsPart } from '@kvorum/client/internal/base/tls.js';
import { contentForPath } from '@kvorum/server/options/file-content.js';
import { CommandError, wordsOf } from '../command-error.js';
import { PEM_FILE_BYTES_MAX, readSmallFile } from '../input.js';
import { readVariable, type Variables } from '../config/variables.js';

/** Paths of PEM files, and the name that servers must have. */
export interface TlsFlags {
  readonly ca?: string;
  readonly cert?: string;
  readonly key?: string;
  readonly serverName?: string;
}

/** Reads the files again on each call, because a watch may outlive its certificate. */
export type TlsSource = () => ClientTls;

const variables = {
  ca: 'KVORUM_CA',
  cert: 'KVORUM_CERT',
  key: 'KVORUM_KEY',
  serverName: 'KVORUM_SERVER_NAME',
} as const;
/** The variables of client commands besides KVORUM_ENDPOINTS. */
export const tlsVariables: readonly string[] = Object.values(variables);
const flagNames = { ca: '--ca', cert: '--cert', key: '--key', serverName: '--server-name' } as const;

type FileName = 'ca' | 'cert' | 'key';

/** A value, and the flag or variable that it came from. */
interface Given {
  readonly setting: string;
  readonly value: string;
}

export function givenTls(flags: TlsFlags, env: Variables): Record<keyof TlsFlags, Given | undefined> {
  const givenOf = (name: keyof TlsFlags): Given | undefined => {
    const flag = flags[name];
    if (flag !== undefined) return { setting: flagNames[name], value: flag };
    const value = readVariable(env, variables[name]);
    return value === undefined ? undefined : { setting: variables[name], value };
  };
  return { ca: givenOf('ca'), cert: givenOf('cert'), key: givenOf('key'), serverName: givenOf('serverName') };
}

/**
 * The files from flags or variables; undefined if none is set. Throws a usage error if only one of certificate and key
 * is set, or if a file can't be read.
 */
export function readTlsFlags(flags: TlsFlags, env: Variables): TlsSource | undefined {
  const { ca, cert, key, serverName } = givenTls(flags, env);
  if ([ca, cert, key, serverName].every((given) => given === undefined)) return undefined;
  if ((cert === undefined) !== (key === undefined)) {
    const missing = cert === undefined ? 'cert' : 'key';
    const { setting = '' } = cert ?? key ?? {};
    const other = setting.startsWith('--') ? flagNames[missing] : variables[missing];
    throw wrong(missing, `${setting} needs ${other}: set certificate and key together`);
  }
  const read = (): ClientTls => ({
    ca: readPem('ca', ca),
    cert: readPem('cert', cert),
    key: readPem('key', key),
    serverName: serverName?.value,
  });
  read();
  return read;
}

function readPem(name: FileName, given: Given | undefined): string | undefined {
  if (given === undefined) return undefined;
  const bytes = readBytes(name, given);
  try {
    return readTlsPart(name, bytes);
  } catch (error) {
    const fields = { option: name, tls: tlsCodeOf(error) };
    const message = `${given.setting}: cannot use ${given.value}: ${wordsOf(error)}`;
    throw new CommandError('usage', message, { code: 'INVALID_OPTION', fields });
  }
}

function readBytes(name: FileName, { setting, value: path }: Given): Buffer {
  try {
    return readSmallFile(path, PEM_FILE_BYTES_MAX);
  } catch (error) {
    // If the value is a key instead of a path, the message must not contain it.
    const likeness = contentForPath(path);
    if (likeness !== undefined) {
      throw wrong(
        name,
        `${setting} must be the path of a file, but the value looks like ${likeness} itself (not shown)`,
      );
    }
    throw wrong(name, `${setting}: cannot read ${path} (${wordsOf(error)})`, error);
  }
}

function wrong(option: string, message: string, cause?: unknown): CommandError {
  return new CommandError('usage', message, { code: 'INVALID_OPTION', fields: { option }, cause });
}
