/** The published `kvorum` command, which also answers messages about its memory. */
import '../../leaks/answers.mjs';
import { pathToFileURL } from 'node:url';
import { SCRIPT } from '../../lib/node-process.mjs';

await import(pathToFileURL(SCRIPT).href);
