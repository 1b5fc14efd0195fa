import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { after, type TestContext, test } from 'node:test';
import { type LogFields, type Logger, parseMetrics, silentLogger } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { MetricsRegistry } from '@quorate/telemetry';
import { noTls, type TlsSettings } from '@quorate/tls';
import { TlsMaterial } from '@quorate/tls/node';
import { Authority, CertificateFolder } from '@quorate/tls/testing';
import { CertificateMonitor } from './certificate-monitor.ts';

const files = new CertificateFolder();
after(() => files.remove());

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;
const startMs = 1_000 * Math.floor(Date.now() / 1_000);
const days = (from: number, to: number) => ({
  notBefore: new Date(startMs + from * dayMs),
  notAfter: new Date(startMs + to * dayMs),
});
const [oldCa, newCa] = [new Authority('old', days(-900, 5)), new Authority('new', days(-1, 900))];
const bundle = files.write(oldCa.certificate + newCa.certificate);

async function monitor(t: TestContext, side: 'client' | 'peer', settings: Partial<TlsSettings>) {
  const clock = new ManualClock();
  clock.skip(startMs);
  const lines: string[] = [];
  const record = (level: string) => (message: string, fields?: LogFields) =>
    void lines.push(`${level} ${message}: ${fields?.use} ${fields?.subject}`);
  const logger: Logger = { ...silentLogger, warn: record('warn'), error: record('error') };
  const metrics = new MetricsRegistry();
  const material = await TlsMaterial.open(silentLogger, { ...noTls, ...settings });
  const running = new CertificateMonitor(
    { clock, logger, metrics },
    { client: undefined, peer: undefined, [side]: material },
  );
  t.after(() => running.close());
  /** Returns the series of a metric, with their times in days from the start. */
  const series = (kind: string) => {
    const name = `quorate_certificate_${kind}_timestamp_seconds`;
    const samples = parseMetrics(metrics.expose(), new Set([name])).get(name) ?? [];
    return samples
      .map(({ labels, value }) => `${labels.use} ${labels.subject} ${(1_000 * value - startMs) / dayMs}`)
      .sort();
  };
  /** Runs the next check after this time, and returns the new lines of the log. */
  const linesAfter = async (durationMs: number) => {
    clock.skip(durationMs);
    await material.refresh();
    await clock.settleAsync();
    return lines.splice(0);
  };
  return { clock, material, series, linesAfter };
}

test('the log warns daily in the last 30 days of a certificate, and hourly after its end', async (t) => {
  const pair = newCa.issueFiles(files, { commonName: 'm1', ...days(-300, 31) });
  const { series, linesAfter } = await monitor(t, 'peer', { ...pair, trustedCaFile: files.write(newCa.certificate) });
  assert.deepEqual(series('expiry'), ['peer CN=m1 31', 'peer-ca CN=new 900']);
  assert.deepEqual(series('warning'), ['peer CN=m1 1', 'peer-ca CN=new 870']);
  const [soon, expired] = [
    'warn a TLS certificate expires soon: peer CN=m1',
    'error a TLS certificate has expired: peer CN=m1',
  ];
  const steps = [
    [23, []],
    [1, [soon]],
    [23, []],
    [1, [soon]],
    [29 * 24 - 1, [soon]],
    [2, [expired]],
    [0.5, []],
    [0.5, [expired]],
  ] as const;
  for (const [hours, expected] of steps) assert.deepEqual(await linesAfter(hours * hourMs), expected);
});

