/** Further cases of `new-history.long.test.ts`. */
import { testNewHistory, ways } from './testing/replaced-node.js';

for (const way of ways) if (way !== 'restored with its revision') testNewHistory(way);
