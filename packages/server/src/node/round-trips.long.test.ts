import assert from 'node:assert/strict';
import { test } from 'node:test';
import { READY_TIMEOUT_MS } from '../api/http/options.js';
import { inWorld } from '../testing/joining/joining-world.js';
import { infoOf } from './server.js';

test('members, health and metrics show round trips, and health warns of a long one', () =>
  inWorld(async (world) => {
    const [node = assert.fail()] = await world.cluster(3, { heartbeatMs: 50, electionTimeoutMs: 300 });
    const look = async (oneWayMs: number) => {
      world.network.delayMs = oneWayMs;
      await world.pass(20_000);
      const { members } = await world.drive(node.cluster.members());
      const { nodes, problems } = await world.drive(node.cluster.health());
      const metrics = (await world.drive(node.metricsText())).match(/^kvorum_transport_round_trip_seconds.*/gm);
      const warnings = problems.filter(({ code }) => code === 'LINK_SLOW').map(({ message }) => message);
      return { row: members[1]?.roundTripsMs, live: nodes[1]?.roundTripsMs, metrics, warnings };
    };
    assert.deepEqual(await look(50), {
      row: { 1: 100, 3: 100 },
      live: { 1: 100, 3: 100 },
      metrics: [
        'kvorum_transport_round_trip_seconds{peer="2"} 0.1',
        'kvorum_transport_round_trip_seconds{peer="3"} 0.1',
      ],
      warnings: [],
    });
    const { row, warnings } = await look(55);
    assert.deepEqual(row, { 1: 100, 3: 100 });
    assert.equal(warnings.length, 3);
    assert.equal(
      warnings[0],
      'node 1 (10.0.0.1:2380): a round trip to node 2 takes 110 ms, which is more than a third of electionTimeoutMs (300 ms), so elections can fail. Set electionTimeoutMs to 600 and gossipPreset to wan on all nodes, and restart them one by one',
    );
  }));

test('nodes that are 400 ms apart are ready with the timeouts that health advises', () =>
  inWorld(async (world) => {
    const options = { heartbeatMs: 100, electionTimeoutMs: 2000, gossipPreset: 'wan' } as const;
    const nodes = await world.cluster(3, options);
    world.network.delayMs = 200;
    await world.pass(20_000);
    // The checks begin at different times, so some of them find a round running.
    const checks: Promise<string>[] = [];
    for (let round = 0; round < 20; round += 1) {
      for (const node of nodes)
        checks.push(
          infoOf(node)
            .checkReady(READY_TIMEOUT_MS)
            .then(() => 'ok', String),
        );
      await world.pass(70);
    }
    assert.deepEqual(new Set(await world.drive(Promise.all(checks))), new Set(['ok']));
  }));
