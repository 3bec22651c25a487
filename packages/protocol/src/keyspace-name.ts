/** Names of keyspaces. They need no escaping in a path, a shell or the label of a metric. */

/** The rule in words, for errors. */
export const keyspaceNamesAllowed = '1 to 64 letters, digits, "-", "_" and ".", beginning with a letter or a digit';

const NAME = /^[A-Za-z0-9][\w.-]{0,63}$/;

export function isKeyspaceName(name: unknown): name is string {
  return typeof name === 'string' && NAME.test(name);
}
