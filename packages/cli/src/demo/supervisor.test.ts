import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { PROCESS_WAIT } from '../testing/demo-process.js';
import { describeEvent } from './events.js';
import { defaultPorts, DEMO_PORT_DEFAULT, placesOf } from './plan.js';
import { Supervisor } from './supervisor.js';

/** A node with the id in its argument, which ends when it gets a message. With 0, it fails to start; 7 was removed. */
const STAND_IN = `
const nodeId = Number(process.argv[2]);
if (nodeId === 0) process.exit(3);
process.send({ type: 'ready', nodeId });
if (nodeId === 7) process.send({ type: 'removed' }, () => process.disconnect());
process.once('message', () => process.disconnect());
`;

test('a node is always reported with its current id', async (t) => {
  const dir = await temporaryDirectory();
  const script = join(dir, 'node.mjs');
  await writeFile(script, STAND_IN);
  const lines: string[] = [];
  const ids = new Map([
    [1, 1],
    [2, 5],
    [3, 0],
  ]);
  const options = { dir, port: DEMO_PORT_DEFAULT, ...defaultPorts(DEMO_PORT_DEFAULT) };
  const [one, two, added = assert.fail()] = placesOf(options, [1, 2, 0]);
  const supervisor = new Supervisor(
    {
      script,
      env: process.env,
      startCommand: 'kvorum demo start',
      plan: (place) => ({ ...place, args: [String(ids.get(place.place))] }),
      onEvent: (event) => lines.push(describeEvent(event)),
    },
    [one ?? assert.fail(), two ?? assert.fail()],
  );
  t.after(() => supervisor.killAll());
  assert.equal(await supervisor.startNode(1), 1);
  assert.equal(await supervisor.startNode(2), 5);
  await supervisor.killNode(5);
  await assert.rejects(supervisor.startNode(2), { message: 'no node 2 in this demo (node ids: 1, 5)' });
  assert.equal(await supervisor.startNode(5), 5);
  await supervisor.stopNode(5);
  const reason = `see ${added.logPath}`;
  await assert.rejects(supervisor.addNode(added), { message: `the new node could not start: ${reason}` });
  const idsOfPlaces = (): readonly number[] => supervisor.places.map(({ nodeId }) => nodeId);
  assert.deepEqual(idsOfPlaces(), [1, 5]);
  ids.set(2, 7);
  await supervisor.startNode(5);
  await waitFor(() => idsOfPlaces().includes(0), 'the removed node to end', PROCESS_WAIT);
  assert.deepEqual(supervisor.down, []);
  await supervisor.close();
  assert.deepEqual(idsOfPlaces(), [1, 0]);
  assert.deepEqual(lines, [
    'node 1 started',
    'node 2 has joined again as node 5',
    'node 5 started',
    'node 5 was killed',
    'node 5 started',
    'node 5 stopped',
    `the new node ended with code 3: ${reason}`,
    'node 5 has joined again as node 7',
    'node 7 started',
    'node 7 ended: it was removed from the cluster',
    // Not followed by the advice to start the nodes, because the demo ends.
    'node 1 stopped',
  ]);
});
