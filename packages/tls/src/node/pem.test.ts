import assert from 'node:assert/strict';
import { createPrivateKey, generateKeyPairSync, X509Certificate } from 'node:crypto';
import { after, test } from 'node:test';
import { silentLogger } from '@quorate/base';
import { Authority, CertificateFolder } from '../testing/authority.ts';
import { tlsSettings } from '../testing/tls-settings.ts';
import { normalizeKey } from './pem.ts';
import { problemOfPair } from './pem-problems.ts';
import { TlsMaterial } from './tls-material.ts';
import { verifyServerOptions } from './trust.ts';

const files = new CertificateFolder();
after(() => files.remove());
const current = new Authority('current');
const old = new Authority('old');
const own = current.issue();
const cut = (text: string) => `${text.split('\n').slice(0, 3).join('\n')}\n`;

async function open(texts: { ca?: string; cert?: string; key?: string }) {
  const warned: unknown[] = [];
  const logger = { ...silentLogger, warn: (_: string, fields?: Record<string, unknown>) => warned.push(fields?.lines) };
  const settings = tlsSettings({
    trustedCaFile: files.write(texts.ca ?? current.certificate),
    certFile: files.write(texts.cert ?? own.cert),
    keyFile: files.write(texts.key ?? own.key),
  });
  return { material: await TlsMaterial.open(logger, settings), warned };
}

const trusts = (material: TlsMaterial, authority: Authority): boolean =>
  material.chainProblem([new X509Certificate(authority.issue().cert)]) === undefined;

const ignoredForms: Record<string, (text: string) => string> = {
  'a # before BEGIN': (text) => `#${text}`,
  'a # before each line': (text) => text.replace(/^(?=.)/gm, '# '),
  'indented markers': (text) => text.replace(/^(?=.)/gm, '  '),
  'text after END': (text) => `${text.trimEnd()} old\n`,
  'another label at the END': (text) => text.replace('END ', 'END X509 '),
  'no END': cut,
  'a character that is not base64': (text) => text.replace('\nMII', '\n!!!!MII'),
  'a missing character': (text) => text.replace('\nMII', '\nMI'),
};
for (const [name, change] of Object.entries(ignoredForms)) {
  test(`a certificate with ${name} is ignored with a warning`, async () => {
    const ignored = change(old.certificate);
    const ca = ignored + current.certificate;
    const { material, warned } = await open({ ca, cert: own.cert + ignored });
    assert.deepEqual([trusts(material, current), trusts(material, old)], [true, false]);
    assert.deepEqual(warned, [[own.cert.split('\n').length], [1]]);
    assert.equal(String(material.serverContext?.cert), own.cert);
    assert.equal(String(verifyServerOptions(ca).ca), current.certificate);
  });
}

test('two certificates that are joined without a line break are both ignored', async () => {
  const joined = old.certificate.trimEnd() + old.certificate;
  const { material, warned } = await open({ ca: joined + current.certificate });
  assert.deepEqual([trusts(material, current), trusts(material, old)], [true, false]);
  assert.deepEqual(warned, [[1, old.certificate.split('\n').length - 1]]);
});

const acceptedForms: Record<string, (text: string) => string> = {
  'blank lines': (text) => text.replaceAll('\n', '\n\n'),
  'a header': (text) => text.replace('\n', '\nComment: my-ca\n\n'),
  'indented base64 and spaces after the markers': (text) => text.replaceAll('\n', ' \n').replace(/^(?=\w)/gm, '\t'),
  'CRLF and a byte order mark': (text) => `\ufeff${text.replaceAll('\n', '\r\n')}`,
};
for (const [name, change] of Object.entries(acceptedForms)) {
  test(`authorities, certificates and keys may have ${name}`, async () => {
    const [cert, key] = [change(own.cert), change(own.key)];
    const { material, warned } = await open({ ca: change(old.certificate) + change(current.certificate), cert, key });
    assert.deepEqual([trusts(material, current), trusts(material, old), warned], [true, true, []]);
    const fileOf = (text: string) => ({ path: 'file', content: Buffer.from(text) });
    assert.equal(problemOfPair(fileOf(cert), fileOf(key)), undefined);
  });
}

test('a key is ignored with a warning in a CA file, and without one in a certificate file', async () => {
  const { warned } = await open({ ca: own.key + current.certificate, cert: own.key + own.cert });
  assert.deepEqual(warned, [[1]]);
});

test('the content of a key tells its format, whatever its label says', () => {
  const ec = createPrivateKey(own.key);
  const rsa = generateKeyPairSync('rsa', { modulusLength: 1024 }).privateKey;
  for (const [key, type] of [
    [ec, 'sec1'],
    [ec, 'pkcs8'],
    [rsa, 'pkcs1'],
  ] as const) {
    for (const label of ['PRIVATE KEY', 'EC PRIVATE KEY', 'RSA PRIVATE KEY']) {
      const text = String(key.export({ type, format: 'pem' }));
      const relabelled = text.replace(/(?:EC |RSA )?PRIVATE KEY/g, label);
      assert.equal(String(normalizeKey(Buffer.from(relabelled))), text, `${type} as ${label}`);
    }
  }
});
