/** The command lines of the docs, except those that keyspaces.long.test.mjs runs. */
import { testPages } from './play.mjs';
import { KEYSPACE_PAGES, scenes } from './scenes.mjs';

testPages('the docs', scenes, (page) => !KEYSPACE_PAGES.includes(page));
