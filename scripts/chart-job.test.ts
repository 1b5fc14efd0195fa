// Tests the decisions of the chart's jobs. The suite `kubernetes` runs the jobs under a real kubelet.

import assert from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { scratchDir } from '@quorate/harness';
import type { Volume } from '../deploy/helm/quorate/job/choose-member.mjs';
import { chooseMember } from '../deploy/helm/quorate/job/choose-member.mjs';
import { checkDomain } from '../deploy/helm/quorate/job/domain.mjs';
import { failedPods } from '../deploy/helm/quorate/job/members.mjs';
import type { Deps, Options, State, StatefulSet } from '../deploy/helm/quorate/job/recovery.mjs';
import { checkNoRecovery, recover } from '../deploy/helm/quorate/job/recovery.mjs';
import { founder } from '../deploy/helm/quorate/job/recovery-steps.mjs';
import { PermanentError, retry } from '../deploy/helm/quorate/job/retry.mjs';
import { databaseServer, receiveSnapshot } from '../deploy/helm/quorate/job/send-database.mjs';

const hourMs = 3_600_000;
const requestAt = (hour: number, from = 'backup') => ({ requestedAt: new Date(hour * hourMs).toISOString(), from });
const empty = { state: 'empty', last: undefined, revision: 0, keys: 0 };

function volumesOf(...changes: object[]) {
  const voters = changes.map((_, ordinal) => `q-${ordinal}`);
  const usual = {
    state: 'usable',
    clusterId: 'c',
    instanceId: 'i',
    voters,
    revision: 9,
    keys: 2,
    last: { term: 2, index: 9 },
  };
  return voters.map((pod, ordinal) => ({ ...usual, pod, owner: pod, ...changes[ordinal] }) as Volume);
}

/** Returns a release of three members that was installed at hour 1. A run is killed after `callsMax` calls. */
function makeRelease() {
  const state: State & { set: StatefulSet } = { set: { replicas: 3, generation: 1, createdMs: hourMs, request: {} } };
  const events: string[] = [];
  const change = (event: string) => {
    assert.equal(state.set.replicas, 0, 'a volume changes while the members run');
    return events.push(event) > 0;
  };
  const scale = (replicas: number) => {
    if (state.set.replicas === replicas) return state.set.generation;
    events.push(replicas === 0 ? 'stop' : `start ${replicas}`);
    state.set.replicas = replicas;
    return ++state.set.generation;
  };
  const steps = {
    load: () => structuredClone(state),
    save: (records: Partial<State>) => Object.assign(state, structuredClone(records)),
    removeWorkers() {},
    readBackup() {},
    hasMajority: () => false,
    stopMembers: () => scale(0),
    whenStopped() {},
    startMembers: scale,
    examine: () => volumesOf(empty, empty, {}),
    found: (first: number) => change(`found ${first}`),
    join: (first: number) => change(`join ${first}`),
  };
  function run(
    request: Options['request'],
    { hour = 10, callsMax = Infinity, overrides = {}, attempted = [] as string[] } = {},
  ) {
    const get = (target: object, name: string) => async (argument: unknown) => {
      if (callsMax-- <= 0) throw new Error('killed');
      return Reflect.get(target, name)(argument);
    };
    return recover(new Proxy({ ...steps, ...overrides }, { get }) as Deps, {
      request,
      attempted,
      nowMs: hour * hourMs,
    });
  }
  return { state, events, run, scale };
}

const fail = () => Promise.reject(new PermanentError('it fails'));
const kill = () => Promise.reject(new Error('killed'));

/** Yields a release for each call at which the job of the request can be killed. */
async function* killedReleases(request: Options['request']) {
  for (let callsMax = 0; ; callsMax++) {
    const release = makeRelease();
    if ((await release.run(request, { callsMax }).catch(({ message }) => message)) !== 'killed') return;
    yield release;
  }
}

