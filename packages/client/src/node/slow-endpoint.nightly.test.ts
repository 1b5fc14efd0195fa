import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb, services } from '@quorate/api';
import { startTestCluster } from '@quorate/testing';
import { ClientProxy, waitUntil } from '@quorate/testing/network';
import { connect } from './connect.ts';

test('a client leaves a member behind a slow link and returns, with its watch and its lease', async (t) => {
  const cluster = await startTestCluster({ members: 3, flags: { 'election-timeout': 2_000 } });
  const links = await Promise.all(cluster.endpoints.map((url) => ClientProxy.open(Number(new URL(url).port))));
  const urls = links.map(({ port }) => `127.0.0.1:${port}`);
  const client = connect(urls.slice(0, 1));
  t.after(async () => {
    await client.close();
    await Promise.all(links.map((link) => link.close()));
    await cluster.stop();
  });
  const { Status } = services.Maintenance.methods;
  const usedMember = async () => (await client.call(Status, Status.request.create())).header?.memberId;
  const first = await usedMember();
  client.setEndpoints(urls);
  const lease = await client.grantLease(10);
  const seen: string[] = [];
  void client.watch('n').forEach((event) => void (event.type === 'put' && seen.push(event.current.value)));
  const written: string[] = [];
  const write = async () => {
    written.push(String(written.length));
    await client.put('n', written.at(-1) as string);
  };
  const writeUntil = (what: string, condition: () => Promise<boolean>) =>
    waitUntil(what, 60_000, () => write().then(condition), 100);

  // A raw stream cannot continue on another connection, so the client stays while the stream is open.
  const { Watch } = services.Watch.methods;
  const request = Watch.request.create({
    createRequest: etcdserverpb.WatchCreateRequest.create({ key: Buffer.from('n') }),
  });
  const raw = client.stream(Watch, request, { needsLeader: true, staysOpen: true });
  await raw.next();
  links[0]?.delay(50);
  for (let i = 0; i < 60; i++) await write().then(() => raw.next());
  assert.equal(await usedMember(), first);
  await raw.return();

  await writeUntil('the move', async () => (await usedMember()) !== first);
  links[0]?.delay(0);
  await writeUntil('the return', async () => (await usedMember()) === first);
  await waitUntil('all events', 10_000, () => seen.length >= written.length);
  assert.deepEqual(seen, written);
  const { renewedAtMs } = lease;
  await waitUntil('a renewal', 10_000, () => lease.renewedAtMs > renewedAtMs);
  assert.equal(lease.isAlive, true);
});
