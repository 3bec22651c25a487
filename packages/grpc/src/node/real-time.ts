/**
 * Node's own timers and clocks. The fake timers of test runners replace the global ones, but sockets and disks go on in
 * real time. So these come from Node's modules, and are kept when this file loads.
 */
import * as hooks from 'node:perf_hooks';
import * as timers from 'node:timers';
import { runInNewContext } from 'node:vm';

export const { performance } = hooks;
export const { clearInterval, clearTimeout, setImmediate, setInterval, setTimeout } = timers;

/** `Date.now`. No module has it, so if it is fake already, it comes from a new context. */
export const wallMs: () => number = String(Date.now).includes('[native code]') ? Date.now : runInNewContext('Date.now');
