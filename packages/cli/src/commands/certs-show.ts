/** `kvorum certs show`: shows any certificate. */
import { Command } from 'commander';
import { type Described, describeCertificates } from '../certs/describe.js';
import { CommandError, wordsOf } from '../command-error.js';
import { PEM_FILE_BYTES_MAX, readSmallFile } from '../input.js';
import { printJson, printLine } from '../output.js';
import type { Terminal } from '../terminal.js';

const DAY_MS = 86_400_000;

export function showCertificateCommand(terminal: Terminal): Command {
  return new Command('show')
    .description(
      'Shows the certificates in a PEM file: names, usages, dates, issuer, and what they can be used for in kvorum.',
    )
    .argument('<file>', 'a PEM file with certificates')
    .option('--json', 'print JSON')
    .addHelpText('after', '\nExamples:\n  kvorum certs show certs/node-1.crt\n  kvorum certs show certs/ca.crt --json')
    .action((file: string, { json }: { readonly json?: boolean }) => {
      const certificates = readCertificates(file);
      if (json === true) {
        printJson(terminal.stdout, { file, certificates });
        return;
      }
      const texts = certificates.map((certificate) => inLines(certificate, Date.now()).join('\n'));
      printLine(terminal.stdout, texts.join('\n\n'));
    });
}

function readCertificates(file: string): readonly Described[] {
  const fail = (message: string, cause: unknown): CommandError =>
    new CommandError('failed', message, { code: 'NO_CERTIFICATE', cause });
  let pem: Buffer;
  try {
    pem = readSmallFile(file, PEM_FILE_BYTES_MAX);
  } catch (error) {
    throw fail(`cannot read ${file}: ${wordsOf(error)}`, error);
  }
  try {
    return describeCertificates(pem);
  } catch (error) {
    throw fail(`cannot show ${file}: ${wordsOf(error)}`, error);
  }
}

function inLines(certificate: Described, nowMs: number): readonly string[] {
  const { subject, issuer, names, usages, from, until, fingerprint, purpose } = certificate;
  const rows: readonly (readonly [string, string])[] = [
    ['subject', subject],
    ['issuer', issuer === subject ? `${issuer} (self-signed)` : issuer],
    ['names', names.join(', ')],
    ['usages', usages.join(', ')],
    ['valid', `${from.toISOString()} to ${until.toISOString()}, ${whenOf(from, until, nowMs)}`],
    ['sha256', fingerprint],
    ['good for', purpose],
  ];
  return rows.map(([label, text]) => `${label.padEnd(9)} ${text === '' ? '-' : text}`);
}

function whenOf(from: Date, until: Date, nowMs: number): string {
  if (nowMs < from.getTime()) return 'NOT YET VALID';
  const days = Math.floor((until.getTime() - nowMs) / DAY_MS);
  return days < 0 ? 'EXPIRED' : `${days} days left`;
}
