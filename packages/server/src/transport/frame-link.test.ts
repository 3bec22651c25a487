/** What the log says when a node closes a connection because of what it received. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Connection, ConnectionHandler } from '../env/network.js';
import { encodeFrame, FrameType } from './frame.js';
import { FrameLink, noBytes } from './frame-link.js';
import { ProtocolError, UnknownKindError } from './wire.js';

/** The reason after a frame for which the handler throws `error`. */
function reasonAfter(frame: Uint8Array, error: ProtocolError, isOpen = true): string {
  const reasons: string[] = [];
  let handler: ConnectionHandler | undefined;
  const connection: Connection = {
    remote: { host: '10.0.0.3', port: 2380 },
    queuedBytes: 0,
    setHandler: (given) => {
      handler = given;
    },
    write: () => true,
    pause: () => undefined,
    resume: () => undefined,
    end: () => undefined,
    destroy: () => handler?.onClose(undefined),
  };
  const link = new FrameLink(connection, { handshakeTicksMax: 9, idleTicksMax: 9 }, () => undefined);
  const user = {
    onFrame: () => {
      throw error;
    },
    onDrain: () => undefined,
    onClosed: (reason: string) => reasons.push(reason),
  };
  if (isOpen) link.open(user, 1024, noBytes());
  else link.setHandler(user);
  handler?.onData(frame);
  return reasons.join();
}

test('the reason says whether to upgrade, to report a bug, or that there is nothing to do', () => {
  const frame = encodeFrame(FrameType.batch, new Uint8Array(8));
  assert.match(reasonAfter(frame, new UnknownKindError('message type')), /does not know \(message type\): upgrade/);
  assert.match(reasonAfter(frame, new ProtocolError('two results')), /^bug in kvorum, .* \(two results\)$/);
  assert.match(reasonAfter(frame, new ProtocolError('no hello'), false), /is not a kvorum node; .* \(no hello\)$/);
  const http = Buffer.from('HTTP/1.1 400 Bad Request\r\n\r\n');
  assert.match(reasonAfter(http, new ProtocolError('unused')), /is not a kvorum node/);
  const damaged = frame.map((byte, at) => (at === frame.length - 1 ? byte ^ 1 : byte));
  assert.match(reasonAfter(damaged, new ProtocolError('unused')), /arrived damaged .* will reconnect$/);
});
