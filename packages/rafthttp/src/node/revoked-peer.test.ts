import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { silentLogger } from '@quorate/base';
import { TlsMaterial } from '@quorate/tls/node';
import { Authority, CertificateFolder, tlsSettings } from '@quorate/tls/testing';
import { NodePeerDialer } from './node-peer-dialer.ts';

test('a member closes each kind of connection to a peer whose certificate is revoked, and opens no new one', async (t) => {
  const [files, authority, serialNumber] = [new CertificateFolder(), new Authority(), Buffer.of(7)];
  t.after(() => files.remove());
  let requests = 0;
  // The server never responds, so only the dialer can end a request.
  const server = createServer(authority.issue({ serialNumber }), () => requests++);
  t.after(() => void server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const trust = { trustedCaFile: files.write(authority.certificate), crlFile: files.write(authority.revoke(), 'crl') };
  const tls = await TlsMaterial.open(silentLogger, tlsSettings(trust), { dials: true });
  const dialer = new NodePeerDialer({ dialTimeoutMs: 60_000, tls });
  t.after(() => dialer.close());
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const request = { method: 'POST', url, path: '/', headers: {} } as const;
  const sendAll = () =>
    Promise.allSettled([
      dialer.request(request).reply,
      dialer.upload(request, ReadableStream.from([Uint8Array.of(1)])).reply,
      new Promise((_, ended) => dialer.openStream(request, { answered() {}, data() {}, ended })),
    ]);

  const open = sendAll();
  while (requests < 3) await once(server, 'request');
  await tls.refresh();
  files.write(authority.revoke(serialNumber), 'crl');
  await tls.refresh();
  await open;
  for (const result of await sendAll())
    assert.match(result.status === 'rejected' ? String(result.reason) : '', /certificate serial 07 revoked/);
  assert.equal(requests, 3);
});
