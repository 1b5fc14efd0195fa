import assert from 'node:assert/strict';
import type { LookupFunction } from 'node:net';
import { type TestContext, test } from 'node:test';
import { silentLogger } from '@quorate/base';
import { TlsMaterial } from '@quorate/tls/node';
import { Authority, CertificateFolder, type PairOptions, tlsSettings } from '@quorate/tls/testing';
import { probingPath } from '../protocol/paths.ts';
import { listenPeers } from './peer-listener.ts';
import { probesPerConnection } from './probe-connection.ts';
import { RequestPool } from './request-pool.ts';

const sides = ['prober', 'peer'] as const;
type Side = (typeof sides)[number];

/** Starts a peer with the host name `peer.test`, and returns a prober for it. */
async function startPeer(t: TestContext, pairs: Partial<Record<Side, PairOptions>> = {}) {
  const [files, authority] = [new CertificateFolder(), new Authority()];
  t.after(() => files.remove());
  const trust = { trustedCaFile: files.write(authority.certificate), crlFile: files.write(authority.revoke(), 'crl') };
  const issue = (side: Side, issuer: Authority) => {
    const { cert, key } = issuer.issue({ hosts: ['127.0.0.1', 'peer.test'], ...pairs[side] });
    return { certFile: files.write(cert, `${side}.crt`), keyFile: files.write(key, `${side}.key`) };
  };
  const open = (side: Side) =>
    TlsMaterial.open(silentLogger, tlsSettings({ ...trust, ...issue(side, authority) }), { dials: true });
  const tls = { prober: await open('prober'), peer: await open('peer') };
  const listener = await listenPeers(['https://127.0.0.1:0'], { logger: silentLogger, tls: tls.peer });
  const connections = new Set<string>();
  listener.serve({
    handle: async ({ remote }) => {
      connections.add(remote);
      return { kind: 'whole', status: 200, headers: {}, body: '' };
    },
  });
  const name = { address: '127.0.0.1' };
  const lookup: LookupFunction = (_host, _options, done) =>
    queueMicrotask(() => done(null, [{ address: name.address, family: 4 }]));
  const pool = new RequestPool({ dialTimeoutMs: 60_000, tls: tls.prober, lookup });
  t.after(() => pool.close());
  t.after(() => listener.close());
  const url = (listener.urls[0] as string).replace('127.0.0.1', 'peer.test');
  const probe = () => pool.request({ method: 'GET', url, path: probingPath, headers: {}, isProbe: true }, true).reply;
  /** The first call may join a refresh that began before the change. */
  const reload = (side: Side) => tls[side].refresh().then(() => tls[side].refresh());
  await probe();
  await probe();
  return { files, authority, issue, reload, name, listener, connections, probe };
}

const unreachable = { code: 'peer/unreachable' };

test('probes share a connection, and replace it once a minute', async (t) => {
  const { connections, probe } = await startPeer(t);
  for (let sent = 2; sent < probesPerConnection; sent++) await probe();
  assert.equal(connections.size, 1);
  await probe();
  await probe();
  assert.equal(connections.size, 2);
});

for (const side of sides) {
  test(`a probe succeeds on a new connection after the ${side} has renewed its certificate`, async (t) => {
    const { authority, issue, reload, connections, probe } = await startPeer(t);
    issue(side, authority);
    await reload(side);
    await probe();
    await probe();
    assert.equal(connections.size, 2);
  });

  test(`a probe fails after the ${side} has got a certificate of an unknown authority`, async (t) => {
    const { issue, reload, probe } = await startPeer(t);
    issue(side, new Authority('unknown'));
    await reload(side);
    await assert.rejects(probe(), unreachable);
  });

  test(`a probe makes a new handshake after the certificate of the ${side} has expired`, async (t) => {
    const notAfter = new Date(Date.now() + 3_600_000);
    const { connections, probe } = await startPeer(t, { [side]: { notAfter } });
    t.mock.timers.enable({ apis: ['Date'], now: notAfter.getTime() + 1_000 });
    // OpenSSL has the real time, so the handshake may succeed.
    const result = await probe().catch(() => undefined);
    assert.ok(result === undefined || connections.size === 2);
  });

  test(`a probe fails after the certificate of the ${side} was revoked`, async (t) => {
    const serialNumber = Buffer.of(7);
    const { files, authority, reload, probe } = await startPeer(t, { [side]: { serialNumber } });
    files.write(authority.revoke(serialNumber), 'crl');
    await Promise.all(sides.map(reload));
    await assert.rejects(probe(), unreachable);
  });
}

test('the second probe fails after the name of the peer has got a wrong address', async (t) => {
  const { name, probe } = await startPeer(t);
  name.address = '127.0.0.2';
  await probe();
  await assert.rejects(probe(), unreachable);
});

test('a probe fails after the peer has stopped', async (t) => {
  const { listener, probe } = await startPeer(t);
  await listener.close();
  await assert.rejects(probe(), unreachable);
});
