/** The command lines of the page that moves replicas. */
import { testPages } from './play.mjs';
import { keyspaceScenes } from './scenes.mjs';

testPages('the page on keyspaces', keyspaceScenes, (page) => page === 'keyspaces');
