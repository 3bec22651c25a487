/** A node's last hour, for the dashboard: a sample of its metrics every ten seconds, and its log lines. */
import type { Clock, Log, LogFields, Timer } from '../../env/env.js';
import type { HistoryLine, HistorySample, NodeHistory } from '../../membership/cluster-service.js';
import { isPlaced } from '../../registry/placement.js';
import { logEvents } from '../../shard/log-events.js';
import { quantile } from '../health/recent-syncs.js';

/** Counters and current values. */
export interface TelemetrySource {
  readonly requests: number;
  readonly writes: number;
  /** Requests and log syncs by duration, both with the same bounds. */
  readonly requestCounts: readonly number[];
  readonly syncCounts: readonly number[];
  readonly boundsMs: readonly number[];
  readonly behindEntries: number;
  readonly missingEntries: HistorySample['missingEntries'];
  readonly isLeader: boolean;
  readonly compactRevision: number;
  readonly memoryBytes: number;
  readonly dataBytes: number;
  readonly diskBytes: HistorySample['diskBytes'];
  readonly connections?: number;
}

interface Reading extends TelemetrySource {
  readonly readMs: number;
}

const SAMPLE_MS = 10_000;
/** A rate over less time than this would be mostly chance. */
const CURRENT_MS_MIN = 2_000;
const SAMPLES_MAX = 360;
const LINES_MAX = 200;
/**
 * Minimum time between two lines about compactions. A busy cluster compacts every few seconds, which would push out all
 * other lines.
 */
const COMPACTION_LINE_MS = 300_000;
/** Longer texts are cut, so that one line cannot fill the response. */
const FIELD_CHARS_MAX = 300;

