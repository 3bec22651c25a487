import assert from 'node:assert/strict';
import { test } from 'node:test';
import { logEvents } from '@kvorum/server/internal/shard/log-events.js';
import { History } from '../workload/history.js';
import { CorruptReplicas } from './corrupt-replicas.js';

const STOPS = { event: logEvents.replicaCorrupt, shard: 1, role: '', text: 'corrupt' };

function setup() {
  const reports: string[] = [];
  const checker = new CorruptReplicas(
    (message) => reports.push(`sound: ${message}`),
    (message) => reports.push(`serves: ${message}`),
  );
  const history = new History();
  const answered = (node: number, process: number, invokedMs: number, code?: string): void => {
    const request = { kind: 'count', prefix: 'k' } as const;
    const operation = history.invoke({ client: 1, node, process, request, invokedMs });
    history.answer(
      operation,
      code === undefined ? { kind: 'counted', revision: 1, count: 0 } : { kind: 'refused', code },
      invokedMs + 1,
    );
  };
  return { reports, checker, history, answered };
}

test('a correct replica that is called corrupt is a violation, a wrong one is not', () => {
  const { reports, checker } = setup();
  checker.logged({ id: 1, starts: 1, nodeId: 1, isWrong: true }, STOPS, 5);
  assert.deepEqual([reports.length, checker.found], [0, 1]);
  checker.logged({ id: 2, starts: 1, nodeId: 2, isWrong: false }, STOPS, 5);
  assert.match(reports.join(), /^sound: node 2/);
});

test('an answer from a process whose replica was called corrupt is a violation', () => {
  const { reports, checker, history, answered } = setup();
  checker.logged({ id: 1, starts: 2, nodeId: 1, isWrong: true }, STOPS, 5);
  answered(1, 2, 4);
  answered(1, 2, 6, 'CORRUPT');
  answered(2, 2, 6);
  answered(1, 1, 6);
  checker.check(history.operations);
  assert.deepEqual(reports, []);
  answered(1, 2, 6);
  checker.check(history.operations);
  assert.match(reports.join(), /^serves: operation 4 /);
});

test('a process that continues as another node may answer, because it has new data', () => {
  const { reports, checker, history, answered } = setup();
  checker.logged({ id: 1, starts: 2, nodeId: 1, isWrong: true }, STOPS, 5);
  checker.runs({ id: 1, starts: 2, nodeId: 7 }, 10);
  answered(1, 2, 11);
  // Asked earlier by a client that retried, and answered by the new node.
  answered(1, 2, 9);
  checker.check(history.operations);
  assert.deepEqual(reports, []);
  answered(1, 2, 8);
  checker.check(history.operations);
  assert.equal(reports.length, 1);
});
