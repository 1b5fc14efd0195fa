import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb, services } from '@quorate/api';
import { Deferred, SeededRandom, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { createMessage, MessageType } from '@quorate/raft';
import { certificateOf, withCertificates } from '../services/testing/certificate-callers.ts';
import { peerUrlOf, startTimed, TimedCluster, type TimedMember } from './testing/timed-cluster.ts';

const { KV, Lease, Watch, Maintenance, Cluster, Auth } = services;
const { AlarmAction, AlarmType, WatchCreateRequest } = etcdserverpb;
const frequentSnapshots = ['--snapshot-count=5', '--snapshot-catchup-entries=1'];
const [a, z] = [utf8ToBytes('a'), utf8ToBytes('z')];
const hasLogged = ({ logger }: TimedMember, text: string) => logger.lines.some((line) => line.includes(text));

test('a snapshot replaces all state of a follower, whose watchers continue and whose slow readers finish', async (t) => {
  const { cluster, clock, leader, follower } = await startTimed(t, {
    size: 3,
    flags: [...frequentSnapshots, ...withCertificates, '--strict-reconfig-check=false'],
  });
  await follower.call(Lease.methods.LeaseGrant, { id: 1n, ttl: 600 });
  await follower.put('a', 'v'.repeat(50_000), 1n);
  // The snapshot enables authentication, which only a caller with a user survives.
  const ofRoot = certificateOf('root');
  const createRequest = WatchCreateRequest.create({ key: a, rangeEnd: z });
  const watch = follower.server.open(Watch.methods.Watch, { createRequest }, ofRoot);
  const [reader, idler] = [1, 2].map(() =>
    follower.server.open(KV.methods.Range, { key: a, serializable: true }, { ...ofRoot, isSlow: true }),
  );
  // A response with a second reader cannot move into memory.
  idler?.source?.reopen();
  const old = follower.member.store;
  const closes = t.mock.method(old.backend, 'close');
  follower.isCutOff = true;
  await leader.call(Lease.methods.LeaseRevoke, { id: 1n });
  await leader.call(Lease.methods.LeaseGrant, { id: 2n, ttl: 600 });
  await leader.put('b', '', 2n);
  await leader.call(Maintenance.methods.Alarm, {
    action: AlarmAction.ACTIVATE,
    alarm: AlarmType.NOSPACE,
    memberId: 5n,
  });
  await leader.call(Cluster.methods.MemberAdd, { peerUrls: [peerUrlOf(3)], isLearner: true });
  const { root } = await leader.enableAuth();
  follower.isCutOff = false;
  await cluster.until(() => follower.member.appliedIndex() === leader.member.appliedIndex());
  const { member } = follower;
  assert.deepEqual(
    [member.store === old, member.alarms(), member.cluster.members.length, member.isAuthEnabled()],
    [false, ['NOSPACE'], 4, true],
  );
  const token = (await follower.call(Auth.methods.Authenticate, { name: 'root', password: 'p' })).token;
  const { leases } = await follower.call(Lease.methods.LeaseLeases, {}, { metadata: { token } });
  assert.deepEqual(
    leases.map(({ id }) => id),
    [2n],
  );
  await leader.call(Lease.methods.LeaseRevoke, { id: 2n }, root);
  await clock.advanceAsync(500);
  const events = watch.responses.flatMap((one) =>
    one.events.map(({ type, kv }) => `${type} ${utf8FromBytes(kv?.key ?? z)}`),
  );
  assert.deepEqual([events, follower.has('b')], [['1 a', '0 b', '1 b'], false]);

  await clock.advanceAsync(5000);
  reader?.read();
  assert.equal(reader?.response.kvs[0]?.value.length, 50_000);
  await cluster.until(() => idler?.status !== 'open');
  assert.deepEqual([idler?.status, closes.mock.callCount()], ['ResponseAborted', 0]);
  await clock.advanceAsync(10_200);
  assert.deepEqual([closes.mock.callCount(), follower.failures], [1, []]);
});

test('a follower rejects a snapshot whose database stands at another entry, and keeps no file of it', async (t) => {
  const { cluster, leader, follower } = await startTimed(t, { size: 2 });
  const request = createMessage({ type: MessageType.MsgSnap, from: leader.id, to: follower.id });
  const outgoing = await cluster.wait(leader.member.peerRequestHandler.openSnapshot(request));
  const snapshot = outgoing.message.snapshot ?? assert.fail();
  const { index, term, confState } = snapshot.metadata;
  assert.deepEqual(
    [index, term, confState.voters.length],
    [leader.member.appliedIndex(), leader.member.appliedTerm(), 2],
  );
  const receive = (message: typeof request) =>
    cluster.wait(follower.member.peerRequestHandler.receiveSnapshot(message, outgoing.chunks()));
  await assert.rejects(receive(request), { code: 'peer/bad-snapshot' });
  const wrong = { ...snapshot, metadata: { ...snapshot.metadata, index: index + 1 } };
  await assert.rejects(receive({ ...outgoing.message, snapshot: wrong }), { code: 'peer/bad-snapshot' });
  const names = await follower.disk.list(`${follower.member.config.dataDir}/member/snap`);
  assert.deepEqual(
    names.filter((name) => name.endsWith('.snap.db')),
    [],
  );
  const reads = leader.member.store.backend.openReads();
  outgoing.close();
  assert.equal(leader.member.store.backend.openReads(), reads - 1);
});

test('a member that stops hands over first, ends its slow readers, and leaves no timer and no lock', async (t) => {
  const { cluster, clock, leader, follower } = await startTimed(t, {
    size: 2,
    flags: ['--auto-compaction-retention=1h'],
  });
  await leader.put('a', 'v'.repeat(50_000));
  await leader.call(Lease.methods.LeaseGrant, { ttl: 60 });
  const reader = leader.server.open(KV.methods.Range, { key: a, serializable: true }, { isSlow: true });
  assert.deepEqual(
    [leader.id, follower.id, 9n].map((id) => leader.member.isConnectedTo(id)),
    [true, true, false],
  );
  leader.member.announceStop();
  await cluster.wait(leader.member.giveUpLeadership());
  assert.equal(follower.member.isLeader(), true);
  // The only other member is about to stop, so it is no successor.
  await clock.advanceAsync(300);
  await cluster.wait(follower.member.giveUpLeadership());
  assert.equal(follower.member.isLeader(), true);
  for (const node of cluster.nodes) await cluster.stop(node);
  assert.deepEqual([reader.status, follower.member.serving.kind, clock.timerCount], ['ResponseAborted', 'stopping', 0]);
  await cluster.open(leader);
  assert.equal(leader.has('a'), true);
});

test('a member closes its files although a part cannot stop, and then reports that failure', async (t) => {
  const { cluster, leader } = await startTimed(t);
  t.mock.method(leader.member.store, 'close', () => assert.fail('cannot close'));
  await assert.rejects(cluster.stop(leader), /cannot close/);
  await cluster.restart(leader);
});

test('a failed write of the log stops the member, which acknowledges nothing more', async (t) => {
  const { cluster, clock, leader } = await startTimed(t);
  await leader.put('a');
  leader.disk.onOperation = (operation, path) =>
    operation === 'datasync' && path.endsWith('.wal') ? 'fail' : undefined;
  const status = await leader.statusOf(KV.methods.Put, { key: z });
  await clock.advanceAsync(1000);
  assert.deepEqual(
    [status, await leader.statusOf(KV.methods.Put, { key: z }), leader.failures.length],
    ['ErrGRPCStopped', 'ErrGRPCStopped', 1],
  );
  leader.disk.onOperation = undefined;
  await cluster.stop(leader).catch(() => {});
  leader.disk.crash(new SeededRandom(1), 'synced');
  await cluster.restart(leader);
  assert.deepEqual([leader.has('a'), leader.has('z')], [true, false]);
});

test('on a full disk, only a member that nobody can replace refuses writes, and only those that add data', async (t) => {
  for (const size of [1, 3]) {
    const { cluster, leader, follower = leader } = await startTimed(t, { size });
    const written = new Deferred();
    follower.disk.onOperation = (operation, path) => {
      if (operation !== 'write' || !path.endsWith('.wal')) return undefined;
      written.resolve();
      return 'no-space';
    };
    const first = follower.server.open(KV.methods.Put, { key: a });
    await cluster.wait(written.promise);
    const calls = [
      follower.server.open(KV.methods.Put, { key: z }),
      follower.server.open(Lease.methods.LeaseGrant, { ttl: 60 }),
      follower.server.open(KV.methods.DeleteRange, { key: a }),
    ];
    await cluster.until(() => follower.member.serving.problem === 'the disk is full');
    follower.disk.onOperation = undefined;
    await cluster.until(
      () => follower.member.serving.problem === undefined && calls.every(({ status }) => status !== 'open'),
    );
    const adding = size === 1 ? 'DiskFull' : 'OK';
    assert.deepEqual(
      [first, ...calls].map(({ status }) => status),
      ['OK', adding, adding, 'OK'],
    );
  }
});

test('a member that is alone warns only if its flags name other members', async (t) => {
  const { cluster, clock, leader, follower } = await startTimed(t, { size: 2 });
  const single = await startTimed(t);
  const warning = 'this member is alone in its cluster';
  assert.deepEqual([hasLogged(leader, warning), hasLogged(single.leader, warning)], [false, false]);
  await cluster.stop(follower);
  await cluster.restart(leader, '--force-new-cluster');
  await clock.advanceAsync(2000);
  const line = leader.logger.fields.find((fields) => 'missing-members' in fields);
  assert.deepEqual([hasLogged(leader, warning), line?.['missing-members']], [true, [`m${follower.place}`]]);
});

test('the initial check fails on a member whose keys differ from those of the others', async (t) => {
  const { cluster, leader, follower } = await startTimed(t, {
    size: 3,
    flags: ['--feature-gates=InitialCorruptCheck=true'],
  });
  await follower.put('a');
  await cluster.stop(follower);
  await cluster.open(follower);
  await cluster.wait(follower.member.checkInitially());
  const peer = leader.member.peerRequestHandler;
  const hashKeys = peer.hashKeys.bind(peer);
  peer.hashKeys = async (revision) => ({ ...(await hashKeys(revision)), hash: 1 });
  await assert.rejects(cluster.wait(follower.member.checkInitially()), { code: 'member/inconsistent' });
});

test('a member tells its steps while it starts, and each applied entry with its rejection', async (t) => {
  const [steps, rejections] = [new Set<string>(), [] as unknown[]];
  const cluster = new TimedCluster(t, {
    deps: { onStartStep: (step) => void steps.add(step), onApplied: (_, rejection) => void rejections.push(rejection) },
  });
  const [node] = cluster.nodes as [TimedMember];
  await cluster.restart(node);
  await node.statusOf(Lease.methods.LeaseRevoke, { id: 9n });
  await node.put('a');
  assert.deepEqual(
    [rejections.length, rejections.slice(-2)],
    [node.member.appliedIndex(), ['ErrGRPCLeaseNotFound', undefined]],
  );
  assert.deepEqual([node.member.logTerms(), node.member.pendingWrites()], [{ first: 0, last: 2 }, 0]);
  await cluster.restart(node);
  assert.deepEqual([...steps].filter((step) => /keys|cluster/.test(step)).sort(), [
    'reading the keys',
    'sorting the keys',
    'waiting for the cluster',
  ]);
});

test('a new cluster enables authentication with the root password before any member serves', async (t) => {
  const { cluster } = await startTimed(t, { size: 2, deps: { initialRootPassword: async () => 'secret' } });
  for (const node of cluster.nodes) await node.call(Auth.methods.Authenticate, { name: 'root', password: 'secret' });
});