export class Telemetry {
  readonly #clock: Clock;
  readonly #startedMs: number;
  readonly #samples: HistorySample[] = [];
  readonly #lines: HistoryLine[] = [];
  #read: (() => Reading) | undefined;
  /** Those of the last two samples, the newer first. */
  #readings: readonly Reading[] = [];
  #droppedMs: number | undefined;
  #loopDelayMs = 0;
  #compactionNotedMs = Number.NEGATIVE_INFINITY;
  #timer: Timer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#startedMs = clock.wallMs();
  }

  /** Returns a log that writes to `log`, and whose lines are remembered, except those of level debug. */
  listenTo(log: Log): Log {
    return new RememberedLog(log, {}, (level, message, fields) => this.#remember(level, message, fields));
  }

  start(source: () => TelemetrySource): void {
    const read = (): Reading => ({ ...source(), readMs: this.#clock.nowMs() });
    let before = read();
    this.#read = read;
    this.#readings = [before];
    this.#timer ??= this.#clock.setInterval(
      SAMPLE_MS,
      () => {
        const now = read();
        this.#samples.push(this.#sampleOf(before, now));
        if (this.#samples.length > SAMPLES_MAX) this.#samples.shift();
        this.#loopDelayMs = 0;
        if (now.isLeader && now.compactRevision > before.compactRevision) this.#noteCompaction(now.compactRevision);
        this.#readings = [now, before];
        before = now;
      },
      SAMPLE_MS / 10,
    );
  }

  /** Records a delay of the event loop. */
  delayed(ms: number): void {
    this.#loopDelayMs = Math.max(this.#loopDelayMs, ms);
  }

  /** The samples and lines after the wall-clock time `sinceMs`. */
  since(sinceMs: number): NodeHistory {
    const isNew = ({ atMs }: { readonly atMs: number }): boolean => atMs > sinceMs;
    const now = this.#read?.();
    const before = now && this.#readings.find(({ readMs }) => now.readMs - readMs >= CURRENT_MS_MIN);
    const current = now && before && this.#sampleOf(before, now);
    return {
      startedMs: this.#startedMs,
      samples: this.#samples.filter(isNew),
      current,
      lines: this.#lines.filter(isNew),
      droppedMs: this.#droppedMs,
    };
  }

  /** Idempotent. */
  close(): void {
    this.#timer?.cancel();
    this.#read = undefined;
  }

  #remember(level: HistoryLine['level'], message: string, fields: LogFields): void {
    // One dead node causes hundreds of elections in keyspaces, which would push out all other lines.
    if (fields['event'] === logEvents.roleChanged && isPlaced(Number(fields['shard']))) return;
    // The role `anonymous` may read the history, but not who causes the load.
    const { busiestCallers: _, ...open } = fields;
    this.#lines.push({ atMs: this.#clock.wallMs(), level, message, fields: shown(open) });
    if (this.#lines.length <= LINES_MAX) return;
    // Splits and moves log a few lines for each shard. Those go first while they take more than half of the room.
    const ofShards = this.#lines.flatMap((line, at) => (isPlaced(Number(line.fields['shard'])) ? at : []));
    const [dropped] = this.#lines.splice(ofShards.length > LINES_MAX / 2 ? (ofShards[0] ?? 0) : 0, 1);
    this.#droppedMs = Math.max(this.#droppedMs ?? 0, dropped?.atMs ?? 0);
  }

  /** Adds a line to the history only, not to the log, because compactions are routine. */
  #noteCompaction(revision: number): void {
    const nowMs = this.#clock.nowMs();
    if (nowMs - this.#compactionNotedMs < COMPACTION_LINE_MS) return;
    this.#compactionNotedMs = nowMs;
    this.#remember('info', 'removed old versions of keys (compaction)', { revision });
  }

  #sampleOf(before: Reading, now: Reading): HistorySample {
    const seconds = Math.max(now.readMs - before.readMs, CURRENT_MS_MIN) / 1_000;
    const perSecond = (count: number): number => Math.round((count / seconds) * 10) / 10;
    const { boundsMs, behindEntries, missingEntries, memoryBytes, dataBytes, diskBytes, connections } = now;
    const requests = difference(now.requestCounts, before.requestCounts);
    const syncs = difference(now.syncCounts, before.syncCounts);
    return {
      atMs: this.#clock.wallMs(),
      requestsPerS: perSecond(now.requests - before.requests),
      writesPerS: perSecond(now.writes - before.writes),
      requestP50Ms: quantile(requests, boundsMs, 0.5),
      requestP99Ms: quantile(requests, boundsMs, 0.99),
      syncP99Ms: quantile(syncs, boundsMs, 0.99),
      loopDelayMs: Math.round(this.#loopDelayMs * 10) / 10,
      behindEntries,
      missingEntries,
      memoryBytes,
      dataBytes,
      diskBytes,
      connections,
    };
  }
}

function difference(now: readonly number[], before: readonly number[]): number[] {
  return now.map((count, at) => count - (before[at] ?? 0));
}

function shown(fields: LogFields): HistoryLine['fields'] {
  const texts = Object.entries(fields).flatMap(([name, value]) =>
    value === undefined || value === null ? [] : [[name, String(value).slice(0, FIELD_CHARS_MAX)]],
  );
  return Object.fromEntries(texts);
}

type Remember = (level: HistoryLine['level'], message: string, fields: LogFields) => void;

class RememberedLog implements Log {
  readonly #log: Log;
  readonly #own: LogFields;
  readonly #remember: Remember;

  constructor(log: Log, own: LogFields, remember: Remember) {
    this.#log = log;
    this.#own = own;
    this.#remember = remember;
  }

  get isDebug(): boolean {
    return this.#log.isDebug;
  }

  get lostLines(): number | undefined {
    return this.#log.lostLines;
  }

  get audit(): Log['audit'] {
    return this.#log.audit;
  }

  debug(message: string, fields?: LogFields): void {
    this.#log.debug(message, fields);
  }

  info(message: string, fields?: LogFields): void {
    this.#log.info(message, fields);
    // Audit lines name keys, which the users of the dashboard may not see.
    if (fields?.['event'] !== 'audit') this.#remember('info', message, { ...this.#own, ...fields });
  }

  warn(message: string, fields?: LogFields): void {
    this.#log.warn(message, fields);
    this.#remember('warn', message, { ...this.#own, ...fields });
  }

  error(message: string, fields?: LogFields): void {
    this.#log.error(message, fields);
    this.#remember('error', message, { ...this.#own, ...fields });
  }

  child(fields: LogFields): Log {
    return new RememberedLog(this.#log.child(fields), { ...this.#own, ...fields }, this.#remember);
  }
}
