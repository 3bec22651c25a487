/** HTTP requests for users, roles and tokens, and their answers as text. */
import { z } from 'zod';
import { formatTable, printJson, printLines } from '../output.js';
import type { Terminal } from '../terminal.js';
import { askAny } from './ask-any.js';
import { withQuery } from './cluster.js';
import type { ConnectionFlags } from './connection.js';
import { readEndpoints } from './endpoint.js';
import { readShown, type ShownAnswer, unexpectedAnswer } from './json-answer.js';
import type { HttpMethod } from './request.js';

const WAIT_MS_DEFAULT = 15_000;

const names = z.array(z.string());
const grant = z.object({ access: z.string(), keyspace: z.string() }).catchall(z.string());
export const seenUser = z.object({ name: z.string(), roles: names, hasPassword: z.boolean() });
export const seenRole = z.object({ name: z.string(), abilities: names, grants: z.array(grant) });
export const seenSwitch = z.object({ enabled: z.boolean(), suggestions: z.array(z.string()).default([]) });

type Flags = ConnectionFlags & { readonly json?: boolean };

export interface RightsRequest {
  readonly method: HttpMethod;
  /** The segments after `/auth/`. */
  readonly path: readonly string[];
  readonly query?: Readonly<Record<string, string | undefined>>;
  readonly body?: object;
}

/** Throws a CommandError. */
export async function askRights<T>(
  terminal: Terminal,
  flags: Flags,
  { method, path, query = {}, body }: RightsRequest,
  schema: z.ZodType<T>,
): Promise<ShownAnswer<T>> {
  const target = withQuery(`/auth/${path.map(encodeURIComponent).join('/')}`, query);
  const answer = await askAny(readEndpoints(flags, terminal.env), {
    method,
    target,
    waitMs: flags.timeout ?? WAIT_MS_DEFAULT,
    body: body && Buffer.from(JSON.stringify(body)),
  });
  return readShown(answer, schema, unexpectedAnswer(target));
}

/** Prints the answer: as it is with `--json`, else as `linesOf` puts it. */
export async function showRights<T>(
  terminal: Terminal,
  flags: Flags,
  request: RightsRequest,
  schema: z.ZodType<T>,
  linesOf: (shown: T) => readonly string[],
): Promise<void> {
  const { shown, raw } = await askRights(terminal, flags, request, schema);
  if (flags.json === true) printJson(terminal.stdout, raw ?? {});
  else printLines(terminal.stdout, linesOf(shown));
}

/** For a change whose answer has nothing to show. */
export function changeRights(terminal: Terminal, flags: Flags, request: RightsRequest, done: string): Promise<void> {
  return showRights(terminal, flags, request, z.unknown(), () => [done]);
}

export function listed(words: readonly string[]): string {
  return words.length === 0 ? '-' : words.join(', ');
}

export function rightsLines({ abilities, grants }: Omit<z.infer<typeof seenRole>, 'name'>): readonly string[] {
  const rows = grants.map((each) => [each.access, each.keyspace, keysText(each)]);
  const table = rows.length === 0 ? ['grants: -'] : ['', ...formatTable(['ACCESS', 'KEYSPACE', 'KEYS'], rows)];
  return [`abilities: ${listed(abilities)}`, ...table];
}

/** The keys of a grant in words, such as `prefix "app/"`. */
export function keysText(fields: Readonly<Record<string, string | undefined>>): string {
  if (fields['prefix'] === '') return 'all keys';
  const parts = ['key', 'prefix', 'from', 'to'].flatMap((name) => {
    const [text, base64] = [fields[name], fields[`${name}Base64`]];
    if (text !== undefined) return `${name} ${JSON.stringify(text)}`;
    return base64 === undefined ? [] : `${name} base64:${base64}`;
  });
  return parts.join(' ');
}
