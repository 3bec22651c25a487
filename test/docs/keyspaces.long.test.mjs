/** The command lines of the page that moves replicas. They take as long as all others, so they have their own limit. */
import { testPages } from './play.mjs';
import { keyspaceScenes } from './scenes.mjs';

testPages('the page on keyspaces', keyspaceScenes, (page) => page === 'keyspaces');
