import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { describe, test } from 'node:test';
import { Authority } from '../testing/authority.ts';
import { addressProblem, alternativeNames, isAllowed, isValidFor } from './client-certificate.ts';

const authority = new Authority();
const certificate = (hosts: readonly string[], commonName?: string) =>
  new X509Certificate(authority.issue({ hosts, ...(commonName === undefined ? {} : { commonName }) }).cert);

describe('addressProblem compares a client certificate with the address of the client', () => {
  const resolver = {
    forward: async (name: string) => (name === 'a.example' ? ['10.0.0.1', 'fe80::1'] : Promise.reject(new Error('no'))),
    reverse: async (address: string) => (address === '10.0.0.2' ? ['host.b.example.'] : []),
  };
  for (const [names, address, passes] of [
    [[], '10.0.0.1', true],
    [['10.0.0.1'], '::ffff:10.0.0.1', true],
    [['fe80:0:0:0:0:0:0:1'], 'fe80::1', true],
    [['10.0.0.2'], '10.0.0.1', false],
    [['a.example'], '10.0.0.1', true],
    [['a.example'], 'fe80::1', true],
    [['a.example'], '10.0.0.3', false],
    [['10.0.0.9', 'nowhere.example', 'a.example'], '10.0.0.1', true],
    [['host.b.example'], '10.0.0.2', true],
    [['*.b.example'], '10.0.0.2', true],
    [['*.example'], '10.0.0.2', true],
    [['*.a.example'], '10.0.0.2', false],
  ] as const) {
    test(`${names.join(', ') || 'without names'} from ${address}`, async () => {
      assert.equal((await addressProblem(certificate(names), address, resolver)) === undefined, passes);
    });
  }

  test('lookups that hang do not delay a name that matches', async () => {
    const hang = () => new Promise<string[]>(() => {});
    const forward = (name: string) => (name === 'a.example' ? resolver.forward(name) : hang());
    const names = certificate(['lost.example', 'a.example']);
    assert.equal(await addressProblem(names, '10.0.0.1', { forward, reverse: hang }), undefined);
  });

  test('the error text lists the names in the certificate', async () => {
    assert.equal(
      await addressProblem(certificate(['10.0.0.2', '::1']), '10.0.0.3', resolver),
      'x509: certificate is valid for 10.0.0.2, ::1, not 10.0.0.3',
    );
    assert.equal(
      await addressProblem(certificate(['a.example', 'b.example']), '10.0.0.3', resolver),
      'tls: "10.0.0.3" does not match any of DNSNames ["a.example" "b.example"]',
    );
  });
});

test('a name that contains a separator counts as one name of its own kind', () => {
  const unusualNames = ['a.example, DNS:b.example', 'plain.example', 'c.example, IP Address:10.0.0.1', '10.0.0.2'];
  assert.deepEqual(alternativeNames(certificate(unusualNames)), {
    addresses: ['10.0.0.2'],
    names: ['a.example, DNS:b.example', 'plain.example', 'c.example, IP Address:10.0.0.1'],
  });
});

for (const [name, inCertificate, allowedHost] of [
  ['further labels at its end', 'a.example', 'a.example.org'],
  ['further labels at its end, beside a wildcard', '*.a.example', 'x.a.example.org'],
  ['further letters at its end', 'a.example', 'a.examples'],
  ['a further label at its start', 'a.example', 'x.a.example'],
  ['further letters at its start', 'a.example', 'xa.example'],
] as const) {
  test(`a host name and the same name with ${name} do not match`, () => {
    const allows = (host: string, other: string) =>
      isAllowed({ allowedCommonNames: [], allowedHostnames: [host] }, certificate([other], undefined));
    assert.deepEqual([allows(allowedHost, inCertificate), allows(inCertificate, allowedHost)], [false, false]);
  });
}

test('allowed common names match exactly, and allowed host names match wildcards and addresses, but no common names', () => {
  const allowed = (hosts: readonly string[], commonName: string | undefined, lists: object) =>
    isAllowed({ allowedCommonNames: [], allowedHostnames: [], ...lists }, certificate(hosts, commonName));
  assert.equal(allowed([], 'root', {}), true);
  assert.equal(allowed([], 'root', { allowedCommonNames: ['user', 'root'] }), true);
  assert.equal(allowed([], 'root2', { allowedCommonNames: ['root'] }), false);
  assert.equal(allowed([], undefined, { allowedCommonNames: ['root'] }), false);
  assert.equal(allowed([], 'Root, "the" one', { allowedCommonNames: ['Root, "the" one'] }), true);
  assert.equal(allowed([], 'x\nCN=root', { allowedCommonNames: ['root'] }), false);
  assert.equal(allowed(['*.a.example'], undefined, { allowedHostnames: ['x.a.example'] }), true);
  assert.equal(allowed(['*.a.example'], undefined, { allowedHostnames: ['x.y.a.example'] }), false);
  assert.equal(allowed(['10.0.0.1'], undefined, { allowedHostnames: ['10.0.0.1'] }), true);
  assert.equal(allowed([], 'a.example', { allowedHostnames: ['a.example'] }), false);
});

test("a certificate is valid for a host by Go's rules", () => {
  const cases: [name: string, host: string, isValid: boolean][] = [
    ['a.example', 'A.EXAMPLE.', true],
    ['*.etcd', 'etcd-0.etcd', true],
    ['*.etcd', 'etcd', false],
    ['*.etcd', '.etcd', false],
    ['*.etcd', 'a.b.etcd', false],
    ['a*.etcd', 'ab.etcd', false],
    ['a.*.etcd', 'a.b.etcd', false],
    ['*', 'localhost', false],
    ['10.0.0.1', '10.0.0.1', true],
    ['10.0.0.1', '10.0.0.2', false],
  ];
  for (const [name, host, isValid] of cases)
    assert.equal(isValidFor(certificate([name]), host), isValid, `${name} ${host}`);
});
