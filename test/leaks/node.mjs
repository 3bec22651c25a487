/** The `kvorum` command, which also answers messages about its memory. Not the bundle: `leaking-node.mjs` patches it. */
import './answers.mjs';

await import('../../packages/cli/dist/main.js');
