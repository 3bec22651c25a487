/**
 * Commits the transaction of `POST /txn`. If it adds jobs, the client's `addTo` and `commit` run here with the caller's
 * rights. They choose the jobs' keys, guard them, and send the transaction again after a lost race.
 *
 * Adding to a group writes an `order` key before the commit. So a dry run comes first, which finds all wrong input. Of
 * the commits that add to a group at once, only one succeeds, so the requests of a node take turns.
 */
import { ClientError } from '@kvorum/client/internal/base/errors.js';
import { KeyPrefix } from '@kvorum/client/internal/base/key-prefix.js';
import { checkId, settingsOf, tooLarge } from '@kvorum/client/internal/recipes/queue/adding/new-job.js';
import { TxnAdder } from '@kvorum/client/internal/recipes/queue/adding/txn-adder.js';
import { Deadline } from '@kvorum/client/internal/recipes/queue/helpers/deadline.js';
import { requestBytesMax } from '@kvorum/protocol';
import type { Txn, TxnOperation, TxnOperationResult, TxnResult } from '../../service/kv-service.js';
import { operations } from '../../service/operations/operations.js';
import { slotOfRequest } from '../../service/request-slot.js';
import type { Exchange } from './exchange.js';
import { REPLACE_JOB_MS } from './limits.js';
import { openToWrite } from './open-queue.js';
import { recipeDeps } from './recipe-deps.js';
import { answerError } from './recipe-route.js';
import type { RouteDeps } from './route.js';
import { type Add, type JsonTxn, parseJson, type Step } from './txn-json.js';

type Added = { readonly kind: 'add'; id: string; added: boolean };
export type JsonResult = Omit<TxnResult, 'results'> & { readonly results: readonly (TxnOperationResult | Added)[] };
type Call = Readonly<{ exchange: Exchange; node: RouteDeps; deadline: Deadline; timeoutMs: number | undefined }>;
type Jobs = Map<Step, Awaited<ReturnType<typeof openJob>>>;

/** Ends a dry run whose transaction has passed the checks. */
const passed = new Error('the dry run has passed');
/** The fields of an `add` that have other names in the client's errors. */
const fieldNames: Readonly<Record<string, string>> = { name: 'add', key: 'add', keyspace: 'add', value: 'job' };

export async function commitTxn(exchange: Exchange, node: RouteDeps, txn: JsonTxn, timeoutMs: number | undefined) {
  const adds = [...txn.success, ...txn.failure].filter((step) => step.kind === 'add');
  if (adds.length === 0) return exchange.execute(operations.txn, { txn: txn as Txn, options: {} }, timeoutMs);
  const hasGroup = adds.some(({ options }) => options.group !== undefined);
  const deadline = new Deadline(exchange, { timeoutMs: timeoutMs ?? (hasGroup ? REPLACE_JOB_MS : undefined) });
  const [call, jobs]: [Call, Jobs] = [{ exchange, node, deadline, timeoutMs }, new Map()];
  try {
    for (const add of adds) jobs.set(add, await openJob(call, add, [...jobs.values()]).catch(failAt(add)));
    await commit(call, txn, jobs, true).catch((error: Error) => error === passed || Promise.reject(error));
    // Only now, because parsing blocks the node: the caller may write to the queues, and all jobs fit into one request.
    for (const { job, path } of adds) parseJson(job, `${path}.job`);
    const turn = { exchange, deadline, bodyBytes: exchange.bodyBytes };
    const run = ([group, ...rest]: string[]): Promise<JsonResult> =>
      group ? node.turns.run(group, turn, () => run(rest)) : commit(call, txn, jobs);
    // All requests take their turns in the same order, so none waits for another in a circle.
    return await run([...new Set(jobs.values().flatMap(({ group }) => (group ? [group] : [])))].sort());
  } catch (cause) {
    throw answerError(exchange, cause);
  }
}

