/** `grpc-message`: UTF-8 text, percent-encoded into printable ASCII (gRPC over HTTP/2, "Status-Message"). */

const plain = /^[ -$&-~]*$/;
const HEX = '0123456789ABCDEF';

/**
 * The maximum number of octets in an encoded message; longer ones are cut. If trailers exceed the peer's limit, the
 * status is lost.
 */
export const STATUS_MESSAGE_BYTES_MAX = 4_096;

/** Encodes a text. If it is too long, it is cut after a complete character. A lone surrogate becomes U+FFFD. */
export function encodeStatusMessage(text: string): string {
  // HTTP/2 removes or refuses white space at the ends of a field, so escape it there.
  const isShort = text.length <= STATUS_MESSAGE_BYTES_MAX;
  if (isShort && plain.test(text) && !text.startsWith(' ') && !text.endsWith(' ')) return text;
  // Each character has at least one octet.
  const bytes = Buffer.from(text.slice(0, STATUS_MESSAGE_BYTES_MAX + 1), 'utf8');
  let out = '';
  let wholeEnd = 0;
  for (let at = 0; at < bytes.length; at++) {
    const byte = bytes[at] ?? 0;
    if ((byte & 0xc0) !== 0x80) wholeEnd = out.length;
    const isEdgeSpace = byte === 0x20 && (at === 0 || at === bytes.length - 1);
    const isPlain = byte >= 0x20 && byte <= 0x7e && byte !== 0x25 && !isEdgeSpace;
    out += isPlain ? String.fromCharCode(byte) : `%${HEX.charAt(byte >> 4)}${HEX.charAt(byte & 15)}`;
    if (out.length > STATUS_MESSAGE_BYTES_MAX) return out.slice(0, wholeEnd).trimEnd();
  }
  return out;
}

/** Decodes a header. Never fails: invalid escapes are kept, invalid UTF-8 becomes U+FFFD. */
export function decodeStatusMessage(header: string): string {
  if (plain.test(header)) return header;
  const bytes = Buffer.allocUnsafe(header.length);
  let end = 0;
  for (let at = 0; at < header.length; at++) {
    const code = header.charCodeAt(at);
    const escaped = code === 0x25 ? escapedByte(header, at + 1) : undefined;
    if (escaped !== undefined) at += 2;
    bytes[end++] = escaped ?? code;
  }
  return bytes.toString('utf8', 0, end);
}

function escapedByte(text: string, at: number): number | undefined {
  const high = hexDigit(text.charCodeAt(at));
  const low = hexDigit(text.charCodeAt(at + 1));
  return high === undefined || low === undefined ? undefined : high * 16 + low;
}

function hexDigit(code: number): number | undefined {
  if (code >= 0x30 && code <= 0x39) return code - 0x30;
  const letter = code | 0x20;
  return letter >= 0x61 && letter <= 0x66 ? letter - 0x61 + 10 : undefined;
}
