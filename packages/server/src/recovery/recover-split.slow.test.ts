/** Further cases of `recover-split.long.test.ts`. */
import { testStoppedAt } from './testing/stopped-split.js';

for (const stage of ['snapshotAfterCommit', 'replicaBeforeRecord', 'replicaAfterRecord'] as const) testStoppedAt(stage);
