/**
 * The promise of `remove` with `force`, checked on the history of a queue's keys: a cancelled job is never stored, taken or
 * buried again, it gets no result, and its worker lets its group go on only after the handler has ended.
 *
 * The notice for waiters tells that a revision is a cancel. So a cancel that fails to fence its worker is seen, too.
 */
import { keysOf } from '@kvorum/client/internal/recipes/queue/formats/job-keys.js';
import { decodeUtf8 } from '@kvorum/core/base/utf8.js';
import type { HistoryRecord } from '@kvorum/core/kv/history.js';
import { unescapeName } from '@kvorum/protocol/internal/recipe-keys.js';
import type { Violate } from '../run-report.js';

interface Cancel {
  readonly revision: number;
  /** The revision that has deleted its mark. */
  unmarkedAt?: number;
}

const NOTICE = '%N';
const LINK = '%L';
/** Other keys can have a cancelled job's name: those of its handler, and those of a new job with its generated id. */
const ofJob: ReadonlySet<string> = new Set(['jobs', 'marks', 'tries', 'uncounted', 'options', 'dead', 'oversized']);

/** The id, as keys spell it, and the code of the error, if the key `KIND/NAME` tells waiters why a job has no result. */
export function noticeIn(kind: string, name: string, text = ''): { id: string; code: string } | undefined {
  const [, code] = /"code":"(\w+)"/.exec(text) ?? [];
  const isNotice = kind === 'uncounted' && name.startsWith(NOTICE) && code !== undefined;
  return isNotice ? { id: name.slice(NOTICE.length), code } : undefined;
}

export class CancelledJobs {
  /** The ids for which a program has called `remove` with `force`. */
  readonly asked = new Set<string>();
  /** The ids of those jobs whose key was deleted after that call began. */
  readonly gone = new Set<string>();
  /** The ids of the jobs whose handlers have seen JOB_CANCELLED, and still run. */
  readonly lingering = new Set<string>();
  /** The cancels of jobs that a worker held, by the name of the job. */
  readonly #cancels = new Map<string, Cancel>();
  /** By id, the name of the job that was last taken. */
  readonly #taken = new Map<string, string>();
  /** The ids whose last job was cancelled. */
  readonly #ended = new Set<string>();
  readonly #prefix: string;
  readonly #violate: Violate;

  constructor(prefix: string, violate: Violate) {
    this.#prefix = prefix;
    this.#violate = violate;
  }

  /** The number of cancels that hit a job that a worker held. */
  get count(): number {
    return this.#cancels.size;
  }

  /** Takes the records in order. */
  add({ key: bytes, isTombstone, main, row }: HistoryRecord): void {
    const key = decodeUtf8(bytes);
    const [kind = '', name = '', nested] = key.slice(this.#prefix.length).split('/');
    if (!key.startsWith(this.#prefix) || nested !== undefined) return;
    if (isTombstone) return this.#deleted(kind, name, main);
    const notice = noticeIn(kind, name, decodeUtf8(row.value));
    if (notice?.code === 'JOB_CANCELLED') return this.#cancelled(unescapeName(notice.id), main);
    const { id } = keysOf(this.#prefix, name);
    const { revision = main } = this.#cancels.get(name) ?? {};
    const isOutcome = kind === 'results' || notice !== undefined;
    if ((revision < main && ofJob.has(kind)) || (isOutcome && this.#ended.has(unescapeName(notice?.id ?? name))))
      this.#violate('cancelled jobs end', `${key} was written at revision ${main}, after its job was cancelled`);
    if (kind === 'marks' && row.lease !== 0n) this.#taken.set(id, name);
    if (kind === 'jobs') this.#ended.delete(id);
    // A later `replace` can let the id stand for another job of its chain, whose result it then gets.
    if (kind === 'ids' && name.startsWith(LINK)) this.#ended.delete(unescapeName(name.slice(LINK.length)));
  }

  #cancelled(id: string, revision: number): void {
    const name = this.#taken.get(id);
    if (name === undefined)
      return this.#violate('held jobs stay', `job ${id} counts as cancelled, but was never taken`);
    this.#cancels.set(name, { revision });
    this.#ended.add(id);
  }

  /** The end of a lease deletes only the mark. A worker deletes `tries` with it. */
  #deleted(kind: string, name: string, revision: number): void {
    const { id, group } = keysOf(this.#prefix, name);
    const cancel = this.#cancels.get(name);
    if (kind === 'jobs' && this.asked.has(id)) this.gone.add(id);
    if (cancel === undefined) return;
    if (kind === 'marks') cancel.unmarkedAt = revision;
    const isByWorker = kind === 'tries' && (cancel.unmarkedAt ?? revision) === revision;
    if (isByWorker && group !== undefined && this.lingering.has(id))
      this.#violate('one job of a group', `${name} was released at revision ${revision}, before its handler ended`);
  }
}
