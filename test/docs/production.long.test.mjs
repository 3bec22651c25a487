/** The checklist for production. With it, commands.long.test.mjs would come too close to its time limit. */
import { promtoolProblem } from './alerts.mjs';
import { FOR_PRODUCTION } from './command-lines.mjs';
import { testPages } from './play.mjs';
import { productionScenes } from './production-scene.mjs';

testPages('the checklist for production', productionScenes, (page) => FOR_PRODUCTION.includes(page), promtoolProblem());
