/** Scripted servers with a common history: a script decides how each stream splits it, and how the stream ends. */
import { KvorumError } from '@kvorum/protocol';
import { decodeWatchRequest, encodeWatchResponse, WatchEventKind } from '@kvorum/protocol/kvorum/v1/watch.js';
import { ClientError } from '../../base/errors.js';
import type { WatchServer } from '../watch.js';

/** The script of one stream. */
export interface StreamScript {
  /** How many messages follow the first one, if there are enough changes. */
  readonly messages: number;
  /** The most events in a message. */
  readonly eventsMax: number;
  /** Whether revisions with more than `eventsMax` events are split. */
  readonly fragments: boolean;
  /** How many revisions before the requested one are sent as well. */
  readonly replays: number;
  /** How many of the newest revisions this server lacks. */
  readonly lag: number;
  /** How it ends: with an error, without one, or by falling silent. */
  readonly end: 'UNAVAILABLE' | 'STOPPED' | 'INTERNAL' | 'TOO_MANY_REQUESTS' | 'finished' | 'silent';
  /** Whether it fails before the first message. */
  readonly isRefused: boolean;
}

const calm: StreamScript = {
  messages: Number.POSITIVE_INFINITY,
  eventsMax: Number.POSITIVE_INFINITY,
  fragments: false,
  replays: 0,
  lag: 0,
  end: 'silent',
  isRefused: false,
};

interface Update {
  readonly revision: number;
  readonly events: readonly { readonly revision: number; readonly name: string }[];
  readonly isFragment: boolean;
}

export class ScriptedServers {
  /** The names of the changes of each revision, from revision 1. */
  readonly history: (readonly string[])[] = [];
  compactRevision = 0;
  /** The requested revision of each stream. */
  readonly asked: number[] = [];
  /** Scripts of the next streams. After the last one, nothing fails. */
  readonly scripts: StreamScript[] = [];
  /** Called before each message. */
  onMessage: () => void = () => undefined;
  /** Whether the watch should leave its server. */
  isFar: () => boolean = () => false;
  openStreams = 0;
  messagesRead = 0;
  succeeded = 0;
  failed = 0;
  silent = 0;
  #changed: (() => void)[] = [];

  /** Adds revisions. */
  write(...revisions: readonly (readonly string[])[]): void {
    this.history.push(...revisions);
    const listeners = this.#changed;
    this.#changed = [];
    for (const listener of listeners) listener();
  }

  /** All changes from a revision, as `revision:name`. */
  changesFrom(first: number): string[] {
    return this.history.flatMap((names, index) =>
      index + 1 < first ? [] : names.map((name) => changeName(index + 1, name)),
    );
  }

  readonly pick = (): WatchServer => ({
    channel: {
      stream: (_path, request, { signal }) => this.#stream(decodeWatchRequest(request).fromRevision, signal),
    },
    succeeded: () => {
      this.succeeded += 1;
    },
    failed: (cause) => {
      this.failed += 1;
      if (!(cause instanceof KvorumError)) return new ClientError('INTERNAL', String(cause));
      return new ClientError(cause.code, cause.message, { compactRevision: cause.details.compactRevision });
    },
    isFar: () => this.isFar(),
    fellSilent: () => {
      this.silent += 1;
    },
  });

  async *#stream(fromRevision: number, signal: AbortSignal | undefined): AsyncGenerator<Uint8Array> {
    this.asked.push(fromRevision);
    const script = this.scripts.shift() ?? calm;
    this.openStreams += 1;
    try {
      const known = (): number => Math.max(0, this.history.length - script.lag);
      if (script.isRefused) throw failure(script.end);
      const begin = fromRevision === 0 ? this.history.length + 1 : fromRevision;
      this.#checkCompacted(begin);
      yield this.#message({ revision: begin - 1, events: [], isFragment: false });
      let next = Math.min(begin, Math.max(1, this.compactRevision, begin - script.replays));
      for (let count = 0; count < script.messages;) {
        // Repeated revisions may have been compacted.
        next = Math.max(next, Math.min(begin, this.compactRevision));
        this.#checkCompacted(next);
        if (next > known()) {
          if (signal?.aborted === true) return;
          if (script.messages !== Number.POSITIVE_INFINITY) break;
          await this.#change(signal);
          continue;
        }
        for (const update of this.#updates(next, known(), script)) {
          count += 1;
          if (count > script.messages) break;
          yield this.#message(update);
          next = update.revision + 1;
        }
      }
      if (script.end === 'silent') await aborted(signal);
      else if (script.end !== 'finished') throw failure(script.end);
    } finally {
      this.openStreams -= 1;
    }
  }

  #message(update: Update): Uint8Array {
    this.onMessage();
    this.messagesRead += 1;
    return encodeWatchResponse({
      revision: update.revision,
      isFragment: update.isFragment,
      events: update.events.map(({ revision, name }) => ({
        kind: name.startsWith('-') ? WatchEventKind.DELETE : WatchEventKind.PUT,
        kv: { key: Buffer.from(name), value: Buffer.from(name), createRevision: 1, modRevision: revision, version: 1 },
      })),
    });
  }

  /** The next revisions that fit into a message, or parts of one. */
  *#updates(from: number, known: number, { eventsMax, fragments }: StreamScript): Generator<Update> {
    const named = (revision: number): Update['events'] =>
      (this.history[revision - 1] ?? []).map((name) => ({ revision, name }));
    const first = named(from);
    if (fragments && first.length > eventsMax) {
      for (let at = 0; at < first.length; at += eventsMax) {
        const isFragment = at + eventsMax < first.length;
        yield { revision: isFragment ? from - 1 : from, events: first.slice(at, at + eventsMax), isFragment };
      }
      return;
    }
    let last = from;
    let events = first;
    while (last < known && events.length < eventsMax) {
      last += 1;
      const more = named(last);
      const rest = eventsMax - events.length;
      // The first part of a revision may follow whole ones in the same message.
      if (fragments && more.length > rest) {
        yield { revision: last - 1, events: [...events, ...more.slice(0, rest)], isFragment: true };
        yield { revision: last, events: more.slice(rest), isFragment: false };
        return;
      }
      events = [...events, ...more];
    }
    yield { revision: last, events, isFragment: false };
  }

  #checkCompacted(next: number): void {
    const { compactRevision } = this;
    if (next < compactRevision) throw new KvorumError('COMPACTED', 'compacted', { compactRevision });
  }

  #change(signal: AbortSignal | undefined): Promise<void> {
    return Promise.race([new Promise<void>((resolve) => this.#changed.push(resolve)), aborted(signal)]);
  }
}

/** Names a change as {@link ScriptedServers.changesFrom} does. */
export function changeName(revision: number, name: string): string {
  return `${revision}:${name}`;
}

function failure(end: StreamScript['end']): KvorumError {
  return new KvorumError(end === 'finished' || end === 'silent' ? 'UNAVAILABLE' : end, 'as the script says');
}

function aborted(signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted === true) resolve();
    else signal?.addEventListener('abort', () => resolve());
  });
}
