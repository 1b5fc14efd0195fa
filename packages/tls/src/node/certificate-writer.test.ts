import assert from 'node:assert/strict';
import { verify, X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import { authority } from '../testing/shape-builder.ts';
import { addressBytes, issuerOf, writeCertificate, writeRevocationList } from './certificate-writer.ts';
import { der, integer, objectIdText, readElements, readValue, sequence, time } from './der.ts';
import { extensionIds, ParsedCertificate, usageIds } from './parsed-certificate.ts';

const hex = (text: string) => Buffer.from(text, 'hex');
const validity = { notBefore: new Date('2049-12-31T23:59:59Z'), notAfter: new Date('2050-01-01T00:00:00Z') };

test('OpenSSL verifies a certificate of each kind of issuer, whose hash fits its key', () => {
  for (const [key, algorithm] of [
    ['P-256', '1.2.840.10045.4.3.2'],
    ['P-384', '1.2.840.10045.4.3.3'],
    ['RSA-1024', '1.2.840.113549.1.1.11'],
    ['Ed25519', '1.3.101.112'],
  ] as const) {
    const root = authority(undefined, { key });
    const parent = new X509Certificate(root.pem);
    const fields = {
      ...validity,
      subject: {},
      publicKey: root.publicKey,
      hosts: ['a'],
      isAuthority: false,
      usages: [],
    };
    const child = new X509Certificate(writeCertificate(fields, issuerOf(parent.raw, root.privateKey)));
    assert.deepEqual([child.verify(root.publicKey), child.checkIssued(parent)], [true, true], key);
    const parsed = new ParsedCertificate(child);
    assert.equal(objectIdText(readElements(parsed.signatureAlgorithm)[0]?.content), algorithm, key);
    assert.deepEqual(parsed.elementsOf(extensionIds.authorityKeyId)?.[0]?.content, root.keyId, key);
    assert.deepEqual([Date.parse(child.validFrom), parsed.notAfterMs], [+validity.notBefore, +validity.notAfter], key);
  }
});

test('a certificate has only the extensions that it needs, and only those that RFC 5280 asks for are critical', () => {
  const { publicKey, privateKey, keyId } = authority();
  const write = (isAuthority: boolean, hosts: string[], usages: 'client'[]) => {
    const fields = { ...validity, subject: { commonName: 'a' }, publicKey, hosts, isAuthority, usages };
    return new ParsedCertificate(new X509Certificate(writeCertificate(fields, { name: {}, privateKey, keyId })));
  };
  const names = ({ extensions }: ParsedCertificate) =>
    Object.entries(extensionIds).flatMap(([name, id]) =>
      extensions.filter((each) => each.id === id).map(({ isCritical }) => (isCritical ? `${name}!` : name)),
    );
  const [parent, child] = [write(true, [], []), write(false, ['a', '::1'], ['client'])];
  assert.deepEqual(names(parent), ['subjectKeyId', 'keyUsage!', 'basicConstraints!', 'authorityKeyId']);
  assert.deepEqual(
    names(child).filter((name) => !names(parent).includes(name)),
    ['subjectAlternativeName', 'extendedKeyUsage'],
  );
  assert.deepEqual([parent.x509.ca, child.x509.ca, child.usages], [true, false, [usageIds.client]]);
  assert.deepEqual([child.x509.checkIP('::1'), child.x509.checkHost('a')], ['::1', 'a']);
});

test('a revocation list is signed, and has its optional fields only if they have content', () => {
  const { publicKey, privateKey, keyId } = authority();
  const fieldsOf = (...[serials, fields]: [Buffer[], Parameters<typeof writeRevocationList>[3]?]) => {
    const list = writeRevocationList(serials, { name: {}, privateKey, keyId }, validity.notBefore, fields);
    const [body, , signature] = readElements(readElements(list)[0]?.content);
    assert.ok(body && signature && verify('sha256', sequence(body.content), publicKey, signature.content.subarray(1)));
    return readElements(body.content).slice(4);
  };
  assert.deepEqual(fieldsOf([]), []);
  const fields = fieldsOf([hex('07')], { nextUpdate: validity.notAfter, number: hex('09') });
  assert.deepEqual(
    fields.map(({ tag }) => tag),
    [0x18, 0x30, 0xa0],
  );
  // The number is the extension 2.5.29.20, which is not critical.
  assert.match(fields[2]?.content.toString('hex') ?? '', /0603551d140403020109$/);
});

test('addresses, integers, lengths and times have the bytes that DER prescribes', () => {
  const cases: [name: string, Buffer, string][] = [
    ['an IPv4 address', addressBytes('10.0.0.255'), '0a0000ff'],
    ['the unspecified IPv6 address', addressBytes('::'), '0'.repeat(32)],
    ['a shortened IPv6 address', addressBytes('1:2::a'), `00010002${'0'.repeat(20)}000a`],
    ['a full IPv6 address', addressBytes('1:2:3:4:5:6:7:8'), '00010002000300040005000600070008'],
    ['an integer without bytes', integer(hex('')), '020100'],
    ['the integer 0', integer(hex('0000')), '020100'],
    ['an integer with leading zeros', integer(hex('00007f00')), '02027f00'],
    ['an integer with its high bit set', integer(hex('80')), '02020080'],
    ['the longest short length', der(4, Buffer.alloc(127)).subarray(0, 2), '047f'],
    ['a length in one extra byte', der(4, Buffer.alloc(128)).subarray(0, 3), '048180'],
    ['a length in two extra bytes', der(4, Buffer.alloc(256)).subarray(0, 4), '04820100'],
    ['the last UTCTime', time(validity.notBefore), `170d${Buffer.from('491231235959Z').toString('hex')}`],
    ['the first GeneralizedTime', time(validity.notAfter), `180f${Buffer.from('20500101000000Z').toString('hex')}`],
  ];
  for (const [name, bytes, expected] of cases) assert.equal(bytes.toString('hex'), expected, name);
});

test('a value needs a definite length of at most four bytes, and must end within its parent', () => {
  const endOf = (text: string, end = text.length / 2) => readValue(hex(text), 0, end)?.end;
  assert.deepEqual([endOf('0400'), endOf('048100'), endOf('04840000000107')], [2, 3, 7]);
  for (const text of ['', '04', `0480${'00'.repeat(128)}`, '04850000000000', '048200', '040200'])
    assert.equal(endOf(text), undefined, text);
  assert.deepEqual([endOf('0400', 1), endOf('040100', 2)], [undefined, undefined]);
});
