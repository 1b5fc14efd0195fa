import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberCertificate } from '@quorate/api';
import { all, codes, examine, textOf, withThird } from '../testing/examples.ts';

const dayMs = 86_400_000;

function certificate(use: string, leftMs: number): MemberCertificate {
  return { use, file: '/tls/a.pem', subject: 'CN=a', notAfterMs: leftMs, warningMs: leftMs - 30 * dayMs };
}

const withCertificate = (one: MemberCertificate) => examine(withThird({ certificates: [one] }));

test('a certificate that a member reports is a warning before its end, and critical after it', () => {
  assert.deepEqual(codes(withCertificate(certificate('peer', 31 * dayMs))), []);
  const soon = withCertificate(certificate('peer', 20_000));
  assert.deepEqual(codes(soon), ['warning certificate-expiring 3']);
  assert.match(textOf(soon), /peer certificate of m3 \(CN=a\) expires in less than a minute.*m3: \/tls\/a\.pem/s);
  const over = examine(all({ certificates: [certificate('client-ca', -1)] }));
  assert.deepEqual(codes(over), ['critical certificate-invalid 1,2,3']);
  assert.match(textOf(over), /The CA for clients of .* has expired/s);
});

test('the end of an unused CA or of an automatic peer certificate is not critical', () => {
  const unused = (leftMs: number) =>
    codes(withCertificate({ ...certificate('peer-ca', leftMs), warningMs: undefined }));
  assert.deepEqual([unused(31 * dayMs), unused(-1)], [[], ['note certificate-expiring 3']]);
  assert.deepEqual(codes(withCertificate(certificate('peer-auto', -1))), ['warning certificate-expiring 3']);
});

test('the certificate of a client that has missed its renewal is a warning', () => {
  const diagnosis = withCertificate(certificate('user', dayMs));
  assert.deepEqual(codes(diagnosis), ['warning certificate-expiring 3']);
  assert.match(textOf(diagnosis), /certificate of a client \(CN=a\) expires in 24 hours/);
});

test('a certificate that the doctor has also seen in a handshake is reported once', () => {
  const seen = { endpoint: 'c3:1', subject: 'CN=a', isIssuer: false, notBeforeMs: -300 * dayMs, notAfterMs: dayMs };
  const diagnosis = examine(withThird({ certificates: [certificate('client', dayMs)] }), { certificates: [seen] });
  assert.deepEqual(codes(diagnosis), ['warning certificate-expiring 3']);
});
