/** A stand-in for the system's resolver, whose answers a test gives. */
import dns from 'node:dns';
import { EventEmitter, once } from 'node:events';
import type { LookupFunction } from 'node:net';
import type { TestContext } from 'node:test';

/** Only lookups of this name are held. */
export const HELD_NAME = 'held.invalid';

export function holdLookups(t: TestContext) {
  const real: LookupFunction = dns.lookup;
  const events = new EventEmitter();
  const held: Parameters<LookupFunction>[] = [];
  let onNew: ((call: Parameters<LookupFunction>) => void) | undefined;
  const end = ([host, options, callback]: Parameters<LookupFunction>, code?: string): void => {
    if (code === undefined) real('127.0.0.1', options, callback);
    else callback(Object.assign(new Error(`getaddrinfo ${code} ${host}`), { code }), '');
  };
  const hold: LookupFunction = (...call) => {
    if (call[0] !== HELD_NAME) return real(...call);
    if (onNew !== undefined) return process.nextTick(onNew, call);
    held.push(call);
    events.emit('lookup');
  };
  t.mock.method(dns, 'lookup', hold);
  /** Ends the lookups that run: with 127.0.0.1, or with an error of this code. */
  const answer = (code?: string): void => {
    for (const call of held.splice(0)) end(call, code);
  };
  /** The same for each lookup that starts from now on. */
  const answerNew = (code?: string): void => {
    onNew = (call) => end(call, code);
  };
  t.after(() => {
    // A client that closes after the test may still connect. The next test would share that lookup.
    answerNew('EAI_AGAIN');
    answer('EAI_AGAIN');
  });
  return {
    answer,
    answerNew,
    holdNew: () => {
      onNew = undefined;
    },
    running: () => held.length,
    started: async () => void (held.length > 0 || (await once(events, 'lookup'))),
  };
}
