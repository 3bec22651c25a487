import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MessageReader } from '../grpc/message-reader.js';
import { FrameReader } from '../http2/frame-reader.js';

test('wherever a frame or a message is cut, its bytes have the class of the chunks', () => {
  for (const from of [(bytes: number[]) => Buffer.from(bytes), (bytes: number[]) => Uint8Array.from(bytes)]) {
    const seen: Uint8Array[] = [];
    const messages = new MessageReader({ messageBytesMax: 2 });
    const frames = new FrameReader({
      onFrameStart: () => undefined,
      onDataPiece: () => assert.fail(),
      onFrame: (_type, _flags, _id, bytes, start, end) => void seen.push(bytes.subarray(start, end)),
    });
    for (let cut = 1; cut < 11; cut += 1) {
      const halves = (bytes: number[]) => [bytes.slice(0, cut), bytes.slice(cut)].map(from);
      for (const chunk of halves([0, 0, 2, 1, 4, 0, 0, 0, 1, 7, 8])) frames.push(chunk);
      for (const chunk of halves([0, 0, 0, 0, 2, 7, 8])) messages.push(chunk, (payload) => void seen.push(payload));
      assert.deepEqual(seen.splice(0), [from([7, 8]), from([7, 8])], `cut at ${cut}`);
    }
  }
});
