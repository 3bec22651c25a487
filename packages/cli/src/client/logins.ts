/**
 * The tokens that `kvorum login` has stored, each with the only endpoints that may get it.
 *
 * A login covers the endpoints that it was given, and all other nodes if one of those is an advertised address. So a
 * login through a tunnel works only there.
 */
import { existsSync } from 'node:fs';
import { rename, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { CommandError, wordsOf } from '../command-error.js';
import { readVariable, type Variables } from '../config/variables.js';
import { readSmallFile } from '../input.js';
import { makeFolder } from '../make-folder.js';
import { parseJson } from '../parse-json.js';

export interface Login {
  readonly urls: readonly string[];
  readonly user: string;
  readonly token: string;
}

const FILE_BYTES_MAX = 1024 * 1024;

/** A command may send its token to any of its endpoints, so the login must have them all. */
export function findLogin(env: Variables, urls: readonly string[]): Login | undefined {
  return readLogins(pathOf(env)).find((login) => urls.every((url) => login.urls.includes(url)));
}

/** Removes the logins that have any of these endpoints, and resolves with them. */
export async function replaceLogins(env: Variables, urls: readonly string[], added?: Login): Promise<readonly Login[]> {
  const path = pathOf(env);
  const logins = readLogins(path);
  const removed = logins.filter((login) => urls.some((url) => login.urls.includes(url)));
  if (added === undefined && removed.length === 0) return [];
  if (path === undefined) throw new CommandError('failed', 'cannot store the login: set HOME or XDG_CONFIG_HOME');
  const kept = [...logins.filter((login) => !removed.includes(login)), ...(added === undefined ? [] : [added])];
  const temporary = `${path}.${process.pid}`;
  try {
    await makeFolder(dirname(path));
    await rm(temporary, { force: true });
    await writeFile(temporary, `${JSON.stringify(kept, undefined, 2)}\n`, { mode: 0o600, flag: 'wx' });
    await rename(temporary, path);
  } catch (cause) {
    const hint = 'To use another folder, set XDG_CONFIG_HOME.';
    throw new CommandError('failed', `cannot write ${path} (${wordsOf(cause)})`, { hint, cause });
  }
  return removed;
}

function pathOf(env: Variables): string | undefined {
  const home = readVariable(env, 'HOME');
  const folder =
    readVariable(env, 'XDG_CONFIG_HOME') ?? readVariable(env, 'APPDATA') ?? (home && join(home, '.config'));
  return folder && join(folder, 'kvorum', 'logins.json');
}

function readLogins(path: string | undefined): readonly Login[] {
  if (path === undefined || !existsSync(path)) return [];
  try {
    const logins = parseJson(readSmallFile(path, FILE_BYTES_MAX));
    if (Array.isArray(logins) && logins.every(isLogin)) return logins;
    throw new Error('it is not a list of logins');
  } catch (cause) {
    const hint = 'Delete the file, then sign in again: kvorum login USER';
    throw new CommandError('usage', `cannot read ${path} (${wordsOf(cause)})`, { hint, cause });
  }
}

/** Without zod, which commands for keys do not load. */
function isLogin(value: Partial<Record<keyof Login, unknown>> | null): value is Login {
  const { urls, user, token } = value ?? {};
  return Array.isArray(urls) && typeof user === 'string' && typeof token === 'string' && /^[!-~]+$/.test(token);
}
