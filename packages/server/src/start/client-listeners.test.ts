import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { test } from 'node:test';
import { services } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import { freePorts, scratchDir } from '@quorate/harness';
import { Authority, CertificateFolder } from '@quorate/tls/testing';
import { call, clientOf } from '../testing/member-client.ts';
import { startQuorate } from './start-quorate.ts';

test('one port serves http and https, and a URL that is listed twice counts once', async (t) => {
  const files = new CertificateFolder();
  t.after(() => files.remove());
  const authority = new Authority();
  const [client, peer, metrics] = (await freePorts(3)) as [number, number, number];
  const [plain, secure] = [`http://127.0.0.1:${client}`, `https://127.0.0.1:${client}`];
  const twice = (port: number) => [`http://127.0.0.1:${port}`, `http://127.0.0.1:${port}`];
  const member = await startQuorate({
    inMemory: true,
    clientUrls: [secure, plain, secure, plain],
    clientTls: authority.issueFiles(files),
    peerUrls: twice(peer),
    flags: {
      'initial-cluster': `default=http://127.0.0.1:${peer}`,
      'listen-metrics-urls': twice(metrics).join(),
    },
  });
  t.after(() => member.stop());
  assert.deepEqual(member.clientUrls, [plain, secure]);
  for (const settings of [{}, { tls: { ca: authority.certificate } }]) {
    const grpc = clientOf(member, settings);
    t.after(() => grpc.close());
    await call(grpc, services.KV.methods.Put, { key: utf8ToBytes('k') });
  }
  for (const url of [plain, ...twice(metrics)]) {
    const response = await fetch(`${url}/health`, { headers: { connection: 'close' } });
    assert.equal(response.status, 200);
    await response.text();
  }
});

test('two spellings of the URL of one socket count once, with and without TLS', async (t) => {
  const files = new CertificateFolder();
  t.after(() => files.remove());
  const path = `${scratchDir('url')}/s`;
  const member = await startQuorate({
    inMemory: true,
    clientUrls: ['unix://', 'unix:', 'unixs://', 'unixs:'].map((start) => start + path),
    clientTls: new Authority().issueFiles(files),
  });
  t.after(() => member.stop());
  assert.deepEqual(member.clientUrls, [`unix://${path}`, `unixs://${path}`]);
});

test('a stop closes connections that have not sent any data', async (t) => {
  const files = new CertificateFolder();
  t.after(() => files.remove());
  const [port] = (await freePorts(1)) as [number];
  const member = await startQuorate({
    inMemory: true,
    clientUrls: ['http://127.0.0.1:0', `http://127.0.0.1:${port}`, `https://127.0.0.1:${port}`],
    clientTls: new Authority().issueFiles(files),
  });
  const sockets = await Promise.all(
    member.clientUrls.slice(0, 2).map(async (url) => {
      const socket = connect(Number(new URL(url).port), '127.0.0.1');
      t.after(() => socket.destroy());
      await once(socket, 'connect');
      return socket.resume();
    }),
  );
  // The member has accepted both connections when it responds on a later one.
  for (const url of member.clientUrls.slice(0, 2)) await (await fetch(`${url}/health`)).text();
  const closed = Promise.all(sockets.map((socket) => once(socket, 'close')));
  await member.stop();
  await closed;
});
