import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GrpcStatus, loadMethods, services } from '@quorate/api';
import { Deferred, utf8ToBytes } from '@quorate/base';
import { double } from '@quorate/base/testing';
import { SizeScans } from '../load/size-scans.ts';
import { startTimed } from '../member/testing/timed-cluster.ts';
import { activeCallsMax, registerLoad } from './load.ts';
import { ScriptedServer } from './testing/scripted-call.ts';

const { Report, Sizes } = loadMethods;

test('each member reports its own state, whichever member is asked', async (t) => {
  const { leader, follower } = await startTimed(t, {
    size: 2,
    flags: ['--quota-backend-bytes=-1', '--count-load=false'],
  });
  await follower.put('a');
  const report = follower.server.open(Report, {});
  follower.member.serving.report({ kind: 'unhealthy', reason: 'full' });
  const { members } = await leader.call(Report, {});
  const states = members.map((one) => {
    const { leader, keys, revision, quotaBytes, isCounting, isUnhealthy } =
      one.state === 'reporting' ? one.load : assert.fail();
    return { leader, keys, revision, quotaBytes, isCounting, isUnhealthy };
  });
  const state = { leader: leader.id.toString(16), keys: 1, revision: 2, quotaBytes: 0, isCounting: false };
  assert.deepEqual(
    states,
    members.map(({ id }) => ({ ...state, isUnhealthy: id === state.leader ? undefined : true })),
  );
  assert.deepEqual([report.status, leader.member.meterFactory(services.KV.methods.Put.path, 'unary')], ['OK', null]);
});

test('a scan sums the keys below a prefix in slices, cuts long keys, and ends when the member stops', async (t) => {
  const { clock, leader } = await startTimed(t);
  for (const key of ['a/1', 'a/2', `ab${'x'.repeat(2000)}`, 'b']) await leader.put(key);
  clock.stepMs = 3;
  const { revision, entries } = await leader.call(Sizes, { prefix: btoa('a') });
  clock.stepMs = 0;
  assert.deepEqual([revision, entries.map(({ key }) => atob(key).length)], [5, [2, 1 + 1024]]);
  const invalid = await leader.finish(Sizes, utf8ToBytes('[]'));
  leader.member.streams.close('ErrGRPCStopped');
  const stopped = await leader.finish(Sizes, {});
  assert.deepEqual(
    [invalid.code, stopped.code, stopped.status],
    [GrpcStatus.InvalidArgument, GrpcStatus.Unavailable, 'the member stops'],
  );
  assert.equal(leader.logger.lines.includes('error: a call failed'), false);
});

test('two scans run at a time, also after others have ended, and a scan ends when it is not wanted', async (t) => {
  const { clock, leader } = await startTimed(t);
  const state = { store: leader.member.store, reads: 0 };
  const store = () => {
    state.reads++;
    return state.store;
  };
  const sizes = new SizeScans({ slices: leader.member.slices, store, isStopping: () => false });
  const measure = (call = { cancelled: false }) =>
    sizes.measure(call, { prefix: '', separator: '/', depth: 1, limit: 1 }).then(() => 'measured', String);
  for (const _ of [1, 2]) {
    state.reads = 0;
    const scans = Promise.all([measure(), measure({ cancelled: true }), measure(), measure()]);
    assert.equal(state.reads, 2);
    await clock.settleAsync();
    assert.match(`${await Promise.race([scans, ''])}`, /^measured,.*was cancelled,measured,measured$/);
  }
  const replaced = measure();
  state.store = double({});
  await clock.settleAsync();
  assert.match(await replaced, /a snapshot has replaced/);
});

test('the number of active calls is limited, and a caller that loses its role meanwhile gets no report', async (t) => {
  const { clock, leader } = await startTimed(t);
  const { root, al } = await leader.enableAuth();
  const { UserGrantRole, UserRevokeRole } = services.Auth.methods;
  await leader.call(UserGrantRole, { user: 'al', role: 'root' }, root);
  const [server, ready] = [new ScriptedServer(clock), new Deferred()];
  const sizes = { measure: () => Promise.reject(new Error('unexpected')) };
  registerLoad(server.grpc, leader.member, {
    sizes,
    cluster: { report: () => ready.promise.then(() => double({})) },
  });
  const calls = Array.from({ length: activeCallsMax + 1 }, (_, i) => server.open(Report, {}, i === 0 ? al : root));
  await leader.call(UserRevokeRole, { name: 'al', role: 'root' }, root);
  ready.resolve();
  await clock.settleAsync();
  const later = [server.open(Report, {}, root), server.open(Sizes, {}, root)];
  await clock.settleAsync();
  const { OK, PermissionDenied, ResourceExhausted, Unknown } = GrpcStatus;
  const expected = [PermissionDenied, ...new Array(activeCallsMax - 1).fill(OK), ResourceExhausted, OK, Unknown];
  assert.deepEqual(
    [[...calls, ...later].map(({ code }) => code), leader.logger.lines.at(-1)],
    [expected, 'error: a call failed'],
  );
});
