import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { etcdserverpb, services, v3electionpb } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import { Cancellation } from '@quorate/transport';
import type { Member } from '../../member/member.ts';
import { type Proposals, RequestField } from '../../replica/proposals.ts';
import { until } from '../../testing/local-cluster.ts';
import { Client, errorOf, start } from '../../testing/queue-client.ts';

const { Lock, Unlock } = services.Lock.methods;
const { Campaign, Observe } = services.Election.methods;
const name = utf8ToBytes('q');
const requests = {
  Lock: (client: Client, lease: bigint, cancellation?: Cancellation) =>
    client.call(Lock, { name, lease }, cancellation),
  Campaign: (client: Client, lease: bigint, cancellation?: Cancellation) =>
    client.call(Campaign, { name, lease }, cancellation),
};

/** Starts a cluster in which lease 1 holds the lock. */
async function startHeld(t: TestContext, names = ['a'], peers = {}) {
  const { cluster, clients } = await start(t, names, peers);
  const [client, other, member] = [clients[0] as Client, clients.at(-1) as Client, cluster.members[0] as Member];
  for (const id of [1n, 2n]) await client.lease(id);
  const { key } = await client.call(Lock, { name, lease: 1n });
  const waits = () => until(() => member.streams.size > 0);
  return { cluster, client, other, member, waits, release: () => other.call(Unlock, { key }) };
}

/** Holds back the member's next proposal that is, or is not, a put of a queue's key, as a slow network would. */
function holdProposal(t: TestContext, { proposals }: Member, { putsKey }: { putsKey: boolean }) {
  return new Promise<{ commit(): Promise<unknown>; lose(): void }>((resolve) => {
    const propose = proposals.propose.bind(proposals);
    const hold: Proposals['propose'] = (field, request, outcome, ...rest) => {
      const put = field === RequestField.txn && etcdserverpb.TxnRequest.decode(request).success[0]?.requestPut;
      if (Boolean(put) !== putsKey) return propose(field, request, outcome, ...rest);
      mock.restore();
      const bytes = request.slice();
      const commit = async () =>
        outcome.applied(await new Promise((applied, failed) => propose(field, bytes, { applied, failed })));
      resolve({ commit, lose: () => outcome.failed('ErrGRPCTimeout') });
    };
    const { mock } = t.mock.method(proposals, 'propose', hold);
  });
}

const holdRemoval = (t: TestContext, member: Member) => holdProposal(t, member, { putsKey: false });

