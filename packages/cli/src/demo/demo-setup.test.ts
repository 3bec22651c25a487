import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { DemoSetup } from './demo-setup.js';

const unasked = { nodeCount: undefined, port: undefined, peerPort: undefined, gossipPort: undefined };
const rest = { isFresh: false, isJson: true };

test('ports are those requested, then those of the last run, then the default', async () => {
  const dir = await temporaryDirectory();
  const portsFor = async (asked: Partial<typeof unasked> | Record<string, number>, isFresh = false) => {
    const setup = await DemoSetup.settle({ dir, ...unasked, ...rest, ...asked, isFresh });
    const [{ port, peerPort, gossipPort } = assert.fail()] = setup.places;
    return { ports: [port, peerPort, gossipPort], hasLastPorts: setup.hasLastPorts, setup };
  };
  const cases = [
    [{}, [30_080, 31_080, 32_080], false],
    [{ port: 4000, gossipPort: 4500 }, [4000, 5000, 4500], false],
    [{}, [4000, 5000, 4500], true],
    [{ peerPort: 4100 }, [4000, 4100, 4500], true],
    // All ports move, because the new one could be in the old range of peer ports.
    [{ port: 4101 }, [4101, 5101, 6101], false],
    [{}, [4101, 5101, 6101], true],
  ] as const;
  for (const [asked, ports, hasLastPorts] of cases) {
    const settled = await portsFor(asked);
    assert.deepEqual([settled.ports, settled.hasLastPorts], [ports, hasLastPorts], JSON.stringify(asked));
    // Only ports that were used are saved.
    assert.deepEqual((await portsFor({ port: 9000 })).ports, [9000, 10_000, 11_000]);
    await settled.setup.save();
  }
  assert.deepEqual((await portsFor({}, true)).ports, [4101, 5101, 6101], 'with --fresh');
});

test("a file of an earlier version has no ports, and --fresh works even if the file can't be read", async () => {
  const dir = await temporaryDirectory();
  const settle = async (text: string, isFresh: boolean) => {
    await writeFile(join(dir, 'demo.json'), text);
    return (await DemoSetup.settle({ dir, ...unasked, ...rest, isFresh })).places[0]?.port;
  };
  assert.equal(await settle('{"format":2,"nodes":3,"isFounded":true}', false), 30_080);
  assert.equal(await settle('{"format":', true), 30_080);
  await assert.rejects(settle('{"format":', false), { code: 'DEMO_DIR_UNKNOWN' });
});

test('a node that was removed does not start again, and another one gets its place', async () => {
  const dir = await temporaryDirectory();
  const settle = () => DemoSetup.settle({ dir, ...unasked, ...rest });
  const first = await settle();
  await first.founded();
  await first.remember(first.places.map((place) => (place.place === 1 ? { ...place, nodeId: 0 } : place)));
  const second = await settle();
  assert.deepEqual(
    second.places.map(({ place }) => place),
    [2, 3],
  );
  for (const nodeCount of [2, 3])
    assert.deepEqual((await DemoSetup.settle({ dir, ...unasked, ...rest, nodeCount })).places, second.places);
  const next = second.nextPlace();
  assert.deepEqual([next.place, next.port], [1, 30_080]);
  assert.match(second.plan(next).args.join(' '), /--join 127\.0\.0\.1:32081,127\.0\.0\.1:32082 /);
  await second.added({ ...next, nodeId: 4 });
  assert.deepEqual(
    (await settle()).places.map(({ nodeId }) => nodeId),
    [4, 2, 3],
  );
});
