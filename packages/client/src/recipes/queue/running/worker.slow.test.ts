/** Further cases of `worker.long.test.ts`. */
import { testAllJobsFail } from '../../../testing/failing-jobs.js';

testAllJobsFail('256KiB', 1, 8);
testAllJobsFail('256KiB', 1, 200);
testAllJobsFail('256KiB', 3, 8);
testAllJobsFail('64KiB', 3, 200);
