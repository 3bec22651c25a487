/** Server-sent events that continue after any failure. An `EventSource` gives up after some, and misses a silent one. */
import { DENIED_EVENT, messageOf, request, RequestError } from './request.js';

export interface StreamOptions {
  /** A connection that is silent for this long counts as lost. */
  readonly idleMs: number;
  readonly onEvent: (type: string, data: string) => void;
  /** The next event shows that the problem is over. */
  readonly onProblem: (problem: string) => void;
  /** The stream continues with the next change, because it cannot resume. */
  readonly onGap?: () => void;
  /**
   * Over HTTP/1.1, a browser opens only six connections to a host across all tabs. While this returns true, the stream
   * frees its connection most of the time, and resumes where it was.
   */
  readonly shouldYield?: () => boolean;
}

const RETRY_MS = 1_000;
/** How long a stream that yields keeps its connection. */
const TURN_MS = 250;

/** Returns a function that ends the stream. */
export function followStream(path: string, options: StreamOptions): () => void {
  const { idleMs, onEvent, onProblem, onGap, shouldYield } = options;
  const stop = new AbortController();
  let lastId: string | undefined;
  let retryMs = RETRY_MS;
  const receive = (fields: ReadonlyMap<string, string>): void => {
    const [type, data] = [fields.get('event'), fields.get('data')];
    retryMs = Number(fields.get('retry') ?? retryMs);
    if (type === undefined || data === undefined) return;
    if (type === 'failure' || type === 'compacted') {
      dispatchEvent(new Event(DENIED_EVENT));
      const body = JSON.parse(data);
      throw new RequestError(200, body.error ?? body);
    }
    lastId = fields.get('id') ?? lastId;
    onEvent(type, data);
  };
  /** Resolves with true if the next connection can follow at once. */
  const connect = async (): Promise<boolean> => {
    const beganMs = performance.now();
    let hasWorked = false;
    const [idle, turn] = [new AbortController(), new AbortController()];
    let idleTimer = setTimeout(() => idle.abort(), idleMs);
    let turnTimer: ReturnType<typeof setInterval> | undefined;
    try {
      const signal = AbortSignal.any([stop.signal, idle.signal, turn.signal]);
      const response = await request(path, { signal, headers: lastId ? { 'Last-Event-ID': lastId } : {} });
      for await (const fields of eventsOf(response)) {
        if (signal.aborted) break;
        clearTimeout(idleTimer);
        idleTimer = setTimeout(() => idle.abort(), idleMs);
        turnTimer ??= shouldYield && setInterval(() => shouldYield() && turn.abort(), TURN_MS);
        receive(fields);
        hasWorked = true;
      }
      throw new Error('the stream has ended');
    } catch (error) {
      if (stop.signal.aborted || turn.signal.aborted) return false;
      // Behind a load balancer, another node takes over, so one broken connection is no problem yet.
      const isBroken = hasWorked && !idle.signal.aborted && !(error instanceof RequestError);
      if (isBroken && performance.now() - beganMs > RETRY_MS) return true;
      if (!(error instanceof RequestError)) onProblem(`${location.host} does not answer`);
      else if (error.code !== 'COMPACTED' && error.code !== 'HISTORY_CHANGED') onProblem(messageOf(error));
      else {
        lastId = undefined;
        onGap?.();
      }
      return false;
    } finally {
      clearTimeout(idleTimer);
      clearInterval(turnTimer);
      turn.abort();
    }
  };
  const run = async (): Promise<void> => {
    while (!stop.signal.aborted) {
      if (!(await connect())) await sleep(retryMs);
    }
  };
  void run();
  return () => stop.abort();
}

export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** The fields of each event. A node writes each field on one line. */
async function* eventsOf({ body }: Response): AsyncGenerator<ReadonlyMap<string, string>> {
  const reader = body?.pipeThrough(new TextDecoderStream()).getReader();
  let rest = '';
  for (let chunk = await reader?.read(); chunk?.done === false; chunk = await reader?.read()) {
    const texts = (rest + chunk.value).split('\n\n');
    rest = texts.pop() ?? '';
    for (const text of texts) {
      const lines = text.split('\n').map((line) => [line, line.indexOf(':')] as const);
      yield new Map(lines.map(([line, colon]) => [line.slice(0, colon), line.slice(colon + 2)]));
    }
  }
}
