import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nearest, roundTripsToReport } from './distances.js';
import { type PlanNode, planPlacement } from './planner.js';

/** Nodes 1, 2, … on a line, at these round trips from its start. */
function nodesAt(...places: readonly number[]): PlanNode[] {
  return places.map((place, at) => ({
    ...{ nodeId: at + 1, zone: '', status: 'usable' },
    roundTripsMs: Object.fromEntries(
      places.flatMap((other, to) => (to === at ? [] : [[to + 1, Math.abs(other - place)]])),
    ),
  }));
}

function nearestOf(nodes: readonly PlanNode[], candidates?: readonly number[]): readonly number[] {
  const rows = new Map(nodes.map((node) => [node.nodeId, node]));
  return nearest(rows, [...rows.keys()], candidates);
}

function changed(nodes: readonly PlanNode[], nodeId: number, change: Partial<PlanNode>): PlanNode[] {
  return nodes.map((node) => (node.nodeId === nodeId ? { ...node, ...change } : node));
}

test('a voter is far if it needs three times as long for a majority as the best, and 10 ms more', () => {
  for (const [places, near] of [
    [[0], [1]],
    [
      [0, 150],
      [1, 2],
    ],
    [
      [0, 2, 150],
      [1, 2],
    ],
    [
      [0, 1, 11],
      [1, 2, 3],
    ],
    [
      [0, 1, 12],
      [1, 2],
    ],
    [
      [0, 20, 79],
      [1, 2, 3],
    ],
    [
      [0, 20, 80],
      [1, 2],
    ],
    [
      [0, 1, 2, 150, 151],
      [1, 2, 3],
    ],
    [
      [0, 1, 70, 71, 300],
      [1, 2, 3, 4],
    ],
  ])
    assert.deepEqual(nearestOf(nodesAt(...(places ?? []))), near, String(places));
});

test('a far voter may lead if it is the only candidate', () => {
  assert.deepEqual(nearestOf(nodesAt(0, 2, 150), [2, 3]), [2]);
  assert.deepEqual(nearestOf(nodesAt(0, 2, 150), [3]), [3]);
});

test('an unknown round trip makes no voter far, nor does one that only one end has measured', () => {
  const nodes = nodesAt(0, 2, 150);
  assert.deepEqual(nearestOf(changed(nodes, 3, { roundTripsMs: undefined })), [1, 2, 3]);
  assert.deepEqual(nearestOf(changed(nodes, 3, { roundTripsMs: { 1: 150 } }), [1, 3]), [1, 3]);
  assert.deepEqual(nearestOf(changed(nodes, 1, { roundTripsMs: { 2: 2, 3: 2 } })), [1, 2, 3]);
  assert.deepEqual(nearestOf(changed(nodes, 1, { roundTripsMs: { 2: 150, 3: 150 } })), [1, 2, 3]);
});

test('a row changes only with a large difference, and keeps what is not measured yet', () => {
  const report = (old: Record<number, number> | undefined, ...measured: readonly (number | undefined)[]) =>
    roundTripsToReport(old, new Map(measured.map((ms, at) => [at + 1, ms])));
  assert.equal(report(undefined, 0.3, 9.9, undefined), undefined);
  assert.deepEqual(report(undefined, 0.34, 10, undefined), { 1: 0.3, 2: 10 });
  assert.deepEqual(report({ 1: 1, 2: 100 }, 3, 125), { 1: 1, 2: 100 });
  assert.deepEqual(report({ 1: 1, 2: 100 }, 3.1, 74), { 1: 3.1, 2: 74 });
  assert.deepEqual(report({ 1: 1, 2: 100, 3: 50 }, undefined, undefined), { 1: 1, 2: 100 });
  assert.equal(report({ 1: 1, 2: 100 }, 1, 1), undefined);
});

test('the planner spreads leaders over the near nodes, and takes a far one only if it must', () => {
  const shards = Array.from({ length: 6 }, (_, id) => {
    return { id, keyspace: 'shop', replicas: 3, nodes: [0, 1, 2].map((at) => 1 + ((id + at) % 3)) };
  });
  const leaders = (nodes: readonly PlanNode[]) => [...planPlacement(nodes, shards).values()].map(([first]) => first);
  const nodes = nodesAt(0, 2, 150);
  assert.deepEqual(leaders(nodesAt(0, 40, 80)), [1, 2, 3, 1, 2, 3]);
  assert.deepEqual(
    leaders(nodes).toSorted((a = 0, b = 0) => a - b),
    [1, 1, 1, 2, 2, 2],
  );
  assert.deepEqual(leaders(changed(nodes, 1, { status: 'draining' })), [2, 2, 2, 2, 2, 2]);
  const full = changed(changed(nodes, 1, { status: 'full' }), 2, { status: 'full' });
  assert.deepEqual(leaders(full), [3, 3, 3, 3, 3, 3]);
});