/** @param earlier the request's other jobs. Those of one queue share their adder, which keeps them in order. */
async function openJob({ exchange, node, ...call }: Call, add: Add, earlier: { queue: string; adder: TxnAdder }[]) {
  const { name, job, options } = add;
  const [id, settings] = [options.id === undefined ? undefined : checkId(options.id), settingsOf(options)];
  const json = job.subarray(job.findIndex(isNoSpace), job.findLastIndex(isNoSpace) + 1);
  if (json.length > requestBytesMax) throw tooLarge(json, `${requestBytesMax} bytes, including its keys`);
  const where = { prefix: add.prefix, timeout: call.timeoutMs };
  const { deps, prefix, key: queue } = await openToWrite(exchange, where, node, { isLong: true }, name);
  const dryEnd = { prefix, timeMs: 0, revision: 0, chance: 0 };
  const adder = earlier.find((other) => other.queue === queue)?.adder ?? new TxnAdder(deps, name);
  /** The result is final after the commit. */
  const addTo = async (builder: Parameters<TxnAdder['add']>[0], isDry: boolean): Promise<Added> => {
    const result: Added = { kind: 'add', id: '', added: true };
    const own = { ...settings, onDuplicate: () => (result.added = false) };
    result.id = await adder.add(builder, { json, id }, own, isDry ? { ...call, dryEnd } : call).catch(failAt(add));
    return result;
  };
  return { addTo, adder, queue, group: settings.group && `${queue}/group/${settings.group}` };
}

/**
 * The client's builder cannot express all of the caller's comparisons and operations, such as an increment by 0. So it
 * gets stand-ins of the same size, and the caller's own take their places in each transaction that it sends.
 */
async function commit({ exchange, node, deadline, timeoutMs }: Call, txn: JsonTxn, jobs: Jobs, isDry = false) {
  let answer: TxnResult = { succeeded: true, revision: 0, results: [], isCompacted: false };
  const execute: Exchange['execute'] = async (operation, given, leftMs) => {
    if (operation.name !== operations.txn.name) return exchange.execute(operation, given, leftMs);
    const sent = (given as { readonly txn: Txn }).txn;
    const own = { ...txn, success: filled(sent.success, txn.success), failure: filled(sent.failure, txn.failure) };
    const request = { txn: own, options: {} };
    if (isDry) {
      operations.txn.check?.(request, exchange.limits);
      if (await deps.isSharded({})) slotOfRequest(operations.txn, request);
      throw passed;
    }
    if (deadline.leftMs === 0) throw deadline.error(false);
    answer = await exchange.execute(operations.txn, request, leftMs);
    // The route reports lost reads, and only for the transaction whose guards have held.
    return { ...answer, isCompacted: false } as never;
  };
  // A copy of the exchange would not notice a hang-up.
  const requester = new Proxy(exchange, { get: (own, key) => (key === 'execute' ? execute : Reflect.get(own, key)) });
  const deps = await recipeDeps(requester, node, KeyPrefix.none, { timeoutMs, isLong: true });
  const builder = deps.kv.txn();
  for (const compare of txn.compares) builder.if(compare.key, 'value', '=', filler(compare));
  const put = async (step: Step): Promise<Added | undefined> =>
    step.kind === 'add' ? jobs.get(step)?.addTo(builder, isDry) : void builder.set(step.key, filler(step));
  const ofThen = Promise.all(txn.success.map(put));
  builder.else();
  const added = await Promise.all([ofThen, Promise.all(txn.failure.map(put))]);
  await builder.commit(deadline.step());
  // The results of a branch with guards are nested, as in `filled`.
  const [ofBranch, [first]] = [added[answer.succeeded ? 0 : 1], answer.results];
  const { results } = first?.kind === 'transaction' && answer.results.length < ofBranch.length ? first : answer;
  return { ...answer, results: results.map((result, at) => ofBranch[at] ?? result) };
}

/** Replaces the stand-ins of a branch. If the branch has guards, it is nested in one operation that checks them. */
function filled(sent: readonly TxnOperation[], steps: readonly Step[]): TxnOperation[] {
  const [first] = sent;
  if (first?.kind === 'transaction' && sent.length < steps.length)
    return [{ ...first, transaction: { ...first.transaction, success: filled(first.transaction.success, steps) } }];
  return steps.flatMap((step, at) => (step.kind === 'add' ? sent.slice(at, at + 1) : step));
}

/** Gives an error of the client's checks the place of the `add`. */
const failAt = (add: Add) => (error: unknown) => {
  if (!(error instanceof ClientError) || error.field === undefined) throw error;
  const field = `${add.path}.${fieldNames[error.field] ?? error.field}`;
  throw new ClientError(error.code, `${add.path}: ${error.message}`, { field });
};

/** As many bytes as a comparison or an operation has besides its key. */
const filler = ({ key: _, ...rest }: { readonly key: Uint8Array }): Uint8Array =>
  Buffer.concat(Object.values(rest).filter((field) => field instanceof Uint8Array));
const isNoSpace = (byte: number): boolean => byte > 0x20;
