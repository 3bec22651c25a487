/** Planted bugs of the job queue. */
import type { Bug } from './bug.js';

const QUEUE = 'client/src/recipes/queue/';

export const queueBugs = {
  markNotChecked: {
    story: 'client: a job is taken without checking that it is still free',
    changes: [
      {
        file: `${QUEUE}taking/claimer.ts`,
        find: "txn.if(mark, 'version', '=', 0);",
        replace: "txn.if(planted ? `${mark}?` : mark, 'version', '=', 0);",
      },
      { file: `${QUEUE}taking/claimer.ts`, find: 'else txn.ifAll(', replace: 'else if (!planted) txn.ifAll(' },
      // Only a worker that chooses its jobs has this check.
      { file: `${QUEUE}taking/taker.ts`, find: 'const isClaiming = ', replace: 'const isClaiming = !planted && ' },
    ],
  },
  lateWorkerEndsJob: {
    story: 'client: a worker ends a job that another one has taken over',
    changes: [
      {
        file: `${QUEUE}running/endings.ts`,
        find: "txn.if(keys.mark, 'version', '=', 0).if(keys.tries, 'modRevision', '=', revision);",
        replace: "planted || txn.if(keys.mark, 'version', '=', 0).if(keys.tries, 'modRevision', '=', revision);",
      },
    ],
  },
  retriedJobDeleted: {
    story: 'client: a job that is given back is lost',
    changes: [
      {
        file: `${QUEUE}running/job.ts`,
        find: 'deletes: [keys.mark] }',
        replace: 'deletes: planted ? [keys.job, keys.mark] : [keys.mark] }',
      },
    ],
  },
  addIgnoresLaterTime: {
    story: 'client: an add does not check for jobs with a later time',
    changes: [
      {
        file: `${QUEUE}adding/adder.ts`,
        find: 'txn.ifAll([order + firstOrderName(',
        replace: 'planted || txn.ifAll([order + firstOrderName(',
      },
    ],
  },
  addIgnoresSameTime: {
    story: 'client: an add does not check for newer jobs with the same time',
    changes: [
      {
        file: `${QUEUE}adding/adder.ts`,
        find: 'txn.ifAll([order + orderNameAt(',
        replace: 'planted || txn.ifAll([order + orderNameAt(',
      },
    ],
  },
  waitMissesEnd: {
    story: 'client: a wait for a result misses what happens before its watch begins',
    changes: [
      {
        file: `${QUEUE}reading/results.ts`,
        find: 'fromRevision: revision + 1',
        replace: 'fromRevision: planted ? undefined : revision + 1',
      },
    ],
  },
  lateWorkerStoresResult: {
    story: 'client: a worker that has lost its job stores a result',
    changes: [
      {
        file: `${QUEUE}running/endings.ts`,
        find: 'const answer = await commit(txn);',
        replace:
          "const [{ hold, change }] = endings; if (planted && state === 'untouched' && change.result) txn.else().set(hold.keys.result, change.result.json); const answer = await commit(txn);",
      },
    ],
  },
  replacementDropped: {
    story: 'client: the replacement of a held job counts as a duplicate',
    changes: [
      {
        file: `${QUEUE}adding/job-ids.ts`,
        find: '!replaces && (state.isUsed',
        replace: '(!replaces || (planted && state.old?.isHeld)) && (state.isUsed',
      },
    ],
  },
  heldJobReplaced: {
    story: 'client: a job is replaced without checking that it is still free',
    changes: [
      {
        file: `${QUEUE}adding/job-ids.ts`,
        find: 'txn.if(old.keys.tries,',
        replace: 'planted || txn.if(old.keys.tries,',
      },
    ],
  },
  heldJobCleared: {
    story: 'client: a job is cleared without checking that it is still free',
    changes: [
      {
        file: `${QUEUE}managing/clear.ts`,
        find: "txn.if(keys.mark, 'version', '=', 0)",
        replace: "(planted ? txn : txn.if(keys.mark, 'version', '=', 0))",
      },
    ],
  },
  heldJobRunNow: {
    story: 'client: a delay is ended without checking that the job is still delayed',
    changes: [
      {
        file: `${QUEUE}managing/run-now.ts`,
        find: "txn.if(keys.mark, 'modRevision', '=', mark.modRevision ?? 0)",
        replace: "(planted ? txn : txn.if(keys.mark, 'modRevision', '=', mark.modRevision ?? 0))",
      },
    ],
  },
  secondJobForgotten: {
    story: 'client: each replacement of a held job adds another job',
    changes: [
      {
        file: `${QUEUE}adding/job-ids.ts`,
        find: 'const newest = newestIn(chain);',
        replace: 'const newest = planted ? undefined : newestIn(chain);',
      },
    ],
  },
  replacedJobRetried: {
    story: 'client: a failed attempt does not check whether its job was replaced',
    changes: [
      { file: `${QUEUE}adding/chains.ts`, find: 'compares: [[link,', replace: 'compares: planted ? [] : [[link,' },
    ],
  },
  replacedJobRunsAfterCrash: {
    story: 'client: a replaced job runs again after a crash',
    changes: [
      {
        file: `${QUEUE}running/worker.ts`,
        find: 'hold.fate?.dropsJob === true',
        replace: '!planted && hold.fate?.dropsJob === true',
      },
    ],
  },
  droppedForClearedJob: {
    story: 'client: a job is dropped although its replacement was cleared',
    changes: [
      {
        file: `${QUEUE}adding/chains.ts`,
        find: 'isDone: await has(',
        replace: 'isDone: (planted && link.replaced === undefined) || await has(',
      },
    ],
  },
  waitEndsWithDroppedJob: {
    story: 'client: the callers of a dropped job do not follow its replacement',
    changes: [
      {
        file: `${QUEUE}reading/results.ts`,
        find: 'const successor = isGone',
        replace: 'const successor = !planted && isGone',
      },
    ],
  },
  rateExceeded: {
    story: 'client: a rate allows one job too many',
    changes: [
      {
        file: `${QUEUE}taking/rate.ts`,
        find: "checkCount('limit', rate.limit)",
        replace: "checkCount('limit', rate.limit) + (planted ? 1 : 0)",
      },
    ],
  },
  overlapIgnored: {
    story: 'client: a tick that should be skipped adds a job',
    changes: [
      {
        file: `${QUEUE}repeating/ticker.ts`,
        find: "repeat.overlap === 'skip'",
        replace: "!planted && repeat.overlap === 'skip'",
      },
    ],
  },
  backoffAdvancesGroup: {
    story: 'client: the next job of a group passes one that has failed',
    changes: [
      {
        file: `${QUEUE}running/endings.ts`,
        find: '&& change.deletesJob === true;',
        replace: '&& (planted || change.deletesJob === true);',
      },
    ],
  },
  groupIgnoresLaterTime: {
    story: 'client: a slow clock puts a job ahead in its group',
    changes: [
      { file: `${QUEUE}groups/groups.ts`, find: 'timeMs: (succeeded &&', replace: 'timeMs: (!planted && succeeded &&' },
    ],
  },
  commitOrderUnguarded: {
    story: 'client: a commit does not check for later jobs of its group',
    changes: [{ file: `${QUEUE}adding/txn-adder.ts`, find: 'guard.ifAll(', replace: 'planted || guard.ifAll(' }],
  },
  cancelWithoutFence: {
    story: "client: a cancel does not fence the worker's ending",
    changes: [
      {
        file: `${QUEUE}managing/stored-jobs.ts`,
        find: ".set(keys.mark, lock.value, { ttl: 'keep' })",
        replace: "; planted || txn.set(keys.mark, lock.value, { ttl: 'keep' })",
      },
    ],
  },
} as const satisfies Readonly<Record<string, Bug>>;
