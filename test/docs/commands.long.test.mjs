/** The command lines of the docs, except those of pages with a test file of their own. */
import { closedScenes } from './closed-scene.mjs';
import { FOR_PRODUCTION } from './command-lines.mjs';
import { testPages } from './play.mjs';
import { scenes } from './scenes.mjs';

testPages(
  'the docs',
  { ...scenes, ...closedScenes },
  (page) => !['README', 'keyspaces', 'large', ...FOR_PRODUCTION].includes(page),
);
