import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { connect } from 'node:tls';
import { silentLogger } from '@quorate/base';
import { Authority, CertificateFolder } from '@quorate/tls/testing';
import { clientPrefaceText } from '@quorate/transport';
import { readProxyFlags } from './grpc-proxy/proxy-flags.ts';
import { startProxy } from './grpc-proxy/start-proxy.ts';
import { startInMemory } from './testing/servers.ts';

const watch = '{"create_request":{"key":"YQ=="}}';
const upgrade = 'Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: ';
const grpc = { protocol: 'h2', request: `${clientPrefaceText}\0\0\0\x04\0\0\0\0\0`, response: /./s };
const http = {
  protocol: 'http/1.1',
  request: `POST /v3/watch HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${watch.length}\r\n\r\n${watch}`,
  response: /^HTTP\/1.1 200/,
};
const webSocket = {
  protocol: 'http/1.1',
  request: `GET /v3/watch HTTP/1.1\r\nHost: localhost\r\n${upgrade}${Buffer.alloc(16).toString('base64')}\r\n\r\n`,
  response: /^HTTP\/1.1 101/,
};

test('a member and the proxy close the connections of a revoked certificate without a new handshake', {
  timeout: 60_000,
}, async (t) => {
  const [files, authority, serialNumber] = [new CertificateFolder(), new Authority(), Buffer.of(7)];
  t.after(() => files.remove());
  const { certFile, keyFile } = authority.issueFiles(files);
  const [trustedCaFile, crlFile] = [files.write(authority.certificate), files.write(authority.revoke(), 'crl')];
  const { clientUrls } = await startInMemory(t, {
    quiet: true,
    clientUrls: ['http://127.0.0.1:0', 'https://127.0.0.1:0'],
    clientTls: { certFile, keyFile, trustedCaFile, crlFile },
  });
  const config = readProxyFlags([
    ...['start', '--listen-addr=127.0.0.1:0', `--endpoints=${clientUrls[0]}`, '--auto-tls', `--data-dir=${files.path}`],
    ...[`--trusted-ca-file=${trustedCaFile}`, `--client-crl-file=${crlFile}`],
  ]);
  assert.ok(!('text' in config));
  const proxy = await startProxy(config, silentLogger);
  const targets = [
    ...[grpc, http, webSocket].map((kind) => ({ ...kind, address: clientUrls[1] })),
    { ...grpc, address: proxy.address },
  ];
  const openAll = (pair: { cert: string; key: string }) =>
    Promise.all(
      targets.map(async ({ address, protocol, request, response }) => {
        const port = Number(address?.split(':').at(-1));
        const socket = connect({
          host: '127.0.0.1',
          port,
          ALPNProtocols: [protocol],
          rejectUnauthorized: false,
          ...pair,
        });
        t.after(() => socket.destroy());
        socket.write(request, 'latin1');
        assert.match(String(await once(socket, 'data')), response);
        return socket.on('error', () => {}).resume();
      }),
    );
  const [revoked, others] = [await openAll(authority.issue({ serialNumber })), await openAll(authority.issue())];
  t.after(() => proxy.stop());

  files.write(authority.revoke(serialNumber), 'crl');
  await Promise.all(revoked.map((socket) => new Promise((resolve) => socket.once('close', resolve))));
  assert.deepEqual(
    others.map(({ readyState }) => readyState),
    ['open', 'open', 'open', 'open'],
  );
});
