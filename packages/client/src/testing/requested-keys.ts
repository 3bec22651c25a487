/** Finds the keys in the requests of a client, whatever their method. So it also covers methods that are added later. */
import assert from 'node:assert/strict';
import { prefixEnd } from '@kvorum/protocol';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import type { AttemptOptions, Connections } from '../base/deps.js';

/** The fields of bytes in requests that are not keys. */
const notKeys: ReadonlySet<string> = new Set(['value']);
/** Their key only chooses a slot, so an empty one does not mean all keys. */
const withOptionalKey: ReadonlySet<string> = new Set([kvMethods.openSession.path, kvMethods.grantLease.path]);

/** Connections that report each part of a request that reaches keys without `prefix`. */
export function reportEscapes(real: Connections, prefix: string, report: (escape: string) => void): Connections {
  return inspected(real, (path, request) => {
    for (const part of partsOf(request)) {
      if (Object.keys(part).length === 0 && withOptionalKey.has(path)) continue;
      if (!isBelow(part, prefix)) report(`${path} ${JSON.stringify(part)}`);
    }
  });
}

/** The keyspaces that a decoded request names, at any depth. Empty text means `default`. */
export function keyspacesOf(message: unknown): string[] {
  if (typeof message !== 'object' || message === null || message instanceof Uint8Array) return [];
  return 'keyspace' in message ? [String(message.keyspace)] : Object.values(message).flatMap(keyspacesOf);
}

/** Connections that show each request, decoded, before they send it. */
export function inspected(
  real: Connections,
  inspect: (path: string, request: unknown, options: AttemptOptions) => void,
): Connections {
  const check = (path: string, request: Uint8Array, options: AttemptOptions): void => {
    const method = Object.values(kvMethods).find((each) => each.path === path) ?? assert.fail(path);
    inspect(path, method.request.decode(request), options);
  };
  return {
    open(address) {
      const channel = real.open(address);
      return {
        unary(path, request, options) {
          check(path, request, options);
          return channel.unary(path, request, options);
        },
        stream(path, request, options) {
          check(path, request, options);
          return channel.stream(path, request, options);
        },
        close: () => channel.close(),
      };
    },
  };
}

type Part = Readonly<Record<string, string>>;

/** For each message that has fields for keys, at any depth: those that are not empty, as text. */
function* partsOf(message: unknown): Generator<Part> {
  if (typeof message !== 'object' || message === null || message instanceof Uint8Array) return;
  const keys = Object.entries(message).flatMap(([name, field]: [string, unknown]) =>
    field instanceof Uint8Array && !notKeys.has(name) ? [[name, Buffer.from(field).toString()] as const] : [],
  );
  if (keys.length > 0) yield Object.fromEntries(keys.filter(([, text]) => text !== ''));
  for (const field of Object.values(message)) yield* partsOf(field);
}

function isBelow({ start, end, ...others }: Part, prefix: string): boolean {
  const keys = Object.values(others);
  if (keys.length > 0) return keys.every((key) => key.startsWith(prefix));
  const last = Buffer.from(prefixEnd(Buffer.from(prefix)) ?? []).toString();
  return start?.startsWith(prefix) === true && (end === last || end?.startsWith(prefix) === true);
}
