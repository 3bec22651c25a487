/**
 * Spans for the calls that an application makes inside a recording span of OpenTelemetry. Its SDK registers itself in a
 * global, so nothing is imported, and without it a call only looks there.
 *
 * A span has no key, value, name of a lock or queue, or error message, because each of them can hold users' data.
 *
 * A call's steps get no spans, nor does the work that it leaves running, such as keep-alives. They inherit a context
 * that marks its span as the client's own. The application's callbacks get the context of their caller back.
 *
 * The SDK queues 2,048 ended spans by default, and drops further ones. A parent ends after its calls, so it would be
 * among the dropped. That is why only its first calls get spans.
 */
import { ClientError } from './errors.js';

/** Names and numbers of `@opentelemetry/api` 1.x. All copies of that package in a process rely on them. */
const API = Symbol.for('opentelemetry.js.api.1');
const ACTIVE_SPAN = Symbol.for('OpenTelemetry Context Key SPAN');
const KIND_CLIENT = 2;
const STATUS_ERROR = 2;

export const SPANS_PER_PARENT_MAX = 256;
const OWN_SPAN = Symbol('the span below which kvorum starts no others');

interface Span {
  isRecording(): boolean;
  setAttribute(name: string, value: string): unknown;
  setStatus(status: { code: number }): unknown;
  end(): void;
}

interface Context {
  getValue(key: symbol): Span | undefined;
  setValue(key: symbol, value: Span): Context;
}

interface Api {
  readonly context: { active(): Context; with<T>(context: Context, run: () => T): T };
  readonly trace: { getTracer(name: string): { startSpan(name: string, options: object, parent: Context): Span } };
}

/** The client and keyspace of a call. */
export interface SpanSource {
  readonly keyspace: string;
  /** The client's option of this name. */
  readonly spans: boolean;
}

/** Where the application has made a call. */
interface Caller extends Api {
  readonly active: Context;
  readonly span: Span;
}

type Method = (...args: unknown[]) => unknown;
/** `wrap` passes on three arguments. */
type MethodName<Target, Result> = string &
  {
    [Name in keyof Target]: Target[Name] extends (...args: infer Args extends readonly unknown[]) => Result
      ? Args['length'] extends 0 | 1 | 2 | 3
        ? Name
        : never
      : never;
  }[keyof Target];

const globals = globalThis as { readonly [API]?: Partial<Api> };
/** How many spans all clients have started below a parent. */
const childCounts = new WeakMap<Span, number>();

/** Runs a call, in a span if its caller has one. */
export function traced<T>(name: string, source: SpanSource, call: () => Promise<T>): Promise<T> {
  const caller = findCaller();
  return caller === undefined ? call() : inSpan(caller, name, source, call);
}

/**
 * The same for methods of a class. Call it in a static block.
 * @param prefix comes before the method's name in that of the span
 */
export function traceMethods<Target extends object>(
  prototype: Target,
  prefix: string,
  sourceOf: (target: Target) => SpanSource,
  names: readonly MethodName<Target, Promise<unknown>>[],
): void {
  for (const name of names) {
    wrap(prototype, name, (caller, call, target) => inSpan(caller, prefix + name, sourceOf(target), call));
  }
}

/** For a method that only starts work in the background: neither gets a span. */
export function hideFromTraces<Target extends object>(prototype: Target, name: MethodName<Target, unknown>): void {
  wrap(prototype, name, (caller, call) => asOwn(caller, caller.span, call));
}

/** For a list: its span lasts from the first read until the end of the loop. */
export function tracedPages<Page>(
  source: SpanSource,
  pages: AsyncGenerator<Page, undefined, undefined>,
): AsyncGenerator<Page, undefined, undefined> {
  const caller = findCaller();
  return caller === undefined ? pages : pagesInSpan(caller, source, pages);
}

function findCaller(): Caller | undefined {
  const api = globals[API];
  if (api?.context === undefined || api.trace === undefined) return undefined;
  const active = api.context.active();
  const span = active.getValue(ACTIVE_SPAN);
  if (span?.isRecording() !== true || span === active.getValue(OWN_SPAN)) return undefined;
  return { context: api.context, trace: api.trace, active, span };
}

function wrap<Target extends object>(
  prototype: Target,
  name: string,
  around: (caller: Caller, call: () => unknown, target: Target) => unknown,
): void {
  const method = Reflect.get(prototype, name) as Method;
  const callFor = (caller: Caller, target: Target, ...args: unknown[]): unknown => {
    const bound = args.map((arg) => (typeof arg === 'function' ? bindTo(caller, arg as Method) : arg));
    return around(caller, () => method.apply(target, bound), target);
  };
  // It has no closure and no list of arguments, so that a call without a span allocates nothing.
  function wrapped(this: Target, a: unknown, b: unknown, c: unknown): unknown {
    const caller = findCaller();
    return caller === undefined ? method.call(this, a, b, c) : callFor(caller, this, a, b, c);
  }
  Object.defineProperties(wrapped, { name: { value: name }, length: { value: method.length } });
  Reflect.set(prototype, name, wrapped);
}

function bindTo({ context, active }: Caller, callback: Method): Method {
  return (...args) => context.with(active, () => callback(...args));
}

function asOwn<T>({ context, active }: Caller, span: Span, call: () => T): T {
  return context.with(active.setValue(ACTIVE_SPAN, span).setValue(OWN_SPAN, span), call);
}

async function inSpan<T>(caller: Caller, name: string, source: SpanSource, call: () => T | Promise<T>): Promise<T> {
  const span = startSpan(caller, name, source);
  if (span === undefined) return await asOwn(caller, caller.span, call);
  try {
    return await asOwn(caller, span, call);
  } catch (error) {
    noteError(span, error);
    throw error;
  } finally {
    span.end();
  }
}

async function* pagesInSpan<Page>(
  caller: Caller,
  source: SpanSource,
  pages: AsyncGenerator<Page, undefined, undefined>,
): AsyncGenerator<Page, undefined, undefined> {
  const span = startSpan(caller, 'list', source);
  if (span === undefined) return yield* pages;
  try {
    return yield* pages;
  } catch (error) {
    noteError(span, error);
    throw error;
  } finally {
    span.end();
  }
}

/** Undefined if the client makes no spans, or if the parent has its share. */
function startSpan({ trace, active, span }: Caller, name: string, { keyspace, spans }: SpanSource): Span | undefined {
  const count = childCounts.get(span) ?? 0;
  if (!spans || count >= SPANS_PER_PARENT_MAX) return undefined;
  childCounts.set(span, count + 1);
  const attributes = { 'db.system.name': 'kvorum', 'db.operation.name': name, 'db.namespace': keyspace || 'default' };
  return trace.getTracer('kvorum/client').startSpan(`kvorum ${name}`, { kind: KIND_CLIENT, attributes }, active);
}

/** A false condition and a cancelled call are outcomes that programs expect. */
function noteError(span: Span, error: unknown): void {
  const type = error instanceof ClientError ? error.code : '_OTHER';
  span.setAttribute('error.type', type);
  if (type !== 'CONDITION_FAILED' && type !== 'CANCELLED') span.setStatus({ code: STATUS_ERROR });
}