test('a renewal ends the warning and replaces the series, without a handshake', async (t) => {
  const first = oldCa.issue({ commonName: 'm1', ...days(-9, 1) });
  const certFile = files.write(first.cert + first.key, 'renewed.pem');
  const { series, linesAfter, clock } = await monitor(t, 'peer', {
    certFile,
    keyFile: certFile,
    trustedCaFile: bundle,
  });
  assert.deepEqual(series('warning'), ['peer CN=m1 -1', 'peer-ca CN=new 870', 'peer-ca CN=old -25']);
  assert.equal((await linesAfter(0)).length, 2);
  const second = newCa.issue({ commonName: 'm1-new', ...days(0, 365) });
  files.write(second.cert + second.key, 'renewed.pem');
  clock.skip(60_000);
  while (clock.timerCount === 0) await clock.turnAsync();
  assert.deepEqual(series('expiry'), ['peer CN=m1-new 365', 'peer-ca CN=new 900']);
  assert.deepEqual(series('unused_ca_expiry'), ['peer-ca CN=old 5']);
  assert.deepEqual(await linesAfter(2 * dayMs), ['warn an unused CA expires soon: peer-ca CN=old']);
  assert.deepEqual(await linesAfter(4 * dayMs), ['warn an unused CA has expired: peer-ca CN=old']);
});

test('a CA is in use while one of its clients is connected, and for a day after that', async (t) => {
  const { series, material, clock } = await monitor(t, 'client', { ...newCa.issueFiles(files), trustedCaFile: bundle });
  const isUsed = () => series('expiry').includes('client-ca CN=old 5');
  assert.equal(isUsed(), false);
  const onClose = material.addClient([new X509Certificate(oldCa.issue().cert)]);
  clock.skip(2 * dayMs);
  assert.equal(isUsed(), true);
  onClose(clock.wallMs());
  clock.skip(dayMs);
  assert.equal(isUsed(), true);
  clock.skip(2 * hourMs);
  assert.equal(isUsed(), false);
});

test('a client that connects with a certificate that ends soon is reported until a new one has replaced it', async (t) => {
  const settings = { ...newCa.issueFiles(files, days(-1, 500)), trustedCaFile: files.write(newCa.certificate) };
  const { series, material, linesAfter, clock } = await monitor(t, 'client', settings);
  const connect = (from: number, to: number) =>
    material.addClient(
      [new X509Certificate(newCa.issue({ commonName: 'app', ...days(from, to) }).cert)],
      clock.wallMs(),
    );
  connect(-300, 31);
  assert.deepEqual([await linesAfter(2 * dayMs), series('user_expiry')], [[], []]);
  const disconnect = connect(-300, 31);
  assert.deepEqual(await linesAfter(hourMs), ['warn the certificate of a client expires soon: user CN=app']);
  connect(0, 365);
  assert.deepEqual(await linesAfter(29.5 * dayMs), ['warn the certificate of a client has expired: user CN=app']);
  assert.deepEqual(series('user_expiry'), ['undefined CN=app 31']);
  disconnect(clock.wallMs());
  assert.deepEqual(series('user_expiry'), []);
});

test('the issuers in a certificate file count, and other certificates in it do not', async (t) => {
  const { cert, key } = oldCa.issue({ commonName: 'm1', ...days(-1, 100) });
  const stranger = new Authority('old', days(-9, -1));
  const chain = { certFile: files.write(cert + stranger.certificate + oldCa.certificate), keyFile: files.write(key) };
  assert.deepEqual((await monitor(t, 'client', chain)).series('expiry'), ['client CN=m1 100', 'client CN=old 5']);
});

test('a certificate for outgoing connections and an automatic certificate count', async (t) => {
  const own = newCa.issueFiles(files, { commonName: 'in', ...days(-1, 50) });
  const { certFile, keyFile } = newCa.issueFiles(files, { commonName: 'out', ...days(-1, 40) });
  const both = await monitor(t, 'peer', { ...own, clientCertFile: certFile, clientKeyFile: keyFile });
  assert.deepEqual(both.series('expiry'), ['peer CN=in 50', 'peer CN=out 40']);
  assert.deepEqual((await monitor(t, 'peer', { ...own, autoTls: true })).series('expiry'), ['peer-auto CN=in 50']);
});
