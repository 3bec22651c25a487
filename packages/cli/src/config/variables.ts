/** Reads environment variables. */

/** The keyspace of the commands for keys, leases and locks. All others ignore it. */
export const KEYSPACE_VARIABLE = 'KVORUM_KEYSPACE';
/** The password of the etcd or Redis that `kvorum import` copies from. */
export const SOURCE_PASSWORD_VARIABLE = 'KVORUM_SOURCE_PASSWORD';

export type Variables = Readonly<Record<string, string | undefined>>;

/**
 * The value of a variable; undefined if it is empty, as in shells. Removes quotes, which Docker's env files keep, and
 * the carriage return of Windows files.
 */
export function readVariable(env: Variables, name: string): string | undefined {
  const text = env[name]?.trim() ?? '';
  const value = /^(["'])(.*)\1$/s.exec(text)?.[2] ?? text;
  return value === '' ? undefined : value;
}
