/** Adds the client's credentials to all its calls. */
import type { ClientDeps, Connections } from '../base/deps.js';
import type { ClientOptions } from '../base/options.js';

export function withCredentials({ connections }: ClientDeps, { token }: ClientOptions): Connections {
  const given = token?.trim();
  return given === undefined ? connections : { open: (address) => connections.open(address, () => given) };
}
