/**
 * Node's own timers and clocks. The fake timers of test runners replace the global ones, but sockets and disks go on in
 * real time. So these come from Node's modules, and are kept when this file loads.
 */
import * as hooks from 'node:perf_hooks';
import * as timers from 'node:timers';
import { runInNewContext } from 'node:vm';

export const { performance } = hooks;
export const { clearInterval, clearTimeout, setImmediate, setInterval, setTimeout } = timers;

/** Vitest and Jest set `clock`, and `node:test` sets `isMock`. A preloaded script that only shifts `Date.now` is obeyed. */
const isDateFake = 'clock' in Date || 'isMock' in Date;

/** `Date.now`. No module has it, so if it is fake already, it comes from a new context. */
export const wallMs: () => number = isDateFake ? runInNewContext('Date.now') : Date.now;
