import assert from 'node:assert/strict';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import { type PemPart, readPem } from './read-pem.js';
import { TestAuthority } from './testing/certificates.js';
import { TlsError } from './tls-error.js';

const authority = await TestAuthority.create();
const { cert, key } = await authority.issueForNode();
const other = (await authority.issueForNode()).cert;

test('PEM can be read in all the forms in which it is saved, copied or put in a variable', () => {
  const oneLine = (pem: string): string => pem.trimEnd().replaceAll('\n', '\\n');
  const forms: Readonly<Record<string, (pem: string) => string | Uint8Array>> = {
    'as it is': (pem) => pem,
    'Windows line ends': (pem) => pem.replaceAll('\n', '\r\n'),
    'old Mac line ends': (pem) => pem.replaceAll('\n', '\r'),
    'byte order mark': (pem) => `\ufeff${pem}`,
    'byte order mark, as bytes': (pem) => Buffer.from(`\ufeff${pem}`),
    'UTF-16 little endian': (pem) => Buffer.from(`\ufeff${pem}`, 'utf16le'),
    'UTF-16 big endian': (pem) => Buffer.from(`\ufeff${pem}`, 'utf16le').swap16(),
    'UTF-16 without a mark': (pem) => Buffer.from(pem, 'utf16le'),
    'spaces at line ends': (pem) => pem.replaceAll('\n', ' \t\n'),
    indented: (pem) => pem.replaceAll(/^/gm, '    '),
    'no-break spaces': (pem) => pem.replaceAll(/^/gm, '\u00a0'),
    'blank lines': (pem) => `\n\n${pem.replaceAll('\n', '\n\n')}`,
    'no line end at the end': (pem) => pem.trimEnd(),
    'text around it': (pem) => `Bag Attributes\n    friendlyName: Zürich\n${pem}\n-- \nThe PKI team`,
    'text in Latin-1': (pem) => Buffer.from(`Zürich\n${pem}`, 'latin1'),
    'line ends written out': (pem) => `"${oneLine(pem)}"`,
    'line ends written out twice': (pem) => oneLine(pem).replaceAll('\\n', '\\\\n'),
    'spaces in place of line ends': (pem) => pem.replaceAll('\n', ' '),
    'all in one file': (pem) => (pem === key ? cert + key : key + pem),
  };
  for (const [name, save] of Object.entries(forms)) {
    assert.deepEqual(readPem(save(cert), 'certificate'), [cert], name);
    assert.deepEqual(readPem(save(key), 'key'), [key], name);
  }
  // The result of joining files without a final line end with `cat`.
  assert.deepEqual(readPem(cert.trimEnd() + other, 'certificate'), [cert, other]);
});

test('for a file without PEM the error says what it is and what to do, but does not quote it', () => {
  const secret = createPrivateKey(key);
  const lock = { cipher: 'aes-256-cbc', passphrase: 'x' } as const;
  const pkcs12 = Buffer.concat([Buffer.from('308203fc020103308203b2', 'hex'), Buffer.alloc(1013)]);
  const pkcs7 = Buffer.concat([Buffer.from('3082019c06092a864886f70d010702', 'hex'), Buffer.alloc(401)]);
  const rows: readonly (readonly [string | Uint8Array, PemPart, RegExp])[] = [
    ['', 'certificate', /^the file is empty$/],
    [' \r\n', 'key', /^the file is empty$/],
    [new X509Certificate(cert).raw, 'certificate', /^the file is in DER format.*: openssl x509 -inform DER/],
    [new X509Certificate(cert).raw, 'key', /^the file has a certificate, not a private key; the private key is/],
    [secret.export({ type: 'pkcs8', format: 'der' }), 'key', /^the file is in DER format.*: openssl pkey -inform DER/],
    [secret.export({ type: 'sec1', format: 'der' }), 'key', /^the file is in DER format/],
    [secret.export({ type: 'pkcs8', format: 'der', ...lock }), 'key', /^the file is in DER format/],
    [
      secret.export({ type: 'pkcs8', format: 'der' }),
      'certificate',
      /^the file has a private key, not a certificate; the certificate is/,
    ],
    [key, 'certificate', /^the file has a private key, not a certificate; the certificate is/],
    [cert, 'key', /^the file has a certificate, not a private key; the private key is/],
    [secret.export({ type: 'pkcs8', format: 'pem', ...lock }), 'key', /is encrypted.*: openssl pkey -in FILE/],
    [secret.export({ type: 'sec1', format: 'pem', ...lock }), 'key', /is encrypted.*: openssl pkey -in FILE/],
    [pkcs12, 'certificate', /^the file is in PKCS#12 format.*: openssl pkcs12 -in FILE -nokeys/],
    [pkcs12, 'key', /^the file is in PKCS#12 format.*: openssl pkcs12 -in FILE -nocerts/],
    [pkcs7, 'certificate', /^the file is in PKCS#7 format.*: openssl pkcs7 -inform DER/],
    [pkcs7, 'key', /^the file has a certificate/],
    [cert.replaceAll('CERTIFICATE', 'PKCS7'), 'certificate', /^the file is a PKCS#7 bundle.*: openssl pkcs7 -in/],
    [cert.replaceAll('CERTIFICATE', 'CERTIFICATE REQUEST'), 'certificate', /^the file has a certificate request/],
    [Buffer.from(cert).toString('base64'), 'certificate', /^the file is encoded as base64.*: base64 -d/],
    [Buffer.from(key).toString('base64'), 'key', /^the file is encoded as base64/],
    [cert.slice(0, 300), 'certificate', /the file is incomplete/],
    [cert + other.slice(0, 300), 'certificate', /the file is incomplete/],
    [cert.slice(0, 300) + other, 'certificate', /the file is incomplete/],
    [cert.replace(/\n.{64}\n/, '\n'), 'certificate', /^a certificate in the file is damaged/],
    [key.replace(/\n.{64}\n/, '\n'), 'key', /^the private key in the file is damaged/],
    ['nonsense', 'certificate', /^the file has no certificate; expected PEM/],
    ['0', 'key', /^the file has no private key; expected PEM/],
    [Buffer.from('504b0304', 'hex'), 'certificate', /^the file has no certificate/],
  ];
  for (const [given, wanted, words] of rows) {
    assert.throws(
      () => readPem(given, wanted),
      (error) => {
        assert.ok(error instanceof TlsError && error.code === 'WRONG_FILES', String(error));
        assert.match(error.message, words);
        assert.ok(!/[A-Za-z0-9+/]{24}/.test(error.message), 'no part of what was given');
        return true;
      },
    );
  }
});
