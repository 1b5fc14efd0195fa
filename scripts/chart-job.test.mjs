// Tests the decisions of the chart's jobs. The suite `kubernetes` runs the jobs under a real kubelet.
import assert from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { scratchDir } from '@quorate/harness';
import { chooseMember } from '../deploy/helm/quorate/job/choose-member.mjs';
import { checkDomain } from '../deploy/helm/quorate/job/domain.mjs';
import { failedPods } from '../deploy/helm/quorate/job/members.mjs';
import { checkNoRecovery, recover } from '../deploy/helm/quorate/job/recovery.mjs';
import { PermanentError, retry } from '../deploy/helm/quorate/job/retry.mjs';
import { databaseServer, receiveSnapshot } from '../deploy/helm/quorate/job/send-database.mjs';

const hourMs = 3_600_000;
const requestAt = (hour, from = 'backup') => ({ requestedAt: new Date(hour * hourMs).toISOString(), from });
const empty = { state: 'empty', last: undefined, revision: 0 };

function volumesOf(...changes) {
  const voters = changes.map((_, ordinal) => `q-${ordinal}`);
  const usual = { state: 'usable', clusterId: 'c', instanceId: 'i', voters, revision: 9, last: { term: 2, index: 9 } };
  return voters.map((pod, ordinal) => ({ ...usual, pod, owner: pod, ...changes[ordinal] }));
}

/** Returns a release of three members that was installed at hour 1. A run is killed after `callsMax` calls. */
function makeRelease() {
  const state = { set: { replicas: 3, createdMs: hourMs } };
  const events = [];
  const change = (event) => {
    assert.equal(state.set.replicas, 0, 'a volume changes while the members run');
    return events.push(event) > 0;
  };
  const scale = (replicas) => {
    if (state.set.replicas !== replicas) events.push(replicas === 0 ? 'stop' : `start ${replicas}`);
    state.set.replicas = replicas;
  };
  const steps = {
    load: () => structuredClone(state),
    save: (records) => Object.assign(state, structuredClone(records)),
    removeWorkers() {},
    readBackup() {},
    hasMajority: () => false,
    stopMembers: () => scale(0),
    startMembers: scale,
    examine: () => volumesOf(empty, empty, {}),
    found: (first) => change(`found ${first}`),
    join: (first) => change(`join ${first}`),
  };
  function run(request, { hour = 10, callsMax = Infinity, overrides = {} } = {}) {
    const get = (target, name) => async (argument) => {
      if (callsMax-- <= 0) throw new Error('killed');
      return target[name](argument);
    };
    return recover(new Proxy({ ...steps, ...overrides }, { get }), request, hour * hourMs);
  }
  return { state, events, run };
}

const fail = () => Promise.reject(new PermanentError('it fails'));

test('a recovery that is killed at any point continues, and never changes a volume after the start', async () => {
  for (const hour of [9, 10]) {
    for (let callsMax = 0, isKilled = true; isKilled; callsMax++) {
      const { events, run, state } = makeRelease();
      isKilled = (await run(requestAt(9), { callsMax }).catch(({ message }) => message)) === 'killed';
      const isStopped = state.set.replicas === 0;
      if (isStopped) assert.throws(() => checkNoRecovery(state), /unfinished/);
      // The operator may repeat the command, which has a new time.
      const request = requestAt(isStopped ? hour : 9);
      await run(request);
      await run(request);
      assert.match(String(events), /^stop,(found 2,)+(join 2,)+start 3$/);
      checkNoRecovery(state);
    }
  }
});

test('a request that is replaced, changed, old, early or from another install changes nothing', async () => {
  const { events, run } = makeRelease();
  assert.match(await run(requestAt(0)), /older than the StatefulSet/);
  await assert.rejects(run(requestAt(2), { hour: 27 }), /more than a day old/);
  for (const hour of [10, 12]) await assert.rejects(run(requestAt(11), { hour }), /came before that time/);
  assert.deepEqual(events.splice(0), []);
  await run(requestAt(8));
  await run(requestAt(9));
  assert.equal(events.splice(0).length, 8);
  assert.match(await run(requestAt(8)), /a later request/);
  assert.match(await run(requestAt(9), { hour: 1000 }), /has been carried out/);
  await assert.rejects(run(requestAt(9, 'members')), /had other values/);
  assert.deepEqual(events, []);
});

