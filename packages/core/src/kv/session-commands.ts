/** Runs the commands on sessions, and makes writes with a session stamp happen once. */
import {
  COMMAND_CLOSE_SESSION,
  COMMAND_EXPIRE_SESSIONS,
  COMMAND_JOIN_SESSION,
  COMMAND_KEEP_SESSION,
  COMMAND_OPEN_SESSION,
  COMMAND_START_SESSION,
  FLAG_SESSION,
} from './command.js';
import { decodeNumber, decodeOpenSession, decodeSessionId, decodeStartSession } from './command-fields.js';
import type { CommandRow, Execution, Task } from './execution.js';
import { FAIR_SESSIONS_LEVEL, ORDER_LEVEL } from './feature-level.js';
import type { Outcome, WriteOutcome } from './outcome.js';
import { NO_OWNER } from './owners.js';

export const sessionCommands = {
  [COMMAND_OPEN_SESSION]: { level: 1, needs: 'none', decode: decodeOpenSession, run: runOpenSession },
  [COMMAND_KEEP_SESSION]: {
    level: 1,
    isPriority: true,
    needs: 'none',
    decode: decodeSessionId,
    run: runKeepSession,
  },
  [COMMAND_CLOSE_SESSION]: {
    level: 1,
    isPriority: true,
    needs: 'none',
    decode: decodeSessionId,
    run: runCloseSession,
  },
  [COMMAND_EXPIRE_SESSIONS]: {
    level: 1,
    isPriority: true,
    needs: 'none',
    decode: decodeNumber,
    run: runExpireSessions,
  },
  [COMMAND_START_SESSION]: { level: 4, needs: 'none', decode: decodeStartSession, run: runStartSession },
  [COMMAND_JOIN_SESSION]: { level: 5, needs: 'none', decode: decodeStartSession, run: runJoinSession },
} satisfies Record<number, CommandRow>;

/** Opens a session as feature levels 1 to 3 do: a full table refuses it. */
function runOpenSession(execution: Execution): Outcome {
  const { sessions, shardTimeMs, currentRevision: revision } = execution.state;
  if (sessions.isFull(execution.fields.number)) return { kind: 'sessionRefused', reason: 'tooManySessions', revision };
  const session = sessions.open(execution.idFromIndex(), shardTimeMs, execution.callerId);
  return { kind: 'sessionOpened', revision, session };
}

/** Opens a session with the id that the node has drawn. A full table evicts another. */
function runStartSession({ state, fields, callerId }: Execution): Outcome {
  const { sessions, shardTimeMs, currentRevision: revision } = state;
  if (sessions.isFull(fields.number)) sessions.evict(state.featureLevel >= FAIR_SESSIONS_LEVEL);
  return { kind: 'sessionOpened', revision, session: sessions.open(fields.session, shardTimeMs, callerId) };
}

function runJoinSession(execution: Execution): Outcome {
  const kept = runKeepSession(execution);
  if (kept.kind === 'denied') return kept;
  if (kept.kind !== 'sessionKept') return runStartSession(execution);
  return { kind: 'sessionOpened', revision: kept.revision, session: execution.fields.session };
}

function runKeepSession(execution: Execution): Outcome {
  if (!claimSession(execution)) return execution.denied('session');
  const { state, fields } = execution;
  const { sessions, shardTimeMs, currentRevision: revision } = state;
  if (sessions.keep(fields.session, shardTimeMs)) return { kind: 'sessionKept', revision };
  return { kind: 'sessionRefused', reason: 'sessionExpired', revision };
}

function runCloseSession(execution: Execution): Outcome {
  if (!claimSession(execution)) return execution.denied('session');
  const { state, fields } = execution;
  const sessions = state.sessions.close(fields.session) ? 1 : 0;
  return { kind: 'sessionsEnded', revision: state.currentRevision, sessions };
}

function runExpireSessions({ state, fields }: Execution): Outcome {
  const sessions = state.sessions.expire(fields.number, state.shardTimeMs);
  return { kind: 'sessionsEnded', revision: state.currentRevision, sessions };
}

/** Runs `write`, unless the command has a stamp that its session has already answered, or refuses. */
export function runOnce(
  execution: Execution,
  write: (execution: Execution) => WriteOutcome | Task<WriteOutcome>,
): Outcome | Task {
  if ((execution.fields.flags & FLAG_SESSION) === 0) return write(execution);
  if (!claimSession(execution)) return execution.denied('session');
  const { sessions, shardTimeMs, currentRevision: revision } = execution.state;
  const verdict = sessions.begin(execution.fields, shardTimeMs);
  if (verdict.kind === 'repeat') return verdict.outcome;
  if (verdict.kind === 'refuse') return { kind: 'sessionRefused', reason: verdict.reason, revision };
  const result = write(execution);
  return result.kind === undefined ? storeWhenDone(execution, result) : store(execution, result);
}

function claimSession({ state, fields: { session, caller } }: Execution): boolean {
  return caller === undefined || state.sessions.claim(session, caller);
}

function* storeWhenDone(execution: Execution, task: Task<WriteOutcome>): Task {
  return store(execution, yield* task);
}

/**
 * A write whose refusal is not stored holds up those that follow it, for a round trip each. But one without credentials
 * must be able to run after its client has signed in.
 */
function store({ state, fields }: Execution, outcome: WriteOutcome): WriteOutcome {
  if (outcome.kind === 'denied' && outcome.caller === NO_OWNER) return outcome;
  if ((outcome.kind === 'denied' || outcome.kind === 'overQuota') && state.featureLevel < ORDER_LEVEL) return outcome;
  state.sessions.end(fields.session, fields.sequence, outcome);
  return outcome;
}
