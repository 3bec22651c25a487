/** The checklist for production, on machines without Node.js. */
import { containerProblem } from '../deploy/lib/run-check.mjs';
import { executable } from '../lib/executable.mjs';
import { testPages } from './play.mjs';
import { executableScenes } from './production-scene.mjs';

if ((await containerProblem()) === undefined) await executable();
testPages('the checklist with the executable', executableScenes, () => false);
