// Checks the rules that only etcd has. The long tests also let OpenSSL verify the chains, in handshakes.
import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import type { PeerCertificate } from 'node:tls';
import { belowRoot, type Chain, direct, hierarchy } from '../testing/shape.ts';
import {
  authority,
  directoryName,
  email,
  leaf,
  nameConstraints,
  policies,
  policyRequired,
  uri,
} from '../testing/shape-builder.ts';
import { shapeTable } from '../testing/shape-table.ts';
import { keyProblem } from './certificate-algorithms.ts';
import { extension } from './certificate-writer.ts';
import { signatureChecksMax } from './chain-rules.ts';
import { der, sequence } from './der.ts';
import { extensionIds, type ParsedCertificate } from './parsed-certificate.ts';
import { Trust, verifyServerOptions } from './trust.ts';

const unknown = /^x509: certificate signed by unknown authority$/;
const trustOf = ({ trusted }: Chain) => new Trust(trusted.map(({ pem }) => pem));
const sentOf = ({ sent }: Chain) => sent.map(({ pem }) => new X509Certificate(pem));
const problemOf = (chain: Chain) => trustOf(chain).problemOfClient(sentOf(chain)) ?? 'accepted';

/** Returns a chain in the form in which Node.js passes it to `checkServerIdentity`. */
function linked(chain: Chain): PeerCertificate {
  const [first, ...others] = sentOf(chain).map((each) => each.toLegacyObject());
  for (const [i, child] of [first, ...others].entries())
    Object.assign(child ?? {}, { issuerCertificate: others[i] ?? child });
  return first ?? assert.fail();
}

/** The shapes that these rules reject, with the reason. OpenSSL rejects the other shapes that etcd rejects. */
const reasons: Readonly<Record<string, RegExp>> = {
  'the upper of two intermediates is trusted, and the lower is missing': unknown,
  'a self-signed leaf is not trusted': unknown,
  'another root is sent': unknown,
  'the issuer has the name and key id of the trusted intermediate, and another key': unknown,
  'an expired intermediate': unknown,
  'the name of the issuer in another encoding': unknown,
  'a trusted leaf is for servers': /incompatible key usage/,
  'a leaf for server-gated cryptography': /incompatible key usage/,
  'an intermediate for servers': /incompatible key usage/,
  'a root for servers': /incompatible key usage/,
  'a trusted leaf signs a leaf': /not authorized to sign/,
  'a root without basic constraints': /not authorized to sign/,
  'a path length of the root that is exceeded': /too many intermediates/,
  'a path length that a new key of the root exceeds': /too many intermediates/,
  'a wildcard that matches an excluded name': /excludes the name "\*\.a\.test"/,
  'a URI in a subdomain of an excluded host': /excludes the name "spiffe:/,
  'an email address in a subdomain of an excluded host': /excludes the name "user@/,
  'a critical constraint for subjects': /unhandled critical extension/,
  'an unknown critical extension': /unhandled critical extension/,
  'an unknown critical extension of the trusted intermediate': /unhandled critical extension/,
  'an extension twice': /duplicate extension/,
  'a negative serial number': /negative serial number/,
  'a negative serial number above the trusted intermediate': /negative serial number/,
  'a required policy that the leaf lacks': /lacks a required certificate policy/,
  'a required policy that is mapped to another than that of the leaf': /lacks a required certificate policy/,
  'a root with an RSA key of 512 bits': /unsupported RSA key of 512 bits/,
  'an intermediate on secp256k1': /unsupported key type secp256k1/,
  'a leaf with a key of Ed448': /unsupported key type ed448/,
  'a signature of RSA-PSS with a long salt': /algorithm unimplemented/,
  'a leaf signed with SHA-224': /algorithm unimplemented/,
  'a leaf signed with SHA-1': /insecure algorithm ECDSA-SHA1/,
  'an intermediate signed with SHA-1': /insecure algorithm ECDSA-SHA1/,
};

test('the rules accept the client certificates that etcd accepts', () => {
  // The profiles of the tools have RSA keys, which take long to generate.
  const rows = shapeTable.filter(
    ([name, etcd]) => /both|client/.test(etcd) && !/^(?:Vault|cert-m|cfssl|kubeadm)/.test(name),
  );
  for (const [name, , make] of rows) assert.equal(problemOf(make()), 'accepted', name);
});

test('the rules reject the client certificates that only etcd would reject, with its reason', () => {
  for (const [name, reason] of Object.entries(reasons)) {
    const [, , make] = shapeTable.find((row) => row[0] === name) ?? assert.fail(name);
    assert.match(problemOf(make()), reason, name);
  }
});

test('an exclusion counts only for names of its own kind and host', () => {
  const problemWith = (excluded: Buffer | string, host: Buffer | string) =>
    problemOf(direct({ hosts: [host] }, { extensions: [nameConstraints({ excluded: [excluded] })] })());
  assert.equal(problemWith(email('a.test'), uri('spiffe://b.a.test/')), 'accepted');
  assert.equal(problemWith(email('a.test'), email('user@ba.test')), 'accepted');
  assert.equal(problemWith(uri('a.test'), uri('spiffe://ba.test/b.a.test')), 'accepted');
  assert.equal(problemWith(uri('a.test'), uri('b.a.test')), 'accepted');
  assert.match(problemWith('Secret.A.test', '*.a.TEST'), /excludes the name/);
});

test('a critical list of names needs one known name, and a critical constraint only known names', () => {
  const subject = directoryName('member');
  assert.equal(problemOf(direct({ name: '', hosts: [subject, 'localhost'] })()), 'accepted');
  assert.match(problemOf(direct({ name: '', hosts: [subject] })()), /unhandled critical/);
  const mixed = nameConstraints({ permitted: ['localhost'], excluded: [subject] });
  assert.match(problemOf(direct({}, { extensions: [mixed] })()), /unhandled critical/);
});

