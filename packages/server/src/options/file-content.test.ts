import assert from 'node:assert/strict';
import { test } from 'node:test';
import { contentForPath } from './file-content.js';
import { OptionError } from './option-error.js';
import { resolveOptions } from './resolve-options.js';

const secret = Buffer.alloc(96, 0x93).toString('base64');
const PEM = `-----BEGIN PRIVATE KEY-----\n${secret}\n-----END PRIVATE KEY-----\n`;

test('the content of a file is recognised in place of its path', () => {
  for (const path of [
    'n.key',
    '/etc/kvorum/tls/tls.key',
    'certs/Node1/key',
    '/srv/somewhere/kvorumcerts/nodek',
    '/Volumes/Some/projects/kvorum2/certs/key',
    'C:\\kvorum\\n.key',
    undefined,
    5,
  ]) {
    assert.equal(contentForPath(path), undefined, String(path));
  }
  for (const length of [16, 24, 32]) {
    for (const fill of [0x07, 0x5c, 0xa7]) {
      const key = Buffer.from(Array.from({ length }, (_, at) => (at * 37 + fill) % 256)).toString('base64');
      for (const given of [key, `${key}\n`, `# new\n${key}`]) assert.equal(contentForPath(given), 'a key', given);
    }
  }
  for (const given of [PEM, secret, Buffer.from(PEM), { key: PEM }, [PEM]])
    assert.equal(contentForPath(given), 'a key');
  assert.equal(contentForPath('-----BEGIN CERTIFICATE-----\nMIIB'), 'a certificate');
  assert.equal(contentForPath(`-----BEGIN CERTIFICATE-----\nMIIB\n${PEM}`), 'a key');
});

test('an embedded node that gets a key instead of a path refuses it without repeating it', () => {
  for (const tlsKey of [PEM, Buffer.from(PEM)]) {
    const given: object = { tlsCert: 'n.crt', tlsKey };
    assert.throws(
      () => resolveOptions(given),
      (error) => {
        assert.ok(error instanceof OptionError);
        assert.match(
          error.message,
          /^option tlsKey: expected the path of a file, but got what looks like a key itself /,
        );
        const errorText = `${error.stack} ${JSON.stringify(error)}`;
        for (const part of [secret.slice(0, 8), '45,45,45']) assert.ok(!errorText.includes(part), errorText);
        return true;
      },
    );
  }
});
