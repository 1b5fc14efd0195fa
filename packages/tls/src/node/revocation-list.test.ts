import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import { Authority } from '../testing/authority.ts';
import { pem } from './certificate-writer.ts';
import { ParsedCertificate } from './parsed-certificate.ts';
import { RevocationLists } from './revocation-list.ts';

const [authority, other, third] = ['a', 'b', 'c'].map((name) => new Authority(name)) as [
  Authority,
  Authority,
  Authority,
];
const inPem = (list: Buffer) => pem('X509 CRL', list);

function problemOf(file: Buffer | string, serialNumber: Buffer, issuer = authority): string | undefined {
  const certificate = new ParsedCertificate(new X509Certificate(issuer.issue({ serialNumber }).cert));
  return new RevocationLists(Buffer.from(file)).problemOfSent([certificate]);
}

test("a list revokes serial numbers of any length, with etcd's text", () => {
  const serials = ['01', 'ff', '0ab0', 'ab'.repeat(19)];
  const list = authority.revoke(...serials.map((serial) => Buffer.from(serial, 'hex')));
  for (const serial of serials)
    assert.equal(problemOf(list, Buffer.from(serial, 'hex')), `transport: certificate serial ${serial} revoked`);
  assert.equal(problemOf(list, Buffer.of(2)), undefined);
  assert.equal(problemOf(authority.revoke(), Buffer.of(1)), undefined);
});

test('a large list revokes its last serial number', () => {
  const serials = Array.from({ length: 20_000 }, (_, i) => Buffer.of(1 + (i >> 16), (i >> 8) & 0xff, i & 0xff));
  assert.ok(problemOf(inPem(authority.revoke(...serials)), serials.at(-1) as Buffer));
});

test('all lists of a file count, in DER and in PEM with any line ends and other text', () => {
  const lists = [authority.revoke(Buffer.of(1)), authority.revoke(Buffer.of(2))];
  const text = lists.map(inPem).join('');
  const mixed = `0 comment\n${authority.certificate}${lists.map(inPem).join('Issuer: a\n')}`;
  for (const file of [Buffer.concat([...lists, Buffer.from('\n')]), text, text.replaceAll('\n', '\r\n'), mixed]) {
    const revoked = [1, 2, 3].filter((serial) => problemOf(file, Buffer.of(serial)) !== undefined);
    assert.deepEqual(revoked, [1, 2]);
  }
});

test("the lists of a certificate's issuer decide, and without such a list all lists count", () => {
  const file = inPem(authority.revoke(Buffer.of(1))) + inPem(other.revoke(Buffer.of(2)));
  const revokedOf = (issuer: Authority) => [1, 2, 3].filter((serial) => problemOf(file, Buffer.of(serial), issuer));
  assert.deepEqual([authority, other, third].map(revokedOf), [[1], [2], [1, 2]]);
});

test('a file is rejected if it has no list, or if one of its lists is truncated or damaged', () => {
  const list = authority.revoke(Buffer.of(1), Buffer.of(2));
  const rejects = (file: Buffer | string) =>
    assert.throws(() => new RevocationLists(Buffer.from(file)), { code: 'tls/crl' }, `${file.length} bytes`);
  for (let length = 1; length < list.length; length++) {
    rejects(list.subarray(0, length));
    rejects(Buffer.concat([list, list.subarray(0, length)]));
  }
  const text = inPem(list).trimEnd();
  for (let length = text.indexOf('\n'); length < text.length; length++) rejects(`${text}\n${text.slice(0, length)}`);
  for (const file of ['', authority.certificate, text.replace('\n', '\n!')]) rejects(file);
});
