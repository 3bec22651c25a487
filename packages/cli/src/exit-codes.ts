/** The exit codes of the command, for the code, the help and docs/cli.md. */
import { Help } from 'commander';

export const exitCodes = {
  ok: { code: 0, meaning: 'success; for kvorum serve: a clean shutdown' },
  failed: { code: 1, meaning: 'the operation failed, for example: key not found, condition not met, node not ready' },
  usage: { code: 2, meaning: 'wrong flags, arguments or configuration; nothing was changed' },
  cannotStart: {
    code: 3,
    meaning:
      'the node cannot start, for example because a port is in use or the data directory cannot be used; the message has the reason',
  },
  identityRefused: {
    code: 4,
    meaning:
      "the node's data directory was deleted or replaced, so the cluster refused the node; the message says how it can join again",
  },
  diskFailed: { code: 5, meaning: 'the disk failed; the node stopped to protect the data' },
  dataDamaged: {
    code: 6,
    meaning:
      'stored data or a backup is damaged, or differs between nodes; or the data directory is a copy of a running node',
  },
  unavailable: {
    code: 7,
    meaning: 'the cluster is unreachable or has no quorum; nothing was changed (compare code 8)',
  },
  outcomeUnknown: {
    code: 8,
    meaning: 'no answer to a write, so the write may have happened; read the key before you try again',
  },
  denied: { code: 9, meaning: 'credentials are missing or wrong, or the user lacks a right; nothing was changed' },
  internal: { code: 70, meaning: 'a bug in kvorum; please report it' },
  interrupted: { code: 130, meaning: 'stopped at once by a second Ctrl-C or SIGTERM' },
} as const;

export type ExitName = keyof typeof exitCodes;

/** The exit codes as help text. */
export function exitCodesHelp(): string {
  const help = new Help();
  const rows = Object.values(exitCodes).map(({ code, meaning }) =>
    help.formatItem(String(code).padStart(3), 3, meaning, help),
  );
  return ['Exit codes:', ...rows].join('\n');
}
