/** Calls another process on its peer port: one request, one answer, on a separate connection. */
import { assert } from '@kvorum/core/base/assert.js';
import type { Env } from '../../env/env.js';
import { type Address, type Connection, NetworkError } from '../../env/network.js';
import { encodeFrame, FrameType } from '../frame.js';
import { FrameLink, type FrameLinkHandler, frameLinkLimits, noBytes } from '../frame-link.js';
import { TRANSPORT_DEFAULTS } from '../transport-options.js';
import { encodeText, ProtocolError } from '../wire.js';
import {
  CALL_BODY_BYTES_MAX,
  CALL_FRAME_BYTES_MAX,
  CALL_NAME_BYTES_MAX,
  decodeCallFailure,
  encodeCall,
} from './call-codec.js';
import { PeerCallError } from './peer-call-error.js';

/** A request. The transport does not interpret `body`. */
export interface PeerCall {
  readonly name: string;
  /** At most {@link CALL_BODY_BYTES_MAX}. */
  readonly body: Uint8Array;
}

/**
 * Calls the process that listens at `address`, member of a cluster or not. Resolves with its answer; rejects with a
 * {@link PeerCallError}, at the latest after `timeoutMs`. The call may still be executed, then or later.
 *
 * @param connectMs a shorter limit for the connection, without its TLS handshake
 */
export async function callPeer(
  { clock, network, plainNetwork }: Pick<Env, 'clock' | 'network' | 'plainNetwork'>,
  address: Address,
  { name, body }: PeerCall,
  timeoutMs: number,
  connectMs?: number,
): Promise<Uint8Array> {
  const nameBytes = encodeText(name).length;
  assert(nameBytes > 0 && nameBytes <= CALL_NAME_BYTES_MAX, 'the request name must be 1 to 64 bytes long');
  if (body.length > CALL_BODY_BYTES_MAX) {
    const message = `the request has ${body.length} bytes, above the limit of ${CALL_BODY_BYTES_MAX}`;
    throw new PeerCallError('TOO_LARGE', message, false);
  }
  const frames = [encodeCall(name), encodeFrame(FrameType.callBody, body)];
  const target = `${address.host}:${address.port}`;
  const endMs = clock.nowMs() + timeoutMs;
  let connection: Connection;
  try {
    const handshakeMs = connectMs === undefined ? undefined : timeoutMs - connectMs;
    connection = await network.connect(address, connectMs ?? timeoutMs, handshakeMs, timeoutMs);
  } catch (cause) {
    const isOfDns = cause instanceof NetworkError && ['EAI_AGAIN', 'ENOTFOUND'].includes(cause.code);
    const why = isOfDns ? `: the DNS lookup of its name failed, or was too slow` : '';
    throw new PeerCallError('UNREACHABLE', `cannot connect to ${target}${why}`, true, cause);
  }
  return new Promise((resolve, reject) => {
    const link = new FrameLink(connection, frameLinkLimits(TRANSPORT_DEFAULTS), () => {});
    const ticker = clock.setInterval(TRANSPORT_DEFAULTS.keepAliveMs, () => link.tick());
    const timer = clock.setTimer(Math.max(0, endMs - clock.nowMs()), () =>
      settle(() => reject(new PeerCallError('TIMEOUT', `no answer from ${target} within ${timeoutMs} ms`, true))),
    );
    const settle = (notify: () => void) => {
      ticker.cancel();
      timer.cancel();
      notify();
      link.destroy('the call is over');
    };
    const counters = noBytes();
    const handler: FrameLinkHandler = {
      onFrame(type, answer) {
        if (type === FrameType.callAnswer) settle(() => resolve(answer.slice()));
        else if (type === FrameType.callFailure) {
          const failure = decodeCallFailure(answer);
          settle(() => reject(failure));
        } else throw new ProtocolError(`unexpected frame of type ${type} in the answer to a request`);
      },
      onDrain() {},
      onClosed: (reason) => {
        // A server that requires TLS closes plain connections, usually without an answer.
        const isUnheard = counters.receivedBytes === 0 && plainNetwork === undefined;
        const hint = isUnheard ? '; perhaps the other node needs TLS, which this node does not use (peerTlsCert)' : '';
        settle(() =>
          reject(new PeerCallError('CONNECTION_LOST', `no valid answer from ${target} (${reason})${hint}`, true)),
        );
      },
    };
    link.open(handler, CALL_FRAME_BYTES_MAX, counters);
    for (const frame of frames) link.write(frame);
  });
}
