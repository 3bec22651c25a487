// The overview of a cluster that a test makes up. The node of `useNode` serves the page.
import { fakeHealth, fakeMember } from '../../packages/server/dist/membership/testing/fake-cluster-service.js';
import { newPage, node } from './browser.mjs';

/** Opens the overview with three fake nodes, the first as leader. Changes to the returned data appear on the page. */
export async function openThreeNodes(t, { address = node.clientAddress, runner, ...looks } = {}) {
  const page = await newPage(t, looks);
  const members = [1, 2, 3].map((nodeId) => fakeMember(nodeId, { isLeader: nodeId === 1, clientAddress: '' }));
  const health = { ...(await node.cluster.health()), nodes: [1, 2, 3].map((nodeId) => fakeHealth(nodeId)) };
  await page.route('**/cluster/live', (route) => {
    const body = `retry: 500\nevent: cluster\ndata: ${JSON.stringify({ members, health })}\n\n`;
    return route.fulfill({ contentType: 'text/event-stream', body });
  });
  if (runner) await page.route('**/cluster/runner', (route) => route.fulfill({ json: runner }));
  await page.goto(`http://${address}/ui/`);
  return { page, members, health };
}
