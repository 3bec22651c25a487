import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeRow, encodeRow, parseNode } from './row-codec.js';

/** Clusters have such rows on their disks, so this text must not change. */
const WITH_ROUND_TRIPS =
  '{"nodeId":3,"incarnation":"0123456789abcdef","peerAddress":"c:2380","clientAddress":"c:2379","zone":"far","version":"0.8.0","state":"active","roundTripsMs":{"1":150.2,"2":9}}';

test('a stored row keeps its round trips', () => {
  const { row } = parseNode(decodeRow(new TextEncoder().encode(WITH_ROUND_TRIPS)), 3);
  assert.equal(new TextDecoder().decode(encodeRow(row)), WITH_ROUND_TRIPS);
});
