// Skipped tests in continuous integration: with `--no-skips`, one that lacks a program fails.

/** What no installation brings: rights, features of the kernel, addresses, and the public files of other projects. */
const NOT_INSTALLABLE =
  /needs root|by root alone|the right to|namespaces|fails here|control groups|network of its own|IPv6|no address but|KVORUM_SHARED|^this Node /;

/** Whether a test may be skipped for this reason in spite of `--no-skips`. */
export function isAllowedSkip(reason) {
  return NOT_INSTALLABLE.test(reason);
}
