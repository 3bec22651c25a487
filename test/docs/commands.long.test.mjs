/** The command lines of the docs, except those of keyspaces.long.test.mjs and production.long.test.mjs. */
import { testPages } from './play.mjs';
import { KEYSPACE_PAGES, scenes } from './scenes.mjs';

testPages('the docs', scenes, (page) => ![...KEYSPACE_PAGES, 'production'].includes(page));
