/**
 * The command line that brings back what `del --prefix` has deleted.
 *
 * It names endpoints, keyspace and files of credentials, but never a secret, and is quoted for sh, bash and zsh. A key
 * that changed during the delete comes back with its value from before that change.
 */
import { resolve } from 'node:path';
import { shellWord } from '@kvorum/server/options/shell-word.js';
import { z } from 'zod';
import { askKeys } from '../client/ask-keys.js';
import { type CredentialFlags, credentialVariables as names } from '../client/credentials.js';
import { readEndpoints } from '../client/endpoint.js';
import { givenTls } from '../client/tls-files.js';
import { wordsOf } from '../command-error.js';
import { readVariable } from '../config/variables.js';
import type { Terminal } from '../terminal.js';
import type { ClientFlags } from './client-flags.js';

/** A person needs about this long to notice a mistake. */
const SHORT_HISTORY_MS = 10 * 60_000;
const ASK_MS = 3_000;
const outlook = z.object({
  history: z.object({ keepMs: z.number().optional(), risk: z.string().optional() }),
});
const risks: Readonly<Record<string, string>> = {
  cache: 'a cache keeps little history',
  full: 'a node is short of disk space or memory, which can delete the history',
};

type Flag = readonly [name: string, value: string | undefined];

/**
 * It also names what came from variables, so that it means the same in another shell or folder. A secret from a variable
 * or a stored login is left to that.
 * @param position a revision or a cursor
 */
export function undoLine(
  { env, commandName }: Terminal,
  flags: ClientFlags & CredentialFlags,
  prefix: string,
  position: number | string,
): string {
  const { credentials, keyspace = 'default' } = flags;
  const isToken = credentials !== undefined && 'token' in credentials;
  const user = credentials === undefined || isToken ? undefined : credentials.user;
  const passwordFile = user === undefined ? undefined : (flags.passwordFile ?? readVariable(env, names.passwordFile));
  const variableFile = readVariable(env, names.token) === undefined ? readVariable(env, names.tokenFile) : undefined;
  const { ca, cert, key, serverName } = givenTls(flags, env);
  const files: readonly Flag[] = [
    ['--ca', ca?.value],
    ['--cert', cert?.value],
    ['--key', key?.value],
    ['--password-file', passwordFile],
    ['--token-file', isToken ? (flags.tokenFile ?? variableFile) : undefined],
  ];
  // A pipe, as from <(…), has been read. Without the flag, the commands ask for what they lack.
  const lasting = files.map(
    ([name, path]): Flag => [name, path === undefined || isPipe(path) ? undefined : resolve(path)],
  );
  const all: readonly Flag[] = [
    ...readEndpoints(flags, env).map(({ url }): Flag => ['--endpoint', url]),
    ['--keyspace', keyspace],
    ['--server-name', serverName?.value],
    ['--user', user],
    ...lasting,
  ];
  const shared = all.flatMap(([name, value]) => (value === undefined ? [] : `${name} ${shellWord(value)}`)).join(' ');
  const exported = (output: string): string => {
    const rest = `--at ${position}${output} ${shared}`;
    const word = shellWord(prefix);
    return `${commandName} export ${prefix.startsWith('-') ? `${rest} -- ${word}` : `${word} ${rest}`}`;
  };
  const imported = (source: string): string => `${commandName} import ${source} --skip-existing ${shared}`;
  const asksForPassword =
    user !== undefined && (passwordFile === undefined ? !env[names.password] : isPipe(passwordFile));
  if (!asksForPassword) return `${exported('')} | ${imported('-')}`;
  // An import that reads a pipe cannot ask.
  const file = `undo-${Date.now()}.jsonl`;
  return `${exported(` --output ${file}`)} && ${imported(file)}`;
}

/** No line if the undo line will last. Ask early, because the delete can end a shortage. Never rejects. */
export async function undoWarning(terminal: Terminal, flags: ClientFlags, prefix: string): Promise<readonly string[]> {
  try {
    const request = { method: 'GET', target: `/position?prefix=${encodeURIComponent(prefix)}` } as const;
    const { shown } = await askKeys(terminal, { ...flags, timeout: ASK_MS }, request, outlook);
    const { keepMs = Number.POSITIVE_INFINITY, risk } = shown.history;
    if (risk !== undefined) return [`warning: this line may stop working within seconds: ${risks[risk] ?? risk}`];
    return keepMs < SHORT_HISTORY_MS
      ? [`warning: this line works for only ${keepMs / 1000} s, by the setting history`]
      : [];
  } catch (error) {
    return [`warning: cannot tell how long this line works: ${wordsOf(error)}`];
  }
}

function isPipe(path: string): boolean {
  return /^\/(?:dev\/(?:stdin$|fd\/)|proc\/self\/fd\/)/.test(path);
}
