/**
 * Lets other terminals control a running demo, through a socket in the demo's directory. Each request and answer is a
 * line of JSON. The socket also prevents a second demo in the same directory.
 */
import { hash } from 'node:crypto';
import { chmod, rm } from 'node:fs/promises';
import { createConnection, createServer, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { z } from 'zod';
import { CommandError } from '../command-error.js';
import { type ExitName, exitCodes } from '../exit-codes.js';
import { toCommandError } from '../output.js';
import { parseJson } from '../parse-json.js';

const request = z.object({
  command: z.enum(['start', 'stop', 'kill', 'add', 'info']),
  node: z.union([z.number().int(), z.literal('leader')]).optional(),
});
export type ControlRequest = z.infer<typeof request>;

const answer = z.union([
  /** `nodes` is set if the request did not name a node. */
  z.object({
    ok: z.literal(true),
    message: z.string(),
    node: z.number().optional(),
    nodes: z.array(z.number()).optional(),
  }),
  z.object({
    ok: z.literal(false),
    error: z.object({ exit: z.string(), code: z.string(), message: z.string(), hint: z.string().optional() }),
  }),
]);
export type ControlDone = Extract<z.infer<typeof answer>, { ok: true }>;
type ControlAnswer = z.infer<typeof answer>;

/** The system's limit for the path of a socket, with a margin. */
const SOCKET_PATH_BYTES_MAX = 100;
/** The longest request. */
const REQUEST_BYTES_MAX = 4096;
const CONNECT_TIMEOUT_MS = 2000;

/** The address of the socket for the demo in `dir`. */
export function controlPath(dir: string): string {
  const id = hash('sha256', resolve(dir)).slice(0, 16);
  if (process.platform === 'win32') return `\\\\.\\pipe\\kvorum-demo-${id}`;
  const path = join(dir, 'control');
  return Buffer.byteLength(path) <= SOCKET_PATH_BYTES_MAX ? path : join(tmpdir(), `kvorum-demo-${id}`);
}

export interface ControlServer {
  /** Whether an earlier demo in this directory was killed. */
  readonly wasStale: boolean;
  close(): Promise<void>;
}

/** Listens for requests. Throws a {@link CommandError} if a demo already runs in `dir`. */
export async function listenControl(
  dir: string,
  handle: (request: ControlRequest) => Promise<ControlDone>,
): Promise<ControlServer> {
  const path = controlPath(dir);
  const server = createServer((socket) => serve(socket, handle));
  let wasStale = false;
  try {
    await listen(server, path);
  } catch (error) {
    if (!(error instanceof Error && 'code' in error && error.code === 'EADDRINUSE')) throw error;
    await refuseIfAlive(dir);
    // Nobody answers: the earlier demo was killed.
    wasStale = true;
    await rm(path, { force: true });
    await listen(server, path);
  }
  if (process.platform !== 'win32') await chmod(path, 0o600);
  return {
    wasStale,
    close: () => new Promise((done) => server.close(() => done())),
  };
}

/** Sends a request to the demo in `dir`. Throws a {@link CommandError} if none runs there, or if it refuses. */
export async function sendControl(dir: string, sent: ControlRequest): Promise<ControlDone> {
  const socket = await connect(controlPath(dir));
  if (socket === undefined) {
    throw new CommandError('failed', `no demo runs in ${dir}`, {
      code: 'NO_DEMO',
      hint: 'Start a demo with: kvorum demo (in the same folder, or with the same --dir)',
    });
  }
  socket.write(`${JSON.stringify(sent)}\n`);
  const line = await firstLine(socket);
  socket.destroy();
  const reply = answer.safeParse(parseJson(line)).data;
  if (reply === undefined)
    throw new CommandError('failed', 'the demo ended before it carried out the command', { code: 'NO_DEMO' });
  if (reply.ok) return reply;
  const { exit, code, message, hint } = reply.error;
  throw new CommandError(isExitName(exit) ? exit : 'failed', message, { code, hint });
}

async function refuseIfAlive(dir: string): Promise<void> {
  let pid = '';
  try {
    const { message } = await sendControl(dir, { command: 'info' });
    pid = ` (${message})`;
  } catch (error) {
    if (error instanceof CommandError && error.code === 'NO_DEMO') return;
  }
  throw new CommandError('cannotStart', `a demo already runs in ${dir}${pid}`, {
    code: 'DEMO_RUNNING',
    hint: 'Use the running demo, stop it with Ctrl-C in its terminal, or start another demo with --dir and --port.',
  });
}

function listen(server: Server, path: string): Promise<void> {
  return new Promise((done, fail) => {
    server.once('error', fail);
    server.listen(path, () => {
      server.off('error', fail);
      done();
    });
  });
}

function serve(socket: Socket, handle: (request: ControlRequest) => Promise<ControlDone>): void {
  // The caller may disconnect at any time.
  socket.on('error', () => socket.destroy());
  void firstLine(socket)
    .then((line) => answerTo(line, handle))
    .then((reply) => socket.end(`${JSON.stringify(reply)}\n`));
}

async function answerTo(
  line: string,
  handle: (request: ControlRequest) => Promise<ControlDone>,
): Promise<ControlAnswer> {
  try {
    const asked = request.safeParse(parseJson(line)).data;
    if (asked === undefined) throw new CommandError('usage', 'invalid request');
    return await handle(asked);
  } catch (error) {
    const { exit, code, message, hint } = toCommandError(error);
    return { ok: false, error: { exit, code, message, ...(hint === undefined ? {} : { hint }) } };
  }
}

/** Undefined if nobody listens. */
function connect(path: string): Promise<Socket | undefined> {
  return new Promise((done) => {
    const socket = createConnection(path);
    socket.setTimeout(CONNECT_TIMEOUT_MS, () => socket.destroy(new Error('timeout')));
    socket.once('error', () => done(undefined));
    socket.once('connect', () => {
      socket.setTimeout(0);
      socket.on('error', () => socket.destroy());
      done(socket);
    });
  });
}

/** The first line, even if it is incomplete. */
function firstLine(socket: Socket): Promise<string> {
  return new Promise((done) => {
    let bytes = 0;
    socket.on('data', (chunk) => {
      bytes += chunk.length;
      if (bytes > REQUEST_BYTES_MAX) socket.destroy();
    });
    const lines = createInterface({ input: socket });
    lines.once('line', done);
    lines.once('close', () => done(''));
    socket.once('close', () => done(''));
  });
}

function isExitName(text: string): text is ExitName {
  return Object.hasOwn(exitCodes, text);
}
