/** The checklist for production. */
import { promtoolProblem } from './alerts.mjs';
import { FOR_PRODUCTION } from './command-lines.mjs';
import { testPages } from './play.mjs';
import { productionScenes } from './production-scene.mjs';

testPages('the checklist for production', productionScenes, (page) => FOR_PRODUCTION.includes(page), promtoolProblem());