test('a recovery that is killed at any point ends as advised, and never changes a volume after the start', async () => {
  for (const isRenewed of [false, true]) {
    for await (const { events, run, state } of killedReleases(requestAt(9))) {
      const isStopped = state.set.replicas === 0;
      if (isStopped) assert.throws(() => checkNoRecovery(state), /unfinished/);
      const mustRenew = state.last?.generation === 0;
      if (mustRenew) await assert.rejects(run(requestAt(9)), /cancelled or interrupted/);
      if (mustRenew && isStopped) assert.throws(() => checkNoRecovery(state), /requestedAt=\$\(date/);
      // The operator may repeat the command, which has a new time.
      const request = requestAt(mustRenew || (isStopped && isRenewed) ? 10 : 9);
      await run(request);
      await run(request);
      assert.match(String(events), /^stop,(found 2,)+(join 2,)+start 3$/);
      checkNoRecovery(state);
    }
  }
});

test('a cancelled restore never runs at a later upgrade, also if the members are stopped again by then', async () => {
  let cancelled = 0;
  for (const replicas of [3, 0]) {
    for await (const { events, run, scale, state } of killedReleases(requestAt(9))) {
      if (state.last?.phase !== 'examining') continue;
      scale(3);
      scale(replicas);
      events.length = 0;
      for (const hour of [10, 11]) await assert.rejects(run(requestAt(9), { hour }), /cancelled or interrupted/);
      assert.deepEqual(events, []);
      await run(requestAt(12));
      assert.match(String(events), /found 2,join 2,start 3$/);
      cancelled++;
    }
  }
  assert.ok(cancelled >= 10);
});

test('a new request runs once, whatever its time is', async () => {
  const { events, run } = makeRelease();
  const requests = [9, 0, 1000, 8].map((hour) => requestAt(hour));
  for (const request of requests) assert.match(await run(request, { hour: 100 }), /is recovered, and/);
  assert.equal(events.splice(0).length, 16);
  for (const request of requests.slice(0, -1)) assert.match(await run(request), /belongs to the past/);
  for (const requestedAt of [requestAt(8).requestedAt, '1970-01-01T09:00:00+01:00'])
    assert.match(await run({ ...requestAt(8), requestedAt }), /has been carried out/);
  await assert.rejects(run(requestAt(8, 'members')), /had other values/);
  assert.deepEqual(events, []);
});

test('a request that came with an install, or with an upgrade that has not carried it out, never runs', async () => {
  const { events, run, state } = makeRelease();
  const { set } = state;
  // Argo CD runs the hook before the install, and Helm does not.
  Object.assign(state, { set: undefined });
  assert.match(await run(requestAt(7)), /came with an install/);
  state.set = { ...set, request: requestAt(8) };
  assert.match(await run(requestAt(8)), /came with an install/);
  state.set = { ...set, replicas: 0 };
  await assert.rejects(run(requestAt(9)), /has no replicas/);
  state.set = set;
  await assert.rejects(run(requestAt(9)), /was refused/);
  for (const hour of [7, 8]) assert.match(await run(requestAt(hour)), /belongs to the past/);
  await assert.rejects(run(requestAt(10), { attempted: [requestAt(10).requestedAt] }), /an earlier upgrade/);
  assert.deepEqual(events, []);
});

test('no request that a preview build has done, ignored, refused or left cancelled runs, but a new one does', async () => {
  const { events, run, state } = makeRelease();
  Object.assign(state.set, { request: undefined });
  assert.match(await run(requestAt(0)), /belongs to the past/);
  await assert.rejects(run(requestAt(2), { hour: 27 }), /was refused/);
  state.set.request = {};
  assert.match(await run(requestAt(0)), /belongs to the past/);
  await assert.rejects(run(requestAt(2)), /was refused/);
  assert.deepEqual(events, []);
  for (const phase of ['done', 'examining']) {
    const { events, run, state } = makeRelease();
    const last = { request: requestAt(8), phase, replicas: 3, followsChanges: false };
    Object.assign(state, { last, early: [requestAt(11).requestedAt] });
    assert.match(await run(requestAt(8)).catch(String), /has been carried out|cancelled/);
    await run(requestAt(9));
    assert.match(await run(requestAt(7)), /belongs to the past/);
    await assert.rejects(run(requestAt(11), { hour: 12 }), /was refused/);
    assert.equal(String(events), 'stop,found 2,join 2,start 3');
  }
});

test('a recovery that a preview build has left unfinished continues', async () => {
  const { events, run, scale, state } = makeRelease();
  scale(0);
  Object.assign(state, { last: { request: requestAt(8), phase: 'joining', replicas: 3, first: 1 } });
  await run(requestAt(8));
  assert.equal(String(events), 'stop,join 1,start 3');
});

test('a refused request leaves the members running, and does not act when its obstacle is gone', async () => {
  for (const { name, from, overrides, expected } of [
    { name: 'the members have a majority', from: 'members', overrides: { hasMajority: () => true }, expected: '' },
    { name: 'the backup is unreadable', from: 'backup', overrides: { readBackup: fail }, expected: '' },
    {
      name: 'the examination of the volumes fails',
      from: 'members',
      overrides: { examine: fail },
      expected: 'stop,start 3',
    },
    {
      name: 'the new cluster is not founded',
      from: 'backup',
      overrides: { found: () => false },
      expected: 'stop,start 3',
    },
  ]) {
    const { events, run } = makeRelease();
    await assert.rejects(run(requestAt(9, from), { overrides }), /No data was changed/, name);
    await assert.rejects(run(requestAt(9, from)), /was refused/, name);
    assert.equal(String(events), expected, name);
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
  for (const replicas of [3, 0]) {
    const { events, run, scale } = makeRelease();
    await assert.rejects(run(requestAt(9), { overrides: { join: kill } }));
    scale(3);
    scale(replicas);
    await assert.rejects(run(requestAt(9)), /the members may have run since/);
    events.length = 0;
    await run(requestAt(10));
    assert.match(String(events), /found 2,join 2,start 3$/);
  }
});

test('the job continues with the newest log, and leaves each doubt to a person', () => {
  const choose = (...changes: object[]) => chooseMember(volumesOf(...changes, empty, empty), 'members');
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
  assert.throws(() => choose({ revision: 5e12, keys: 0 }), /No volume has keys/);
});

test('only a pod with the secret receives the database, as a snapshot with its digest', async (t) => {
  const [folder, database] = [scratchDir('transfer'), randomBytes(200_000)];
  writeFileSync(join(folder, 'db'), database);
  const server = databaseServer(join(folder, 'db'), 'secret').listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const receive = (secret: string) =>
    receiveSnapshot('127.0.0.1', Object(server.address()).port, join(folder, 'copy'), secret);
  await assert.rejects(receive('other'), /SSL/);
  await receive('secret');
  const digest = createHash('sha256').update(database).digest();
  assert.deepEqual(readFileSync(join(folder, 'copy')), Buffer.concat([database, digest]));
});

test('a recovery from a member gets the backup of the release, from its volume or from S3', () => {
  const podOf = (labels: Record<string, string>, names: string[], more = {}) => ({
    metadata: { labels },
    spec: {
      ...more,
      volumes: names.map((name) => ({ name })),
      containers: [{ env: [{ name: labels.app }], volumeMounts: names.map((name) => ({ name })) }],
    },
  });
  const found = (location: string | undefined, volumes: string[]) => {
    const reader = podOf({ app: 'reader', cloud: 'yes' }, volumes, { serviceAccountName: 's3' });
    const backup = location === undefined ? undefined : { location, isEncrypted: volumes.includes('identity') };
    const options = { request: requestAt(9, 'members'), backup, reader };
    const { pod, command } = founder(podOf({ app: 'member' }, ['data']), options, 'host');
    const { serviceAccountName, containers } = pod.spec;
    const names = [...containers[0].env, ...containers[0].volumeMounts, ...pod.spec.volumes].map(({ name }) => name);
    return [command.join(' '), Object.values(pod.metadata.labels), serviceAccountName, names].join(' | ');
  };
  assert.match(found(undefined, []), /^quorate recover .* --without-backup \| member \| {2}\| member,data,data$/);
  assert.match(
    found('/backup', ['backup']),
    /mjs use 2380 host quorate recover .* \| member \| {2}\| member,data,data$/,
  );
  assert.match(
    found('s3://b', ['tls', 'identity']),
    /identity --backup=s3:..b \| member,yes \| s3 \| member,reader,data,identity,data,identity$/,
  );
});

test('an upgrade deletes all outdated pods of a failed install, but none that may be part of a majority', () => {
  const pod = (state: string, started = false, hash = 'old') => ({
    metadata: { labels: { 'controller-revision-hash': hash } },
    status: { containerStatuses: [{ name: 'quorate', started, state: { [state]: {} } }] },
  });
  const failed = (...pods: ReturnType<typeof pod>[]) =>
    failedPods(pods, { status: { updateRevision: 'new' } }).map((one: (typeof pods)[number]) => pods.indexOf(one));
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
