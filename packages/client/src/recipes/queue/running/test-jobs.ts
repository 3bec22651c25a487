/**
 * A hook for the test node, whose clock is virtual: it has to know which handlers are still running. Workers register
 * them here. The map is keyed by that node's clock, so that the public `ClientDeps` need no field for it.
 */
import type { ClientClock } from '../../../base/deps.js';
import type { Hold } from './hold.js';

/** The jobs whose function is running. Only the clock of a test node has an entry. */
export const jobsOfTestNodes = new WeakMap<ClientClock, Set<Hold>>();
