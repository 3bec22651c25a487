/** What the workers of a test node tell it. They know such a node by its clock, so the public `ClientDeps` need no field. */
import type { ClientClock } from '../../base/deps.js';
import type { Hold } from './hold.js';

/** The jobs whose function is running. Only the clock of a test node has an entry. */
export const jobsOfTestNodes = new WeakMap<ClientClock, Set<Hold>>();
