/** Encodes and decodes the few DNS messages (RFC 1035, RFC 2782) that the name server for pods needs. Pure. */

export const recordTypes = { A: 1, SRV: 33 };
const CLASS_IN = 1;
const HEADER_BYTES = 12;
/** An authoritative answer. */
const ANSWER_FLAGS = 0x8400;
const NO_SUCH_NAME = 3;

/** The only question of a message: `name` in lower case without a final dot, `type` as a number. */
export function decodeQuestion(message) {
  const labels = [];
  let at = HEADER_BYTES;
  for (let length = message[at]; length > 0; length = message[at]) {
    labels.push(message.toString('latin1', at + 1, at + 1 + length));
    at += 1 + length;
  }
  const end = at + 5;
  return { name: labels.join('.').toLowerCase(), type: message.readUInt16BE(at + 1), end };
}

/**
 * The answer to a question. `records`: undefined if the name does not exist; otherwise those of the requested type,
 * each with an `address` (A), or a `target` and a `port` (SRV).
 */
export function encodeAnswer(question, { type, end }, records, ttlSeconds) {
  const header = Buffer.alloc(HEADER_BYTES);
  question.copy(header, 0, 0, 2);
  // Servers repeat the flag for recursion.
  const wishes = question.readUInt16BE(2) & 0x0100;
  header.writeUInt16BE(ANSWER_FLAGS | wishes | (records === undefined ? NO_SUCH_NAME : 0), 2);
  header.writeUInt16BE(1, 4);
  header.writeUInt16BE(records?.length ?? 0, 6);
  const answers = (records ?? []).map((record) => encodeRecord(type, record, ttlSeconds));
  return Buffer.concat([header, question.subarray(HEADER_BYTES, end), ...answers]);
}

function encodeRecord(type, record, ttlSeconds) {
  const data = type === recordTypes.A ? Buffer.from(record.address.split('.').map(Number)) : encodeService(record);
  const head = Buffer.alloc(12);
  // A reference to the name in the question.
  head.writeUInt16BE(0xc000 | HEADER_BYTES, 0);
  head.writeUInt16BE(type, 2);
  head.writeUInt16BE(CLASS_IN, 4);
  head.writeUInt32BE(ttlSeconds, 6);
  head.writeUInt16BE(data.length, 10);
  return Buffer.concat([head, data]);
}

function encodeService({ target, port }) {
  const numbers = Buffer.alloc(6);
  numbers.writeUInt16BE(port, 4);
  const labels = target.split('.').flatMap((label) => [Buffer.from([label.length]), Buffer.from(label, 'latin1')]);
  return Buffer.concat([numbers, ...labels, Buffer.alloc(1)]);
}
