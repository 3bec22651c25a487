/** Small writes for tests of sharded keyspaces. */
import type * as Kv from '../../service/kv-service.js';
import { bytes } from './sharded-rig.js';

export const value = bytes('v');
export const txnOf = (...success: Kv.TxnOperation[]): Kv.Txn => ({ compares: [], success, failure: [] });
