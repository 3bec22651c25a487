import { test } from 'node:test';
import { checkQueue, layouts } from '../../testing/queue-model/check.js';
import { overHttp, taking, working } from '../../testing/queue-model/workers.js';

const RUNS = 2;

for (const [index, layout] of layouts.entries()) {
  test(`any mix of the queue's features gives the answers of the model ${layout}`, () =>
    checkQueue({ layout, kinds: [taking, working, overHttp] }, 1 + index * RUNS, RUNS));
}
