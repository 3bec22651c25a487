/** Further seeds of `model.test.ts`. They are new in each run, unless `FC_SEED` names the first. */
import { randomInt } from 'node:crypto';
import { test } from 'node:test';
import { checkQueue, layouts } from '../../testing/queue-model/check.js';
import { overHttp, taking, working } from '../../testing/queue-model/workers.js';

const RUNS = 100;
const firstSeed = Number(process.env['FC_SEED'] || randomInt(2 ** 30));

for (const part of [0, 1, 2]) {
  for (const layout of layouts) {
    test(`any mix of the queue's features gives the answers of the model ${layout}, part ${part + 1}`, () =>
      checkQueue({ layout, kinds: [taking, working, overHttp] }, firstSeed + part * RUNS, RUNS));
  }
}
