/** The command lines of the README. Each usual run of continuous integration has them. */
import { testPages } from './play.mjs';
import { readmeScenes } from './scenes.mjs';

testPages('the README', readmeScenes, (page) => page === 'README');
