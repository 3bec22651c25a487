/** The command lines of the docs, except those of pages with a test file of their own. */
import { testPages } from './play.mjs';
import { scenes } from './scenes.mjs';

testPages('the docs', scenes, (page) => !['README', 'keyspaces', 'production'].includes(page));
