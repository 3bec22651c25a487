import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultPorts, DEMO_PORT_DEFAULT, firstNodeIds, placesOf, planNode, votersOf } from './plan.js';

const options = { dir: 'demo', port: DEMO_PORT_DEFAULT, ...defaultPorts(DEMO_PORT_DEFAULT) };

function way(place: number, count: number, isFounded: boolean, gossipPort: number | undefined = options.gossipPort) {
  const places = placesOf({ ...options, gossipPort }, firstNodeIds(count));
  const { args } = planNode(places[place - 1] ?? assert.fail(), places, isFounded);
  return args
    .join(' ')
    .replace(/^serve .* --client-address \S+ /, '')
    .replace(/ --demo-routes .*$/, '');
}

test('node 1 creates the cluster and the others join; later all nodes join', () => {
  const grace = '--dead-node-grace-ms 30s';
  assert.equal(
    way(1, 3, false),
    `--gossip-address 127.0.0.1:32080 --gossip-preset local ${grace} --bootstrap --voters 3`,
  );
  for (const isFounded of [false, true]) {
    assert.equal(
      way(2, 3, isFounded),
      `--gossip-address 127.0.0.1:32081 --gossip-preset local ${grace} --join 127.0.0.1:32080,127.0.0.1:32082${isFounded ? '' : ' --node-id 2'}`,
    );
  }
  assert.match(way(1, 3, true), /--join 127\.0\.0\.1:32081,127\.0\.0\.1:32082$/);
  assert.match(way(1, 1, true), /--bootstrap --voters 1$/, 'alone there is nobody to join');
});

test('a demo of an earlier version keeps its fixed nodes', () => {
  const peers = '1=127.0.0.1:31080,2=127.0.0.1:31081,3=127.0.0.1:31082';
  const places = placesOf({ ...options, gossipPort: undefined }, [1, 2, 3]);
  const { args } = planNode(places[1] ?? assert.fail(), places, true);
  assert.ok(args.join(' ').includes(`--node-id 2 --peers ${peers} --demo-routes`), args.join(' '));
});

test('the number of voters is odd', () => {
  assert.deepEqual([1, 2, 3, 4, 5, 8, 9].map(votersOf), [1, 1, 3, 3, 5, 7, 7]);
});
