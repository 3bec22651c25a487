/** A few keys are overwritten all the time: old values must not fill the disk. */
import assert from 'node:assert/strict';
import { openLoop } from '../../../bench/lib/open-loop.mjs';
import { bytesOnDisk } from '../lib/scratch.mjs';

const MINUTES = 10;
const KEYS = 10;
const RATE = 100;
const VALUE_BYTES = 10_000;
const MiB = 2 ** 20;
/**
 * Maximum disk space with default options: 128 MiB for the log, and twice the 64 MiB that history may always use,
 * because the store writes a new page before it frees the old one.
 */
const LIMIT_MIB = 128 + 2 * 64;

export const overwrite = {
  name: 'overwrite',
  about: `${KEYS} keys overwritten for ${MINUTES} minutes, with history of 10 s`,
  needs: [],
  limitMs: (MINUTES + 2) * 60_000,
  async run(lab) {
    await lab.startStatic({ size: 1 });
    await lab.change('/cluster/settings?history=10s', { patienceMs: 10_000 });
    const client = await lab.client();
    const value = Buffer.alloc(VALUE_BYTES, 'v');
    const used = [];
    for (let minute = 0; minute < MINUTES; minute += 1) {
      // The log has one segment more for a part of the time, so single samples cannot be compared.
      let peak = 0;
      const send = (n) => {
        if (n % (RATE / 4) === 0) peak = Math.max(peak, bytesOnDisk(lab.dataDir(1)));
        return client.set(`key-${n % KEYS}`, value);
      };
      await openLoop({ rate: RATE, count: RATE * 60, send });
      used.push(Math.ceil(peak / MiB));
    }
    const half = MINUTES / 2;
    const [first, last] = [used.slice(0, half), used.slice(half)].map((part) => Math.max(...part));
    const written = Math.round((RATE * 60 * MINUTES * VALUE_BYTES) / MiB);
    const text = `${written} MiB written; most MiB on disk in each minute: ${used.join(', ')}`;
    assert.ok(Math.max(...used) <= LIMIT_MIB, `${text}; limit ${LIMIT_MIB}`);
    assert.ok(last <= first, `${text}: it still grows`);
    return text;
  },
};
