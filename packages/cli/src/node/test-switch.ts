/**
 * Lets crash tests start a node with a deliberate bug, to prove that they find it. Only `KVORUM_TEST_SWITCH` can do
 * this, no flag, file or option.
 */
import type { startNode as startServerNode } from '@kvorum/server';
import { CommandError } from '../command-error.js';
import type { StartNode } from './node-handle.js';

const VARIABLE = 'KVORUM_TEST_SWITCH';

const switches = new Map([
  ['ack-before-append', { ackBeforeAppend: true }],
  ['ack-before-sync', { ackBeforeSync: true }],
]);

/** `startNode` unchanged, or with the bug that the variable names and a warning in the log. */
export function withTestSwitch(
  startNode: typeof startServerNode,
  env: Readonly<Record<string, string | undefined>>,
): StartNode {
  const name = env[VARIABLE];
  if (name === undefined || name === '') return startNode;
  const testing = switches.get(name);
  if (testing === undefined) {
    const known = [...switches.keys()].join(', ');
    throw new CommandError('usage', `${VARIABLE} is "${name}"; allowed: ${known}`, { code: 'INVALID_USAGE' });
  }
  return (options) => {
    options.log?.error(`THIS NODE LOSES DATA ON PURPOSE: ${VARIABLE}=${name} is set. For crash tests only.`);
    return startNode(options, { testing });
  };
}
