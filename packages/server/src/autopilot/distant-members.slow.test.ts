/** Further cases of `distant-members.long.test.ts`. */
import { shards, testDistantMembers } from './testing/distant-members.js';

for (const kind of ['system', 'default'] as const) testDistantMembers(kind, shards[kind]);
