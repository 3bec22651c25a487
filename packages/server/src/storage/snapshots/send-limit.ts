/**
 * How long a snapshot or backup may take. Its open reader makes the store's file grow with each write, hence a limit. But
 * on a slow line, a new start would end at the same place. So one that advances goes on, and `node/space/reader-guard.ts`
 * ends it if the disk needs that.
 */
import type { Clock, Timer } from '../../env/env.js';

const SEND_MS_MAX = 10 * 60 * 1_000;
/** A large store may take longer: a second for each of these blocks. */
const BYTES_PER_SECOND_MIN = 4 << 20;

/** A transfer has stalled if it has not advanced for this long, in milliseconds. */
export const STALL_MS = 60_000;

/** The time that a store of this size gets, whether its transfer advances or not. */
export function snapshotSendMsMax(storeBytes: number): number {
  return SEND_MS_MAX + Math.floor(storeBytes / BYTES_PER_SECOND_MIN) * 1_000;
}

/** Asks `goesOn` after `sendMsMax`, and then every {@link STALL_MS}. Calls `end` at the first no. */
export function limitSending(
  clock: Pick<Clock, 'setTimer'>,
  sendMsMax: number,
  goesOn: () => boolean,
  end: () => void,
): Timer {
  const check = (): void => {
    if (goesOn()) timer = clock.setTimer(STALL_MS, check);
    else end();
  };
  let timer = clock.setTimer(sendMsMax, check);
  return { cancel: () => timer.cancel() };
}
