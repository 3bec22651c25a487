/**
 * The injector for every kind of fault. Each returns whether it injected a fault immediately; delayed faults are
 * counted when they happen.
 */
import type { FaultKind } from '../knobs.js';
import { ambushFaults } from './ambush-faults.js';
import type { FaultyCluster } from './cluster-faults.js';
import { clientFaults } from './client-faults.js';
import { diskFaults } from './disk-faults.js';
import { gossipFaults } from './gossip-faults.js';
import { neededFaults } from './needed-faults.js';
import { networkFaults } from './network-faults.js';
import { processFaults } from './process-faults.js';

export const injectors: Record<FaultKind, (cluster: FaultyCluster) => boolean> = {
  ...processFaults,
  ...networkFaults,
  ...diskFaults,
  ...ambushFaults,
  ...neededFaults,
  ...clientFaults,
  ...gossipFaults,
};
