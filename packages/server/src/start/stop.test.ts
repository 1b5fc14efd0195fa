import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errors, etcdserverpb, services } from '@quorate/api';
import { MemoryDisk, SeededRandom, utf8ToBytes } from '@quorate/base';
import { freePorts, waitUntil } from '@quorate/harness';
import type { GrpcClient } from '@quorate/transport';
import { call, clientOf, startWithClient } from '../testing/member-client.ts';
import type { RunningMember } from './start-member.ts';
import { startQuorate } from './start-quorate.ts';

const { PutRequest, WatchCreateRequest, WatchRequest } = etcdserverpb;
const key = utf8ToBytes('k');

async function startThree(): Promise<RunningMember[]> {
  const peers = (await freePorts(3)).map((port) => `http://127.0.0.1:${port}`);
  const names = ['a', 'b', 'c'];
  const cluster = names.map((name, i) => `${name}=${peers[i]}`).join();
  return Promise.all(
    names.map((name, i) =>
      startQuorate({
        inMemory: true,
        peerUrls: [peers[i] as string],
        flags: { name, 'initial-cluster': cluster, 'heartbeat-interval': '50', 'election-timeout': '500' },
      }),
    ),
  );
}

interface Watch {
  readonly created: Promise<void>;
  /** Resolves with the reason when the watch ends. */
  readonly ended: Promise<string>;
  /** Counts the responses. The first one confirms the watch, the others have events. */
  responses: number;
}

/** Watches the key, on condition that the member knows a leader. */
function watch(client: GrpcClient): Watch {
  const stream = client.stream(services.Watch.methods.Watch.path, { metadata: [['hasleader', 'true']] });
  stream.write(WatchRequest.encode(WatchRequest.create({ createRequest: WatchCreateRequest.create({ key }) })));
  const ended = new Promise<string>((resolve) => stream.onEnd(({ message }) => resolve(message)));
  let onResponse = () => {};
  const created = new Promise<void>((resolve) => {
    onResponse = resolve;
  });
  const one: Watch = { created, ended, responses: 0 };
  stream.onMessage(() => {
    one.responses++;
    onResponse();
  });
  return one;
}

test('a leader that stops under load ends no watch and fails no write of another member', {
  timeout: 60_000,
}, async (t) => {
  const members = await startThree();
  const clients = members.map((member) => clientOf(member));
  t.after(async () => {
    for (const client of clients) client.close();
    await Promise.all(members.map((member) => member.stop()));
  });
  const leaderIndex = members.findIndex(({ isLeader }) => isLeader);
  const [leader] = members.splice(leaderIndex, 1) as [RunningMember];
  const [leaderClient] = clients.splice(leaderIndex, 1) as [GrpcClient];
  t.after(() => leaderClient.close());
  const ended: string[] = [];
  const watches: Watch[] = [];
  const watchOthers = () => {
    for (const client of clients) {
      const one = watch(client);
      watches.push(one);
      void one.ended.then((reason) => ended.push(reason));
    }
  };
  watchOthers();
  // The client of the leader continues at the other members immediately.
  const leaderWatch = watch(leaderClient);
  const moved = leaderWatch.ended.then(() => {
    assert.equal(leader.isLeader, false);
    watchOthers();
  });
  // A member rejects such a watch while the leadership moves.
  await Promise.all([leaderWatch, ...watches].map(({ created }) => created));
  let isStopping = true;
  const request = PutRequest.encode(PutRequest.create({ key }));
  const writers = clients.map(async (client) => {
    while (isStopping) await client.unary(services.KV.methods.Put.path, request);
  });
  await leader.stop();
  await moved;
  isStopping = false;
  await Promise.all(writers);
  while (ended.length === 0 && watches.some(({ responses }) => responses < 2)) {
    await clients[0]?.unary(services.KV.methods.Put.path, request);
  }
  assert.deepEqual(ended, []);
});

test('a stop that is not graceful closes connections at once', { timeout: 60_000 }, async (t) => {
  // A graceful stop would outlast the test.
  const { member, client } = await startWithClient(t, { flags: { 'shutdown-delay': '1h' } });
  const open = watch(client);
  await open.created;
  await member.stop({ graceful: false });
  assert.notEqual(await open.ended, errors.ErrGRPCStopped.message);
});

test('an acknowledged write survives a power loss that leaves the member no time to stop', async (t) => {
  const disk = new MemoryDisk();
  const member = await startQuorate({ disk, onFatal() {} });
  const client = clientOf(member);
  t.after(() => client.close());
  await call(client, services.KV.methods.Put, { key, value: key });
  disk.stop();
  await assert.rejects(member.stop({ graceful: false }));
  disk.crash(new SeededRandom(1), 'synced');
  const again = await startWithClient(t, { disk });
  assert.equal((await call(again.client, services.KV.methods.Range, { key })).count, 1);
});

test('with a shutdown delay, a member fails its readiness checks and still serves', async (t) => {
  const member = await startQuorate({ inMemory: true, flags: { 'shutdown-delay': '1h' } });
  const client = clientOf(member);
  t.after(() => client.close());
  const statuses = () =>
    Promise.all(
      ['readyz', 'health', 'livez'].map(async (path) => (await fetch(`${member.clientUrls[0]}/${path}`)).status),
    );
  assert.deepEqual(await statuses(), [200, 200, 200]);
  const stopped = member.stop();
  await waitUntil('the readiness to fail', 5_000, async () => (await statuses())[0] === 503);
  assert.deepEqual(await statuses(), [503, 503, 200]);
  await call(client, services.KV.methods.Put, { key });
  await Promise.all([member.stop({ graceful: false }), stopped]);
});
