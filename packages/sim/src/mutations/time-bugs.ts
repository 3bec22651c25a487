/** Planted bugs in how a shard keeps its time, and in when keys and leases end. */
import type { Bug } from './bug.js';

const TIME = 'server/src/shard/time/';

export const timeBugs = {
  leaderCountsTimeTwice: {
    story: 'a change of leader shortens the time that is left',
    changes: [
      {
        file: `${TIME}shard-clock.ts`,
        find: 'heardMs: this.#time.heardMs }; this.#sinceMs = nowMs;',
        replace: 'heardMs: this.#time.heardMs }; if (planted) this.#time = time; else this.#sinceMs = nowMs;',
      },
    ],
  },
  electionResetsTime: {
    story: 'shard time falls back with an election',
    changes: [
      {
        file: `${TIME}starting-time.ts`,
        find: 'const running =',
        replace: 'if (planted) return logged; const running =',
      },
    ],
  },
  leaseEndsInOutage: {
    story: 'time without a quorum counts against leases',
    changes: [
      {
        file: `${TIME}shard-clock.ts`,
        find: 'return Math.min(keyMs - aheadMs, limitMs);',
        replace: 'return planted ? keyMs - aheadMs : Math.min(keyMs - aheadMs, limitMs);',
      },
    ],
  },
  keyExpiresAfterClockJump: {
    story: 'a running leader believes its wall clock',
    changes: [
      {
        file: `${TIME}timekeeper.ts`,
        find: 'this.#wallClock.compare(this.#clock.at(nowMs).keyMs);',
        replace:
          'const jumpMs = this.#wallClock.keyMs() - this.#clock.at(nowMs).keyMs; const known = this.#clock.known(nowMs); if (planted && raw.isLeader && jumpMs > 0) this.#clock = new ShardClock({ ...known, keyMs: known.keyMs + jumpMs, aheadMs: known.aheadMs + jumpMs }, nowMs); this.#wallClock.compare(this.#clock.at(nowMs).keyMs);',
      },
    ],
  },
  oneClockDecidesColdStart: {
    story: 'after a cold start, the wall clock that is furthest ahead counts',
    changes: [
      {
        file: `${TIME}starting-time.ts`,
        find: 'const agreedMs =',
        replace: 'const agreedMs = planted ? Math.max(...[...reports.values()].map(({ keyMs }) => keyMs)) :',
      },
    ],
  },
  keyTimeStandsWhileStopped: {
    story: 'the time in which all nodes were stopped does not count for keys',
    changes: [
      {
        file: `${TIME}wall-clock.ts`,
        find: 'if (this.#reading === undefined) return 0;',
        replace: 'if (planted || this.#reading === undefined) return 0;',
      },
    ],
  },
} as const satisfies Record<string, Bug>;
