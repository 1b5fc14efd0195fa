import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb, services } from '@quorate/api';
import { utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { scratchDir } from '@quorate/harness';
import { Authority, CertificateFolder } from '@quorate/tls/testing';
import { call, clientOf, startWithClient } from '../testing/member-client.ts';
import { startQuorate } from './start-quorate.ts';

const { PutRequest, RangeRequest, RequestOp, WatchRequest, WatchCreateRequest } = etcdserverpb;
const KV = services.KV.methods;

const bytes = utf8ToBytes;
const text = utf8FromBytes;
const watchRequest = (init: Partial<etcdserverpb.WatchCreateRequest>) =>
  WatchRequest.encode(WatchRequest.create({ createRequest: WatchCreateRequest.create(init) }));

test('an embedded member in memory serves reads, writes, transactions, watches and leases', async (t) => {
  const { client } = await startWithClient(t);
  assert.equal((await call(client, KV.Range, { key: bytes('a') })).header?.revision, 1);
  const watch = client.stream(services.Watch.methods.Watch.path);
  const seen: string[] = [];
  const twoEvents = new Promise<void>((resolve) => {
    watch.onMessage((message) => {
      for (const event of etcdserverpb.WatchResponse.decode(message).events) {
        seen.push(`${event.type} ${text(event.kv?.key ?? bytes(''))} ${event.kv?.modRevision}`);
      }
      if (seen.length === 2) resolve();
    });
  });
  watch.onEnd(() => {});
  watch.write(watchRequest({ key: bytes('a'), startRevision: 1 }));

  const put = await call(client, KV.Put, { key: bytes('a'), value: bytes('1') });
  assert.equal(put.header?.revision, 2);
  const overwritten = await call(client, KV.Put, { key: bytes('a'), value: bytes('2'), prevKv: true });
  assert.equal(text(overwritten.prevKv?.value ?? bytes('')), '1');
  await twoEvents;
  assert.deepEqual(seen, ['0 a 2', '0 a 3']);

  const txn = await call(client, KV.Txn, {
    success: [
      RequestOp.create({ requestPut: PutRequest.create({ key: bytes('b'), value: bytes('3') }) }),
      RequestOp.create({ requestRange: RangeRequest.create({ key: bytes('a'), rangeEnd: bytes('z') }) }),
    ],
  });
  assert.equal(txn.succeeded, true);
  assert.equal(txn.responses[1]?.responseRange?.count, 2);
  const old = await call(client, KV.Range, { key: bytes('a'), revision: 2 });
  assert.equal(text(old.kvs[0]?.value ?? bytes('')), '1');
  assert.equal((await call(client, KV.DeleteRange, { key: bytes('\0'), rangeEnd: bytes('\0') })).deleted, 2);

  const lease = await call(client, services.Lease.methods.LeaseGrant, { ttl: 60 });
  await call(client, KV.Put, { key: bytes('leased'), lease: lease.id });
  await call(client, services.Lease.methods.LeaseRevoke, { id: lease.id });
  assert.equal((await call(client, KV.Range, { key: bytes('leased') })).count, 0);
  await assert.rejects(call(client, KV.Put, { key: bytes('') }), {
    code: 3,
    details: 'etcdserver: key is not provided',
  });
});

test('acknowledged writes survive restarts with snapshots in between', async () => {
  const dataDir = scratchDir('embed');
  const flags = { 'snapshot-count': '50', 'snapshot-catchup-entries': '10' };
  for (let run = 0; run < 3; run++) {
    const member = await startQuorate({ dataDir, flags });
    const client = clientOf(member);
    const before = await call(client, KV.Range, { key: bytes('k'), rangeEnd: bytes('l'), countOnly: true });
    assert.equal(before.count, run * 100);
    await Promise.all(
      Array.from({ length: 100 }, (_, i) => call(client, KV.Put, { key: bytes(`k${run}-${i}`), value: bytes('v') })),
    );
    const after = await call(client, KV.Range, { key: bytes('k'), rangeEnd: bytes('l'), limit: 5 });
    assert.equal(after.count, (run + 1) * 100);
    assert.equal(after.kvs.length, 5);
    assert.equal(after.more, true);
    assert.equal(after.header?.revision, 1 + (run + 1) * 100);
    client.close();
    await member.stop();
  }
});

test('HTTP requests are served on the same port', async () => {
  await using member = await startQuorate({ inMemory: true });
  const url = member.clientUrls[0] as string;
  assert.deepEqual(await (await fetch(`${url}/health`)).json(), { health: 'true', reason: '' });
  assert.equal(((await (await fetch(`${url}/version`)).json()) as { etcdserver: string }).etcdserver, '3.7.5');
  assert.match(await (await fetch(`${url}/metrics`)).text(), /^etcd_server_has_leader 1$/m);
  assert.equal((await fetch(`${url}/nothing`)).status, 404);
});

test('open watches of keys and of health do not delay a stop, and a second stop succeeds', {
  timeout: 60_000,
}, async () => {
  // With this election timeout, a stop waits more than a minute for active calls.
  const member = await startQuorate({ inMemory: true, flags: { 'election-timeout': '50000' } });
  const client = clientOf(member);
  const ends: Promise<number>[] = [];
  for (const [path, request] of [
    [services.Health.methods.Watch.path, bytes('')],
    [services.Watch.methods.Watch.path, watchRequest({ key: bytes('a') })],
  ] as const) {
    const stream = client.stream(path);
    const received = new Promise<void>((resolve) => stream.onMessage(() => resolve()));
    ends.push(new Promise((resolve) => stream.onEnd((status) => resolve(status.code))));
    stream.write(request);
    await received;
  }
  await Promise.all([member.stop(), member.stop()]);
  assert.deepEqual(await Promise.all(ends), [14, 14]);
  client.close();
});

test('a start that cannot bind its second address releases the first one', async () => {
  await using running = await startQuorate({ inMemory: true });
  const free = await startQuorate({ inMemory: true });
  const [freeUrl, usedUrl] = [free.clientUrls[0] as string, running.clientUrls[0] as string];
  await free.stop();
  await assert.rejects(startQuorate({ inMemory: true, clientUrls: [freeUrl, usedUrl] }), { code: 'EADDRINUSE' });
  await (await startQuorate({ inMemory: true, clientUrls: [freeUrl] })).stop();
});

test('an unknown flag and an invalid value are rejected with an error code', async () => {
  await assert.rejects(startQuorate({ inMemory: true, flags: { nonsense: '1' } }), { code: 'embed/flag' });
  await assert.rejects(startQuorate({ inMemory: true, flags: { 'snapshot-count': 'x' } }), { code: 'embed/flag' });
});

test('two members cannot use the same data directory', async (t) => {
  const dataDir = scratchDir('embed');
  const member = await startQuorate({ dataDir });
  t.after(() => member.stop());
  const refusal = { code: 'datadir/locked', message: /in use by another member in this process/ };
  await assert.rejects(startQuorate({ dataDir }), refusal);
});

test('an embedded member over TLS accepts only clients with a certificate', async (t) => {
  const files = new CertificateFolder();
  t.after(() => files.remove());
  const authority = new Authority();
  const trustedCaFile = files.write(authority.certificate);
  const server = authority.issueFiles(files);
  const user = authority.issue({ commonName: 'user' });
  await using member = await startQuorate({
    inMemory: true,
    clientUrls: ['https://127.0.0.1:0'],
    clientTls: { ...server, trustedCaFile, clientCertAuth: true },
  });
  const known = clientOf(member, { tls: { ca: authority.certificate, ...user } });
  const unknown = clientOf(member, { tls: { ca: authority.certificate } });
  for (const client of [known, unknown]) t.after(() => client.close());
  assert.match(member.clientUrls[0] as string, /^https:/);
  assert.equal((await call(known, KV.Put, { key: bytes('a'), value: bytes('1') })).header?.revision, 2);
  await assert.rejects(call(unknown, KV.Range, { key: bytes('a') }));
  assert.equal((await call(known, KV.Range, { key: bytes('a') })).kvs.length, 1);
});

test('a member over TLS without a certificate does not start', async () => {
  await assert.rejects(startQuorate({ inMemory: true, clientUrls: ['https://127.0.0.1:0'] }), { code: 'tls/config' });
});

test('a Node.js that is too old is refused at the start', async () => {
  const { node } = process.versions;
  Object.defineProperty(process.versions, 'node', { value: '26.3.0' });
  // The check runs before the first await, so no other test sees the change.
  const started = startQuorate({ inMemory: true });
  Object.defineProperty(process.versions, 'node', { value: node });
  await assert.rejects(started, { code: 'embed/runtime' });
});
