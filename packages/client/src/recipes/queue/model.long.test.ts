/** Further fixed seeds of `model.test.ts`. */
import { test } from 'node:test';
import { checkQueue, layouts } from '../../testing/queue-model/check.js';
import { taking, working } from '../../testing/queue-model/workers.js';

for (const [index, layout] of layouts.entries()) {
  test(`any mix of the queue's features gives the answers of the model ${layout}, with more seeds`, () =>
    checkQueue({ layout, kinds: [taking, working, working] }, 3_000 + index * 1_000, 20));
}
