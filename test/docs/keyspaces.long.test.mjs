/** The command lines of the pages that move replicas. They take as long as all others, so they have their own limit. */
import { testPages } from './play.mjs';
import { KEYSPACE_PAGES, keyspaceScenes } from './scenes.mjs';

testPages('the pages with keyspaces', keyspaceScenes, (page) => KEYSPACE_PAGES.includes(page));