test('a refused request leaves the members running, and does not act when its obstacle is gone', async () => {
  for (const { from, overrides, expected } of [
    { from: 'members', overrides: { hasMajority: () => true }, expected: '' },
    { from: 'backup', overrides: { readBackup: fail }, expected: '' },
    { from: 'members', overrides: { examine: fail }, expected: 'stop,start 3' },
    { from: 'backup', overrides: { found: () => false }, expected: 'stop,start 3' },
  ]) {
    const { events, run } = makeRelease();
    await assert.rejects(run(requestAt(9, from), { overrides }), /No data was changed/);
    await assert.rejects(run(requestAt(9, from)), /was refused/);
    assert.equal(String(events), expected);
  }
});

test('the members stay stopped after a change of a volume, also if another request is refused', async () => {
  const { events, run, state } = makeRelease();
  await assert.rejects(run(requestAt(8), { overrides: { found: fail } }), /stay stopped/);
  await assert.rejects(run(requestAt(9, 'q-0')), /q-0 has no data.*stay stopped/s);
  assert.throws(() => checkNoRecovery(state), /recovery.from=q-0/);
  await run(requestAt(10, 'q-2'));
  assert.equal(String(events), 'stop,found 2,join 2,start 3');
});

test('an interrupted recovery does not continue after somebody has started the members', async () => {
  const { run, state } = makeRelease();
  await assert.rejects(run(requestAt(9), { overrides: { found: fail } }));
  for (const replicas of [3, 0]) {
    state.set.replicas = replicas;
    await assert.rejects(run(requestAt(9)), /the members have run since/);
  }
});

test('the job continues with the newest log, and leaves each doubt to a person', () => {
  const choose = (...changes) => chooseMember(volumesOf(...changes, empty, empty), 'members');
  assert.equal(choose({}, { last: { term: 3, index: 5 } }), 1);
  assert.equal(choose({}, {}, { state: 'outdated', last: { term: 2, index: 10 } }), 2);
  assert.throws(() => choose({}, {}, {}), /A majority of the members has its data/);
  assert.throws(() => choose({}, { state: 'unusable', last: undefined }), /q-1 has damaged/);
  for (const other of [{ instanceId: 'j' }, { clusterId: 'd' }])
    assert.throws(() => choose({}, other), /two histories/);
  assert.throws(() => choose({ instanceId: undefined }, { instanceId: undefined }), /two histories/);
  assert.throws(() => choose({ owner: 'other-0' }), /q-0 has the data of other-0/);
  assert.throws(() => choose({ owner: undefined }), /no member of its cluster/);
  assert.throws(() => choose({ voters: ['q-0', 'q-1', 'm1'] }), /m1 is no pod/);
  assert.throws(() => choose({ revision: 1 }), /No volume has keys/);
});

test('only a pod with the secret receives the database, as a snapshot with its digest', async (t) => {
  const [folder, database] = [scratchDir('transfer'), randomBytes(200_000)];
  writeFileSync(join(folder, 'db'), database);
  const server = databaseServer(join(folder, 'db'), 'secret').listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const receive = (secret) => receiveSnapshot('127.0.0.1', Object(server.address()).port, join(folder, 'copy'), secret);
  await assert.rejects(receive('other'), /SSL/);
  await receive('secret');
  const digest = createHash('sha256').update(database).digest();
  assert.deepEqual(readFileSync(join(folder, 'copy')), Buffer.concat([database, digest]));
});

test('an upgrade deletes all outdated pods of a failed install, but none that may be part of a majority', () => {
  const pod = (state, started = false, hash = 'old') => ({
    metadata: { labels: { 'controller-revision-hash': hash } },
    status: { containerStatuses: [{ name: 'quorate', started, state: { [state]: {} } }] },
  });
  const failed = (...pods) => failedPods(pods, { status: { updateRevision: 'new' } }).map((one) => pods.indexOf(one));
  assert.deepEqual(failed(pod('waiting'), pod('running'), pod('waiting', false, 'new')), [0, 1]);
  assert.deepEqual(failed(pod('running', true), pod('running'), pod('terminated')), [2]);
});

test('a job names the cluster domain if the advertised names would not resolve', async () => {
  const resolvConf = 'nameserver ::1\nsearch svc.svc.corp.example svc.corp.example corp.example\n';
  await assert.rejects(checkDomain('svc.cluster.local', resolvConf, fail), /Set clusterDomain=corp.example\.$/);
  for (const domain of ['svc', 'svc.corp.example']) await checkDomain(domain, resolvConf, fail);
  await checkDomain('svc.cluster.local', resolvConf, async () => {});
});

test('a step that waits beyond its timeout fails with its reason', () =>
  assert.rejects(
    retry(async () => 'Waiting for a volume.', -1),
    /Timeout: Waiting for a volume/,
  ));
