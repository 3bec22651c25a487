/** The process of `burst.mjs`. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Status } from '@kvorum/grpc';
import { application, putsAndGets } from './burst-calls.mjs';

const QUICK_MS = 1_000;
const REFUSALS = [Status.RESOURCE_EXHAUSTED, 'TOO_MANY_REQUESTS'];

// Most calls fail, and their stacks would take all of this process's time.
Error.stackTraceLimit = 0;

const target = JSON.parse(process.argv[2]);
const call = target.client === undefined ? putsAndGets(target) : await application(target);

async function callAndWait({ callers, seconds }) {
  const endMs = performance.now() + seconds * 1_000;
  const halfMs = endMs - seconds * 500;
  let answered = 0;
  const count = () => {
    const nowMs = performance.now();
    if (nowMs >= halfMs && nowMs < endMs) answered += 1;
  };
  const caller = async () => {
    while (performance.now() < endMs) await call().then(count, () => sleep(50));
  };
  await Promise.all(Array.from({ length: callers }, caller));
  return Math.round((2 * answered) / seconds);
}

async function callAtRate({ rate, seconds }) {
  const startMs = performance.now();
  const rows = Array.from({ length: seconds + 1 }, () => ({ sent: 0, quick: 0, answered: 0, refused: 0, failed: 0 }));
  const rowAt = (ms) => rows[Math.min(seconds, Math.floor((ms - startMs) / 1_000))];
  const onFailed = ({ code }) => {
    rowAt(performance.now())[REFUSALS.includes(code) ? 'refused' : 'failed'] += 1;
  };
  let sent = 0;
  for (let sentMs = startMs; sentMs < startMs + seconds * 1_000; sentMs = performance.now()) {
    const [row, dueMs] = [rowAt(sentMs), sentMs + QUICK_MS];
    const onAnswered = () => {
      const nowMs = performance.now();
      rowAt(nowMs).answered += 1;
      if (nowMs < dueMs) row.quick += 1;
    };
    for (; sent < (rate * (sentMs - startMs)) / 1_000; sent += 1) {
      row.sent += 1;
      call().then(onAnswered, onFailed);
    }
    await sleep(4);
  }
  return rows.slice(0, seconds);
}

process.on('disconnect', () => process.exit());
process.on('message', async (order) => process.send(await (order.rate ? callAtRate(order) : callAndWait(order))));
