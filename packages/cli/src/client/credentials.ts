/** Who a command says that it is. Flags come before variables, and these before a stored login (`logins.ts`). */
import { statSync } from 'node:fs';
import type { ClientOptions } from '@kvorum/client';
import { usageError } from '../command-error.js';
import { readVariable } from '../config/variables.js';
import { canPrompt, readPassword, readSecretFile } from '../secret-input.js';
import type { Terminal } from '../terminal.js';

export type Credentials = ({ readonly user: string; readonly password: string } | { readonly token: string }) & {
  /** Set if the secret is from a file. Call it after a refusal: it puts the file's present secret into this object. */
  readonly readAgain?: () => void;
};

export interface CredentialFlags {
  readonly user?: string;
  readonly passwordFile?: string;
  readonly tokenFile?: string;
}

export const credentialVariables = {
  user: 'KVORUM_USER',
  password: 'KVORUM_PASSWORD',
  passwordFile: 'KVORUM_PASSWORD_FILE',
  token: 'KVORUM_AUTH_TOKEN',
  tokenFile: 'KVORUM_AUTH_TOKEN_FILE',
} as const;

/** Call it once: it may ask for a password, and a file may be a pipe. Throws a usage error. */
export async function readCredentials(terminal: Terminal, flags: CredentialFlags): Promise<Credentials | undefined> {
  const { env } = terminal;
  const names = credentialVariables;
  if (flags.tokenFile !== undefined) {
    if ((flags.user ?? flags.passwordFile) !== undefined)
      throw usageError('--token-file cannot be combined with --user or --password-file');
    return tokenIn('--token-file', flags.tokenFile);
  }
  if ((flags.user ?? flags.passwordFile) === undefined) {
    const [token, path] = [readVariable(env, names.token), readVariable(env, names.tokenFile)];
    if (token !== undefined) return tokenOf(names.token, token);
    if (path !== undefined) return tokenIn(names.tokenFile, path);
  }
  const user = flags.user ?? readVariable(env, names.user);
  const file = flags.passwordFile ?? readVariable(env, names.passwordFile);
  if (user !== undefined && file !== undefined)
    return fromFile(file, () => ({ user, password: givenPassword(terminal, flags) ?? '' }));
  if (user !== undefined) return { user, password: await passwordOf(terminal, user, flags) };
  if (flags.passwordFile !== undefined) throw usageError(`--password-file needs --user or ${names.user}`);
  return undefined;
}

/** The password from flag or variables; undefined if they have none. */
export function givenPassword({ env }: Terminal, { passwordFile }: CredentialFlags): string | undefined {
  if (passwordFile !== undefined) return readSecretFile('--password-file', passwordFile);
  const file = readVariable(env, credentialVariables.passwordFile);
  if (file !== undefined) return readSecretFile(credentialVariables.passwordFile, file);
  // Not `readVariable`: spaces and quotes may belong to it.
  return env[credentialVariables.password] || undefined;
}

/**
 * Refuses what may be etcdctl's `name:password`, without repeating it. Call it if no password is given in another way.
 * @param flags those that say that the colon belongs to the name
 */
export function refuseColon(name: string, flags = '--password-file'): void {
  if (!name.includes(':')) return;
  const hint = 'Give the name alone. Passwords come from a prompt or a file, because others can see arguments.';
  throw usageError(`the name of a user cannot contain ":", except with ${flags}`, hint);
}

/** As options of the client, which then reads a file again when a node refuses its secret. */
export function clientOptionsOf(credentials: Credentials): ClientOptions {
  const { readAgain } = credentials;
  if (readAgain === undefined) return credentials;
  const get = (): string => {
    readAgain();
    return 'token' in credentials ? credentials.token : credentials.password;
  };
  return 'token' in credentials ? { getToken: get } : { user: credentials.user, getPassword: get };
}

/** The header `Authorization`. */
export function authorizationOf(credentials: Credentials): string {
  if ('token' in credentials) return `Bearer ${credentials.token}`;
  const name = credentials.user.replace(/[%:]/g, (character) => encodeURIComponent(character));
  return `Basic ${Buffer.from(`${name}:${credentials.password}`).toString('base64')}`;
}

/** Never from a pipe on standard input, which may hold the value of a key. */
async function passwordOf(terminal: Terminal, user: string, flags: CredentialFlags): Promise<string> {
  const given = givenPassword(terminal, flags);
  if (given !== undefined) return given;
  refuseColon(user);
  if (canPrompt(terminal)) return readPassword(terminal, { user, flag: '--password-file', file: undefined });
  const hint = `Name a file that has it, with --password-file or ${credentialVariables.passwordFile}.`;
  throw usageError(`the password of ${user} is needed, and standard input is no terminal`, hint);
}

function fromFile(path: string, read: () => Credentials): Credentials {
  const readAgain = (): void => {
    try {
      // A pipe has been read, and opening it again could wait for ever.
      if (statSync(path).isFile()) Object.assign(credentials, read());
    } catch {
      // A file may be missing or empty while it is replaced. The old secret stays, and the command reports its refusal.
    }
  };
  const credentials = { ...read(), readAgain };
  return credentials;
}

function tokenIn(setting: string, path: string): Credentials {
  return fromFile(path, () => tokenOf(setting, readSecretFile(setting, path)));
}

function tokenOf(setting: string, text: string): Credentials {
  const token = text.trim();
  if (/^[!-~]+$/.test(token)) return { token };
  throw usageError(`${setting}: this is not a token`, 'Give it as kvorum token create printed it.');
}