test('a policy is required after the number of certificates that an intermediate allows, and any policy matches', () => {
  const [any, own] = [policies('2.5.29.32.0'), policies('1.3.6.1.4.1.32473.2')];
  const after = (count: number) =>
    extension(extensionIds.policyConstraints, true, sequence(der(0x80, Buffer.of(count))));
  const accepts = (lower: Buffer[], last: Buffer[]) =>
    problemOf(belowRoot({ lower: { extensions: lower }, leaf: { extensions: last } })()) === 'accepted';
  assert.deepEqual([accepts([after(1)], []), accepts([after(2)], [])], [false, true]);
  assert.deepEqual([accepts([policyRequired, any], [own]), accepts([policyRequired, own], [any])], [true, true]);
});

test('a key must be strong, and a key of a handshake must not be slow', () => {
  const accepts = (asymmetricKeyType: string, asymmetricKeyDetails: object) => {
    const certificate = { x509: { publicKey: { asymmetricKeyType, asymmetricKeyDetails } } } as ParsedCertificate;
    return (['handshake', 'certificate'] as const).filter((use) => keyProblem(certificate, use) === undefined).join();
  };
  const verdicts = [1023, 1024, 8192, 8193].map((modulusLength) => accepts('rsa', { modulusLength }));
  assert.deepEqual(verdicts, ['', 'handshake,certificate', 'handshake,certificate', 'certificate']);
  assert.equal(accepts('ec', { namedCurve: 'secp224r1' }), 'certificate');
});

test('the search for a path checks as many signatures as its limit allows', () => {
  const root = authority();
  const issuer = authority(root);
  const [first, last, namesake] = sentOf({
    trusted: [],
    sent: [leaf(issuer), issuer, authority(root, { name: issuer.name })],
  });
  const problemWith = (count: number) =>
    new Trust(root.pem).problemOfClient([first, ...Array(count).fill(namesake), last]);
  assert.equal(problemWith(signatureChecksMax - 2), undefined);
  assert.equal(problemWith(signatureChecksMax - 1), 'x509: too many possible issuers');
});

test('a problem of the trusted issuer rejects a client, and so does a missing or malformed certificate', () => {
  const chain = direct()();
  const trust = trustOf(chain);
  assert.equal(
    trust.problemOfClient(sentOf(chain), () => 'revoked'),
    'revoked',
  );
  assert.equal(trust.problemOfClient([]), 'x509: no certificate');
  const malformed = trust.problemOfServer({ raw: Buffer.of(0x30, 0) } as PeerCertificate);
  assert.equal(malformed?.message, 'x509: malformed certificate');
});

test('with the authorities of Node.js, only the first certificate is checked', () => {
  const trust = new Trust();
  const problem = (chain: Chain) => trust.problemOfClient(sentOf(chain));
  assert.deepEqual([trust.contextOptions('client'), problem(direct()())], [{}, undefined]);
  assert.match(problem(direct({ digest: 'sha1' })()) ?? '', /insecure algorithm/);
  assert.equal(problem({ trusted: [], sent: [leaf(undefined, { digest: 'sha1' })] }), undefined);
});

test('a client checks the chain and the name of a server, whose issuers Node.js may hide', () => {
  const verdict = (chain: Chain, host = 'localhost') => {
    const error = verifyServerOptions(chain.trusted.map(({ pem }) => pem)).checkServerIdentity?.(host, linked(chain));
    return (error as NodeJS.ErrnoException | undefined)?.code;
  };
  assert.equal(verdict(belowRoot({ leaf: { usages: ['server'] } })()), undefined);
  assert.equal(verdict(belowRoot({ lower: { usages: ['client'] } })()), 'CERT_REJECTED');
  assert.equal(verdict(hierarchy(['root'], [])()), undefined);
  assert.equal(verdict(hierarchy(['root'], [], { leaf: { digest: 'sha1' } })()), 'CERT_REJECTED');
  assert.equal(verdict(belowRoot({ leaf: { hasPrintableIssuer: true } })()), 'CERT_REJECTED');
  assert.equal(verdict(direct()(), 'other'), 'ERR_TLS_CERT_ALTNAME_INVALID');
  assert.equal(verdict(direct({ name: 'localhost', hosts: [] })()), 'ERR_TLS_CERT_ALTNAME_INVALID');
});

test('OpenSSL gets trust settings for the authorities that need them, and no expired authority beside a valid one', () => {
  const root = authority();
  const labels = (...trusted: { readonly pem: string }[]) =>
    (['client', 'server'] as const).map((role) => {
      const { ca, allowPartialTrustChain } = new Trust(trusted.map(({ pem }) => pem)).contextOptions(role);
      assert.equal(allowPartialTrustChain, true);
      return [...String(ca).matchAll(/BEGIN (TRUSTED)?/g)].map(([, label]) => (label ? 'trusted' : 'plain')).join();
    });
  assert.deepEqual(labels(root), ['plain', 'plain']);
  assert.deepEqual(labels(authority(root)), ['trusted', 'plain']);
  assert.deepEqual(labels(authority(root, { usages: ['server'] })), ['plain', 'plain']);
  assert.deepEqual(labels(authority(undefined, { usages: ['any'] })), ['trusted', 'trusted']);
  const expired = authority(undefined, { days: [-2, -1] });
  assert.deepEqual(
    [labels(expired, root), labels(expired)],
    [
      ['plain', 'plain'],
      ['plain', 'plain'],
    ],
  );
});
