/** The bugs that the crash test can plant in its nodes. */
import { fileURLToPath } from 'node:url';

/** By name, what each changes in the node's log. */
export const BUGS = new Map([
  ['ack-before-append', { ackBeforeAppend: true }],
  ['ack-before-sync', { ackBeforeSync: true }],
]);

/** Options of `startCluster` for nodes with this bug, or for the real command without one. */
export function nodesWith(bug) {
  if (bug === undefined) return {};
  return {
    command: [process.execPath, fileURLToPath(new URL('buggy-command.mjs', import.meta.url))],
    variablesOf: () => ({ KVORUM_TEST_SWITCH: bug }),
  };
}
