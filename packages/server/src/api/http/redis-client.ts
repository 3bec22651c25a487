/**
 * Tells a Redis client that it has the wrong server. One reply is not enough: ioredis, node-redis and redis-py begin
 * with commands whose errors they ignore, and would report only a closed connection. So each command gets the error,
 * for a moment.
 *
 * kvorum does not speak Redis's protocol on purpose: without Lua, some locks and rate limiters would fail with no error.
 */
import { Buffer } from 'node:buffer';
import type { Duplex } from 'node:stream';
import type { Clock } from '../../env/env.js';
import { LINGER_MS } from './limits.js';

/** Some libraries swallow errors that begin with ERR. */
const REPLY =
  "-NOTREDIS this is kvorum, which does not speak Redis's protocol; use its client or its HTTP API, see docs/coming-from.md\r\n";
const REPLIES_MAX = 100;
const ASTERISK = 0x2a;

/** False, and does nothing, unless this error of Node's HTTP parser is about a command of Redis. */
export function refuseRedisClient(error: NodeJS.ErrnoException, socket: Duplex, clock: Clock): boolean {
  const first = 'rawPacket' in error ? error.rawPacket : undefined;
  if (error.code !== 'HPE_INVALID_METHOD' || !Buffer.isBuffer(first) || first[0] !== ASTERISK) return false;
  let left = REPLIES_MAX;
  const reply = (commands: number): void => {
    socket.write(REPLY.repeat(Math.min(commands, left)));
    left -= commands;
    if (left <= 0) socket.end();
  };
  // Takes the socket from the parser.
  socket.removeAllListeners('data').removeAllListeners('end');
  socket.on('data', (chunk: Buffer) => socket.writable && reply(countCommands(chunk)));
  socket.on('end', () => socket.end());
  const timer = clock.setTimer(LINGER_MS, () => socket.destroy());
  socket.on('close', () => timer.cancel());
  reply(Math.max(1, countCommands(first)));
  return true;
}

/** An estimate, because a value can look like the start of a command. */
function countCommands(chunk: Buffer): number {
  return chunk.toString('latin1').split(/^\*\d+\r/m, REPLIES_MAX + 1).length - 1;
}
