/** Reads the text files of users: UTF-8, or UTF-16 with a byte order mark. Nothing is guessed. */
import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';

/**
 * The text, with `\n` at the end of each line.
 * @param refusal makes the error from the cause and the advice
 */
export function decodeText(bytes: Uint8Array, refusal: (problem: string) => Error): string {
  const encoding = encodingOf(bytes);
  let text: string;
  try {
    text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    text = new TextDecoder(encoding).decode(bytes);
    const line = text.slice(0, text.indexOf('\ufffd')).split(/\r\n?|\n/).length;
    if (!text.includes('\0')) throw refusal(`line ${line} is not ${encoding.toUpperCase()}; save it as UTF-8`);
  }
  // Without its mark, UTF-16 is often valid UTF-8, and would become a wrong password.
  if (text.includes('\0')) throw refusal('this looks like UTF-16; save it as UTF-8');
  return text.replaceAll(/\r\n?/g, '\n');
}

export function encodingOf(start: Uint8Array): string {
  return getBOMEncoding(start) ?? 'utf-8';
}
