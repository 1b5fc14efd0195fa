import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ProxyConfig, ProxyUsageError, readProxyFlags } from './proxy-flags.ts';

function read(...args: string[]): ProxyConfig {
  const config = readProxyFlags(['start', ...args]);
  assert.ok(!('text' in config));
  return config;
}

test('the proxy has the flags of etcd, with the same defaults', () => {
  const config = read('--auto-tls=true', '--enable-pprof', '--experimental-serializable-ordering=false');
  assert.equal(config.clientTls.autoTls, true);
  assert.equal(config.selfSignedValidityYears, 1);
  assert.equal(config.dataDir, 'default.proxy');
  assert.equal(config.servesProfiles, true);
  assert.equal(config.isOrdered, false);
  assert.deepEqual(config.endpoints, ['127.0.0.1:2379']);
});

test('endpoints are accepted in all usual forms', () => {
  assert.deepEqual(read('--endpoints=http://a:1/, "b:2"', '--endpoints', 'c:3').endpoints, ['a:1', 'b:2', 'c:3']);
  assert.deepEqual(
    [read('--endpoints=http://a:1'), read('--endpoints=a:1,https://b:2')].map((config) => config.isUpstreamSecure),
    [false, true],
  );
  assert.throws(() => read('--endpoints=a'), /the endpoint "a" must have the form host:port/);
});

for (const [flags, problem] of [
  [['--auto-tls', '--self-signed-cert-validity=0'], /^selfSignedCertValidity is invalid/],
  [['--experimental-leasing-prefix=x'], /^--experimental-leasing-prefix is refused: etcd caches leased keys/],
  [['--experimental-enable-grpc-logging'], /^--experimental-enable-grpc-logging is refused: .*passwords/],
  [['--trusted-ca-file=ca'], /^--trusted-ca-file cannot restrict access without TLS: set --cert-file/],
  [['--cert-file=c', '--client-crl-file=crl'], /^--client-crl-file needs a CA .*: set --trusted-ca-file$/],
  [['--resolver-ttl=5'], /^invalid resolver-prefix/],
] as const) {
  test(`${flags.join(' ')} is rejected with the reason`, () => {
    assert.throws(
      () => read(...flags),
      (error: unknown) => error instanceof ProxyUsageError && problem.test(error.message),
    );
  });
}
