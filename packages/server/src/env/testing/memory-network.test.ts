import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from './manual-clock.js';
import { MemoryNetwork } from './memory-network.js';

test('a connection lost before it has a handler still reports the end, once', async () => {
  const clock = new ManualClock();
  const network = new MemoryNetwork(clock);
  network.delayMs = 1;
  const address = { host: 'b', port: 1 };
  await network.host('b').listen(address, () => undefined);
  const connecting = network.host('a').connect(address, 1000);
  clock.advance(10);
  const connection = await connecting;
  network.stopHost('b');
  clock.advance(10);
  const reported: (string | undefined)[] = [];
  connection.setHandler({
    onData: () => undefined,
    onDrain: () => undefined,
    onClose: (error) => reported.push(error?.code),
  });
  connection.destroy();
  clock.advance(10);
  assert.deepEqual(reported, ['ECONNRESET']);
});
