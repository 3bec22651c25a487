/** The last section of the checklist for production, on a cluster that was never open. */
import { testPages } from './play.mjs';
import { largeScenes } from './production-scene.mjs';

testPages('the section on large machines', largeScenes, (page) => page === 'large');
