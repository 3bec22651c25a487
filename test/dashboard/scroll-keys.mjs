/** Scrolls the dashboard's list of keys in Chromium, and measures how long that blocks the page. */
import assert from 'node:assert/strict';

/** Scrolls by `pixels` in each frame until `key` or a later one is shown. Returns the longest task, in milliseconds. */
export async function scrollKeys(page, { key, pixels, timeoutMs }) {
  const browser = page.context().browser();
  await browser.startTracing(page, { categories: ['toplevel'] });
  const step = (to) => {
    const list = document.querySelector('.rows');
    list.scrollTop += to.pixels;
    return list.querySelector('li:last-child button')?.textContent >= to.key;
  };
  await page.waitForFunction(step, { key, pixels }, { timeout: timeoutMs });
  return longestTaskMs(await browser.stopTracing());
}

/** The longest task on the renderer threads, in CPU time, because other processes may delay the browser. */
function longestTaskMs(trace) {
  const { traceEvents } = JSON.parse(trace);
  const threads = traceEvents.filter(({ name, args }) => name === 'thread_name' && args.name === 'CrRendererMain');
  const tasks = threads.flatMap(({ pid, tid }) => tasksOf(traceEvents.filter((e) => e.pid === pid && e.tid === tid)));
  assert.ok(tasks.length > 0, 'no task was traced');
  return tasks.reduce((most, { cpuMicros }) => Math.max(most, cpuMicros / 1_000), 0);
}

/** The tasks of one thread. Callbacks of promises can be traced after the end of their task, but block the page, too. */
function tasksOf(events) {
  const tasks = [];
  for (const { name, ts, dur = 0, tdur = 0 } of events.toSorted((a, b) => a.ts - b.ts)) {
    const last = tasks.at(-1);
    if (name === 'ThreadControllerImpl::RunTask') tasks.push({ end: ts + dur, cpuMicros: tdur });
    if (name === 'BlinkScheduler_PerformMicrotaskCheckpoint' && last !== undefined && ts >= last.end)
      last.cpuMicros += tdur;
  }
  return tasks;
}
