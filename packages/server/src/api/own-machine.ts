/**
 * Keeps other machines out of a client port while rights are off. A start is refused in that state, but a node can get
 * there later: by a join, or by `auth disable`.
 */
import { networkInterfaces } from 'node:os';
import { KvorumError } from '@kvorum/protocol';
import { isLoopback } from '../options/address.js';
import type { EarlyCaller, Identify } from '../rights/caller.js';
import { ONLY_OWN_MACHINE } from '../rights/exposure.js';
import type { RightsStore } from '../rights/rights-store.js';
import { addressOf } from './client-connection.js';

/** The caller of a probe, which is answered at once and whatever the rights, but tells other machines less. */
export const otherMachine: EarlyCaller = { find: () => undefined };

export function isOwnMachine(connection: object): boolean {
  const address = addressOf(connection);
  if (isLoopback(address)) return true;
  return Object.values(networkInterfaces()).some((list) => list?.some((own) => own.address === address));
}

/** Another machine waits until the node knows its rights, because a later check would let it pass if they are off. */
export function refusingOthers(
  identify: Identify,
  store: Pick<RightsStore, 'local' | 'whenFresh'>,
  timeoutMs: number,
): Identify {
  const checked: Identify = (credentials, isProbe = false) => {
    const { isEnabled, isKnown } = store.local();
    if ((isEnabled && isKnown) || isOwnMachine(credentials.connection)) return identify(credentials);
    if (isProbe) return otherMachine;
    if (!isKnown) return store.whenFresh(timeoutMs).then(() => checked(credentials));
    throw new KvorumError('PERMISSION_DENIED', ONLY_OWN_MACHINE, { mayHaveHappened: false });
  };
  return checked;
}