for (const [method, request] of Object.entries(requests)) {
  /** Starts a call with lease 2, and returns the function that cancels it. */
  const begin = (client: Client) => {
    const cancellation = new Cancellation();
    request(client, 2n, cancellation).catch(() => {});
    return () => cancellation.cancel();
  };

  test(`a waiting ${method} that requires a leader survives the loss of the leader`, async (t) => {
    const { client, member, waits, release } = await startHeld(t);
    client.metadata = [['hasleader', 'true']];
    const waiting = request(client, 2n);
    await waits();
    member.streams.leaderLost();
    await Promise.all([release(), waiting]);
  });

  test(`forty calls of ${method} with one lease all succeed`, async (t) => {
    const { client, member, release } = await startHeld(t);
    const calls = Promise.all(Array.from({ length: 40 }, () => request(client, 2n)));
    await Promise.race([calls, until(() => member.streams.size === 40)]);
    await Promise.all([release(), calls]);
    assert.deepEqual(await client.keys(), ['q/2']);
  });

  test(`an earlier ${method} does not create the key again that its repetition has released`, async (t) => {
    const { client, member, waits, release } = await startHeld(t);
    const earlier = errorOf(request(client, 2n));
    await waits();
    // The put and the Unlock are those of a repeated call at another member.
    const key = utf8ToBytes('q/2');
    await client.call(services.KV.methods.Put, { key, lease: 2n });
    const rewrite = holdProposal(t, member, { putsKey: true });
    await release();
    const { commit } = await rewrite;
    await client.call(Unlock, { key });
    await commit();
    assert.match(await earlier, /session is expired/);
    assert.deepEqual(await client.keys(), []);
  });

  test(`a member that stops removes the key of a waiting ${method}, and responds with Unavailable`, async (t) => {
    const { client, member, waits } = await startHeld(t);
    const waiting = errorOf(request(client, 2n));
    await waits();
    member.streams.close('ErrGRPCStopped');
    assert.equal(await waiting, 'Unavailable: etcdserver: server stopped');
    assert.deepEqual(await client.keys(), ['q/1']);
  });

  test(`${method} fails if its lease has ended while it waited, even if a new key has the same name`, async (t) => {
    const { client, waits, release } = await startHeld(t);
    const waiting = errorOf(request(client, 2n));
    await waits();
    await client.call(services.Lease.methods.LeaseRevoke, { id: 2n });
    for (const key of ['q/3', 'q/2']) await client.call(services.KV.methods.Put, { key: utf8ToBytes(key) });
    await release();
    assert.equal(await waiting, 'Unknown: mutex: session is expired');
    assert.deepEqual(await client.keys(), ['q/2', 'q/3']);
  });

  test(`a ${method} whose user is deleted while it waits leaves no key`, async (t) => {
    const { client, member, waits, release } = await startHeld(t);
    const { UserAdd, UserGrantRole, AuthEnable, Authenticate, UserDelete } = services.Auth.methods;
    const waiter = new Client(member);
    t.after(() => waiter.server.close());
    const users = Object.entries({ root: client, waiter });
    for (const [user] of users) {
      await client.call(UserAdd, { name: user, password: 'p' });
      await client.call(UserGrantRole, { user, role: 'root' });
    }
    await client.call(AuthEnable, {});
    for (const [user, one] of users)
      one.metadata = [['token', (await one.call(Authenticate, { name: user, password: 'p' })).token]];
    const waiting = errorOf(request(waiter, 2n));
    await waits();
    await client.call(UserDelete, { name: 'waiter' });
    await release();
    assert.equal(await waiting, 'Unavailable: etcdserver: the credentials of the call are no longer valid');
    assert.deepEqual(await client.keys(), []);
  });

  test(`a member repeats the lost removal after a ${method}, also if the key has become first`, async (t) => {
    const { client, member, waits, release } = await startHeld(t);
    const cancel = begin(client);
    await waits();
    const removal = holdRemoval(t, member);
    cancel();
    const { lose } = await removal;
    await release();
    lose();
    await client.queued(0);
  });

  test(`a late removal spares the key of a ${method} that was repeated at another member`, async (t) => {
    const { cluster, client, other, member, waits, release } = await startHeld(t, ['a', 'b']);
    const cancel = begin(client);
    await waits();
    const removal = holdRemoval(t, member);
    cancel();
    const { commit } = await removal;
    const repeated = request(other, 2n);
    await until(() => cluster.members[1]?.streams.size === 1);
    await commit();
    await Promise.all([release(), repeated]);
    assert.deepEqual(await client.keys(), ['q/2']);
  });

  test(`a late removal spares the key with which an earlier ${method} has succeeded`, async (t) => {
    const { client, member, waits, release } = await startHeld(t);
    const earlier = request(client, 2n);
    await waits();
    const cancel = begin(client);
    await until(() => member.streams.size === 2);
    const removal = holdRemoval(t, member);
    cancel();
    const { commit } = await removal;
    await Promise.all([release(), earlier]);
    await commit();
    assert.deepEqual(await client.keys(), ['q/2']);
  });

  test(`a cancelled ${method} keeps the key if its lease already holds the lock`, async (t) => {
    const { client, member, release } = await startHeld(t);
    await release();
    await client.call(services.KV.methods.Put, { key: utf8ToBytes('q/2'), lease: 2n });
    const { mock } = t.mock.method(member.proposals, 'propose');
    const cancel = begin(client);
    await until(() => mock.callCount() === 2);
    cancel();
    for (const id of [3n, 4n]) await client.lease(id);
    assert.deepEqual(await client.keys(), ['q/2']);
  });
}

test('beside etcd, a member removes the key of a failed call only for Lock, and only while the key is not first', async (t) => {
  const { client, member, waits, release } = await startHeld(t, ['a', 'b'], { isQuorate: false });
  const fail = async (call: Promise<unknown>) => {
    await waits();
    member.streams.memberStalled();
    await errorOf(call);
    return client.keys();
  };
  assert.deepEqual(await fail(requests.Lock(client, 2n)), ['q/1']);
  assert.deepEqual(await fail(requests.Campaign(client, 2n)), ['q/1', 'q/2']);
  const removal = holdRemoval(t, member);
  const keys = fail(requests.Lock(client, 2n));
  const { commit } = await removal;
  await release();
  await commit();
  assert.deepEqual(await keys, ['q/2']);
});

test('beside etcd, a cancelled Campaign leaves the queue', async (t) => {
  const { client, member, waits } = await startHeld(t, ['a', 'b'], { isQuorate: false });
  const cancellation = new Cancellation();
  requests.Campaign(client, 2n, cancellation).catch(() => {});
  await waits();
  const revision = member.revision();
  cancellation.cancel();
  await until(() => member.revision() > revision);
  assert.deepEqual(await client.keys(), ['q/1']);
});

test('Observe ends with Unavailable when its member loses the leader, stalls or stops', async (t) => {
  const { client, member } = await startHeld(t);
  const { streams } = member;
  for (const end of [
    () => streams.leaderLost(),
    () => streams.memberStalled(),
    () => streams.close('ErrGRPCStopped'),
  ]) {
    const stream = client.server.local.stream(Observe.path, { metadata: [['hasleader', 'true']] });
    const ended = new Promise((resolve) => stream.onEnd(({ code }) => resolve(code)));
    stream.write(v3electionpb.LeaderRequest.encode(v3electionpb.LeaderRequest.create({ name })));
    await new Promise((resolve) => stream.onMessage(resolve));
    await client.keys();
    end();
    assert.equal(await ended, 14);
    await until(() => streams.size === 0);
  }
});

test('Campaign returns the revision that has added its key, also after a wait', async (t) => {
  const { client, waits, release } = await startHeld(t);
  const campaign = requests.Campaign(client, 2n);
  await waits();
  await release();
  const { header, leader } = await campaign;
  assert.deepEqual([header?.revision, leader?.rev], [3, 3]);
});
