/** A few keys are overwritten all the time: old values must not fill the disk. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { openLoop } from '../../lib/open-loop.mjs';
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

/** History is compacted once a second, to a revision that was noted up to a second earlier. */
const LATE_MS = 2_000;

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
    const minutes = [];
    for (let minute = 0; minute < MINUTES; minute += 1) {
      // The log has one segment more for a part of the time, so single samples cannot be compared.
      const peak = { store: 0, rest: 0 };
      const send = (n) => {
        if (n % (RATE / 4) === 0) {
          // In this order, a store that grows meanwhile cannot count as the rest.
          const [all, store] = [lab.dataDir(1), join(lab.dataDir(1), 'shards')].map((path) => bytesOnDisk(path));
          peak.store = Math.max(peak.store, store);
          peak.rest = Math.max(peak.rest, all - store);
        }
        return client.set(`key-${n % KEYS}`, value);
      };
      const { failed, latenciesMs } = await openLoop({ rate: RATE, count: RATE * 60, send });
      assert.equal(failed, 0);
      minutes.push({ ...peak, stallMs: Math.max(...latenciesMs) });
    }
    const used = minutes.map(({ store, rest }) => (store + rest) / MiB);
    const written = Math.round((RATE * 60 * MINUTES * VALUE_BYTES) / MiB);
    const text = `${written} MiB written; most MiB on disk in each minute: ${used.map((mib) => mib.toFixed(1)).join(', ')}`;
    assert.ok(Math.max(...used) <= LIMIT_MIB, `${text}; limit ${LIMIT_MIB}`);
    const half = MINUTES / 2;
    const most = (part, field) => Math.max(...part.map((one) => one[field]));
    const [first, last] = [minutes.slice(0, half), minutes.slice(half)];
    assert.ok(
      Math.ceil(most(last, 'rest') / MiB) <= Math.ceil(most(first, 'rest') / MiB),
      `${text}: the log still grows`,
    );
    // The store's file keeps the size of the most history that it ever had. A late compaction raises that once, by the
    // writes of that time; a leak raises it every minute.
    const rises = last.filter(({ store }, at) => store > minutes[half + at - 1].store).length;
    assert.ok(rises < half - 1, `${text}: the store grew in ${rises} of the last ${half} minutes`);
    const lateBytes = ((LATE_MS + most(last, 'stallMs')) / 1_000) * RATE * VALUE_BYTES;
    assert.ok(most(last, 'store') - most(first, 'store') <= lateBytes, `${text}: the store still grows`);
    return text;
  },
};
