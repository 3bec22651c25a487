/** Descriptions of the operating system's error codes, for messages. */
const words: ReadonlyMap<string, string> = new Map([
  ['EACCES', 'no permission'],
  ['EADDRINUSE', 'the port is in use by another program'],
  ['EADDRNOTAVAIL', 'not an address of this machine'],
  ['EAI_AGAIN', 'host name could not be resolved'],
  ['ECONNREFUSED', 'connection refused'],
  ['ECONNRESET', 'connection reset'],
  ['EDQUOT', 'disk quota exceeded'],
  ['EHOSTUNREACH', 'host unreachable'],
  ['EISDIR', 'a directory, not a file'],
  ['ENETUNREACH', 'network unreachable'],
  ['ENOENT', 'no such file or directory'],
  ['ENOSPC', 'the disk is full'],
  ['ENOTFOUND', 'host not found'],
  ['ETIMEDOUT', 'connection timed out'],
]);

/** Returns unknown codes unchanged. */
export function systemWords(code: string): string {
  return words.get(code) ?? code;
}
