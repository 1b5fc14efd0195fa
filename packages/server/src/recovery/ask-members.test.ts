import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberInfo } from '@quorate/api';
import { double } from '@quorate/base/testing';
import type { PeerClient } from '@quorate/rafthttp';
import type { Contents, Copy, DatabaseOverview, OtherMember } from '@quorate/recovery';
import { type Instance, instanceText, unknownInstance } from '@quorate/storage';
import { makeConfig } from '../config/config.ts';
import { parseArguments } from '../config/parse.ts';
import {
  decodeInstanceRequest,
  encodeInstanceMessage,
  type InstanceReport,
} from '../membership/instance/instance-protocol.ts';
import { noPeerClient } from '../replica/peer-network.ts';
import { type AskDeps, askMembers } from './ask-members.ts';

const url = 'http://other:2380';
const served: MemberInfo = { id: 1n, name: 'a', peerUrls: [], clientUrls: ['http://a:2379'], isLearner: false };
const unserved: MemberInfo = { ...served, clientUrls: [] };
const stranger: MemberInfo = { ...served, id: 2n };
const ownInstance: Instance = { origin: 'founded', id: '1111111111111111' };
const otherId = '2222222222222222';
const keys = { revision: 10, compactRevision: 0, hashOfRecords: 111 };
const databaseWith = (changes: Partial<typeof keys>) => ({ ...keys, ...changes }) as Contents['database'];

/** Describes the files of the member 1 of the cluster 7, which has committed 20 entries and 10 revisions. */
function filesWith(changes: Partial<Contents> = {}, state: Copy['state'] = { kind: 'complete' }): Copy {
  const contents = {
    ids: { clusterId: 7n, memberId: 1n },
    instance: ownInstance,
    database: keys,
    last: { index: 20, term: 2 },
    committedIndex: 20,
    samples: [[20, 2, 5]],
    members: [stranger, served],
    ...changes,
  };
  return double<Copy>({ state, contents });
}

const noFiles = filesWith(
  { ids: undefined, instance: unknownInstance, database: undefined, last: undefined, committedIndex: 0, members: [] },
  { kind: 'empty' },
);

function quorate(changes: Partial<InstanceReport> = {}, members = [stranger, served]): PeerClient {
  const report: InstanceReport = {
    clusterId: 7n,
    memberId: 2n,
    instance: ownInstance,
    standing: 'confirmed',
    log: 'same',
    hasCaughtUp: true,
    appliedIndex: 20,
    revision: 10,
    objects: false,
    ...changes,
  };
  return {
    ...noPeerClient,
    members: async () => ({ clusterId: report.clusterId, members, instance: instanceText(report.instance) }),
    instance: async () => encodeInstanceMessage(report),
  };
}

/** By default, this member of etcd has the keys of the files, and was never compacted. */
function etcd({ revision = 10, compactRevision = -1, hash = 111, hasMajority = true, members = [stranger, served] }) {
  const client: PeerClient = {
    ...noPeerClient,
    members: async () => ({ clusterId: 7n, members }),
    version: async () => ({ server: '3.7.0', cluster: '3.7.0', isQuorate: false }),
    isDowngradeEnabled: async () => (hasMajority ? false : Promise.reject(new Error('no leader'))),
    hashKeys: async (_url, wanted) => {
      const hashRevision = wanted || revision;
      return { revision, compactRevision, hashRevision, hash: hashRevision === 10 ? hash : 999 };
    },
  };
  return client;
}

async function ask(peerClient: PeerClient, files = filesWith(), flags: string[] = [], more: Partial<AskDeps> = {}) {
  const deps: AskDeps = { peerClient, probe: async () => 'refused', ...more };
  const others = await askMembers(deps, makeConfig(parseArguments(flags)), [url], files);
  assert.equal(others.length, 1);
  return others[0] as OtherMember;
}

async function askRunning(...given: Parameters<typeof ask>) {
  const other = await ask(...given);
  return other.kind === 'running' ? other : assert.fail(other.problem);
}

type Case = readonly [name: string, peer: PeerClient, files: Copy, objection?: RegExp];

async function expectObjections(cases: readonly Case[]): Promise<void> {
  for (const [name, peer, files, expected] of cases) {
    const { objection } = await askRunning(peer, files);
    if (expected === undefined) assert.equal(objection, undefined, name);
    else assert.match(String(objection), expected, `${name}: ${objection}`);
  }
}

test('a new connection tells why a peer URL is silent', async () => {
  const kinds = [];
  for (const result of ['accepted', 'refused', 'failed'] as const)
    kinds.push((await ask(noPeerClient, filesWith(), [], { probe: async () => result })).kind);
  assert.deepEqual(kinds, ['unclear', 'gone', 'unreachable']);
});

test('a process without an open member waits, and tells whether it has damaged files', async () => {
  for (const [kind, problem, hasDamagedFiles] of [
    ['empty', 'waits with an empty directory', false],
    ['damaged', 'waits with damaged files', true],
    ['starting', 'is starting', false],
  ] as const) {
    const other = await ask({ ...noPeerClient, autopilot: async () => JSON.stringify({ kind, id: '2' }) });
    assert.deepEqual(other, { kind: 'waiting', url, problem, hasDamagedFiles }, kind);
  }
});

test('a member is asked to catch up and to compare the last requests of the files', async () => {
  const peer = quorate({ last: { index: 25, term: 3 }, acknowledgedIndex: 19, revision: 12 });
  const requests: unknown[] = [];
  const instance: PeerClient['instance'] = (to, request, timeoutMs) => {
    requests.push(decodeInstanceRequest(request));
    return peer.instance?.(to, request, timeoutMs) ?? assert.fail();
  };
  assert.deepEqual(await ask({ ...peer, instance }), {
    kind: 'running',
    url,
    clusterId: 7n,
    members: [stranger, served],
    instance: ownInstance,
    descent: undefined,
    hasMajority: true,
    revision: 12,
    last: { index: 25, term: 3 },
    acknowledgedIndex: 19,
    objection: undefined,
    admits: false,
  });
  const expected = { clusterId: 7n, memberId: 1n, instance: ownInstance, catchesUp: true, samples: [[20, 2, 5]] };
  assert.deepEqual(requests, [expected]);
});

test('a member has two election timeouts to respond, but at least two seconds', async () => {
  const timeoutsMs: number[] = [];
  const members: PeerClient['members'] = (_url, timeoutMs) =>
    Promise.reject(new Error(`${timeoutsMs.push(timeoutMs)}`));
  for (const electionMs of [500, 3000])
    await ask({ ...noPeerClient, members }, filesWith(), [`--election-timeout=${electionMs}`]);
  assert.deepEqual(timeoutsMs, [2000, 6000]);
});

test('only a leader admits a member, and only if both have an autopilot with the same credentials', async () => {
  const joinToken = { sign: () => 'signature', verify: () => true };
  const admits = async (
    status: object | undefined,
    flags = ['--autopilot'],
    more: Partial<AskDeps> = { joinToken },
  ) => {
    const text = status && JSON.stringify({ kind: 'member', id: '2', appliedIndex: 20, revision: 10, ...status });
    return (await askRunning({ ...quorate(), autopilot: async () => text }, filesWith(), flags, more)).admits;
  };
  assert.equal(await admits({ leader: '2' }), true);
  assert.equal(await admits({ leader: '3' }), false);
  assert.equal(await admits({ leader: '2', refusesJoinToken: true }), false);
  assert.equal(await admits(undefined), false);
  assert.equal(await admits({ leader: '2' }, []), false);
  assert.equal(await admits({ leader: '2' }, ['--autopilot'], {}), false);
});

test('a member continues the history of the files only if it has their instance and all that they have committed', () => {
  const newest = { count: 1, revision: 12, committed: { ...keys, revision: 11 } };
  const withoutId = filesWith({ instance: unknownInstance });
  return expectObjections([
    ['the same history', quorate(), filesWith()],
    ['another cluster', quorate({ clusterId: 8n }), filesWith(), /belongs to the cluster 8$/],
    ['another instance', quorate({ instance: { origin: 'founded', id: otherId } }), filesWith(), /has the instance 2/],
    ['other entries', quorate({ log: 'different' }), filesWith(), /different entries/],
    ['fewer entries', quorate({ appliedIndex: 19 }), filesWith(), /more entries/],
    ['fewer revisions', quorate({ revision: 9 }), filesWith(), /fewer revisions/],
    ['a member that may catch up', quorate({ revision: 9, appliedIndex: 19, hasCaughtUp: false }), filesWith()],
    ['a committed revision in the log', quorate(), filesWith({ newest }), /fewer revisions/],
    ['an uncommitted revision in the log', quorate({ revision: 11 }), filesWith({ newest })],
    ['files of etcd', quorate(), withoutId],
    ['files of a removed member', quorate({ standing: 'removed' }), withoutId, /has removed this member/],
    ['files of a stranger', quorate({ standing: 'unserved', log: 'unknown' }), withoutId, /never served/],
    ['no files', quorate({ clusterId: 8n, standing: 'removed' }), noFiles],
  ]);
});

test('a forced cluster continues the history of the members that it has removed, unless they are ahead', () => {
  const forced = { instance: { origin: 'forced', id: otherId }, standing: 'removed', isSuccessor: true } as const;
  const ahead = filesWith({ damage: { kind: 'ahead', text: '' } });
  const otherInstance = /has the instance 2/;
  return expectObjections([
    ['a successor', quorate(forced), filesWith()],
    ['no successor', quorate({ ...forced, isSuccessor: false }), filesWith(), otherInstance],
    ['files without an id', quorate({ ...forced, isSuccessor: false }), filesWith({ instance: unknownInstance })],
    ['not removed', quorate({ ...forced, standing: 'unlisted' }), filesWith(), otherInstance],
    ['not forced', quorate({ ...forced, instance: { origin: 'founded', id: otherId } }), filesWith(), otherInstance],
    ['other entries', quorate({ ...forced, log: 'different' }), filesWith(), /different entries/],
    ['files that are ahead', quorate(forced), ahead, /writes that the others lack/],
  ]);
});

test('a recovered cluster continues the files only if it has lost none of their writes', () => {
  const files = (changes: Partial<Contents> = {}) =>
    filesWith({ database: double<DatabaseOverview>({ ...keys, descent: [] }), ...changes });
  const recovered = (fromRevision: number, hash = 111, changes: Partial<InstanceReport> = {}): PeerClient => {
    const descent = [{ clusterId: '7', instance: ownInstance.id, fromRevision, revision: 100 }];
    const report = { clusterId: 8n, instance: { origin: 'restored', id: otherId }, descent, revision: 100 } as const;
    return { ...quorate({ ...report, ...changes }, [stranger]), hashKeys: etcd({ revision: 100, hash }).hashKeys };
  };
  const ahead = files({ damage: { kind: 'ahead', text: '' } });
  const forced = { clusterId: 7n, instance: { origin: 'forced', id: otherId }, standing: 'removed' } as const;
  return expectObjections([
    ['all writes', recovered(10), files()],
    ['a lost write', recovered(9), files(), /recovered from an earlier state/],
    ['files that are ahead', recovered(10), ahead, /recovered from an earlier state/],
    ['other keys', recovered(10, 2), files(), /other keys at revision 10$/],
    ['the same log', recovered(10, 111, { ...forced, isSuccessor: true }), files()],
    ['a shorter log', recovered(10, 111, { ...forced, isSuccessor: true, appliedIndex: 19 }), files(), /more entries/],
  ]);
});

test('restored files belong only to a cluster that has begun with the same restore', () => {
  const restored = (term: number) =>
    filesWith({ instance: unknownInstance, members: [unserved], last: { index: 20, term } }, { kind: 'restored' });
  const peer = (revision: number, standing: InstanceReport['standing'], self = unserved) =>
    quorate({ instance: { origin: 'restored', revision, id: otherId }, standing }, [stranger, self]);
  return expectObjections([
    ['the same restore', peer(10, 'unserved'), restored(1)],
    ['another restore', peer(9, 'unserved'), restored(1), /not begin with the same restore/],
    ['the former cluster', peer(10, 'served', served), restored(1), /data from before the restore/],
    ['a member that has served before', peer(10, 'served'), restored(1), /before its restore/],
    ['a member that has followed a leader', peer(10, 'served'), restored(2)],
  ]);
});

test('etcd shows its majority by a read, and its revision by a hash', async () => {
  const files = filesWith({ instance: unknownInstance });
  const factsOf = async (peer: PeerClient) => {
    const { hasMajority, revision, objection } = await askRunning(peer, files);
    return [hasMajority, revision, objection];
  };
  assert.deepEqual(await factsOf(etcd({ revision: 12 })), [true, 12, undefined]);
  assert.deepEqual(await factsOf(etcd({ hasMajority: false })), [false, 10, undefined]);
  assert.deepEqual(await factsOf({ ...etcd({}), hashKeys: noPeerClient.hashKeys }), [true, undefined, undefined]);
});

test('only the members and the keys of etcd can show that it has another history', () => {
  const files = (changes: Partial<Contents> = {}) => filesWith({ instance: unknownInstance, ...changes });
  const compacted = files({ database: databaseWith({ compactRevision: 5 }) });
  const [otherKeys, lacksCompaction] = [/other keys at revision 10$/, /lacks the compaction at revision 5$/];
  /** Gives the current hash, and then this result for the earlier revision. */
  const later = (earlier: () => ReturnType<PeerClient['hashKeys']>, revision = 12): PeerClient => {
    const peer = etcd({ revision });
    return { ...peer, hashKeys: (...given) => (given[1] === 0 ? peer.hashKeys(...given) : earlier()) };
  };
  const otherHash = (compactRevision: number) => async () => ({
    revision: 12,
    hashRevision: 10,
    hash: 2,
    compactRevision,
  });
  return expectObjections([
    ['a member that has never served there', etcd({ members: [stranger, unserved] }), files(), /never served/],
    ['a member that has served nowhere', etcd({ members: [stranger, unserved] }), files({ members: [unserved] })],
    ['a member that is removed', etcd({ members: [stranger] }), files()],
    ['files without a database', etcd({ hash: 2 }), files({ database: undefined })],
    ['other keys', etcd({ hash: 2 }), files(), otherKeys],
    ['other keys, with 0 for no compaction', etcd({ hash: 2, compactRevision: 0 }), files(), otherKeys],
    ['other keys at an earlier revision', etcd({ hash: 2, revision: 12 }), files(), otherKeys],
    ['no hash for the earlier revision', later(() => Promise.reject(new Error('busy'))), files()],
    ['the same revision, which needs no second hash', later(otherHash(-1), 10), files()],
    ['a compaction between the two hashes', later(otherHash(3)), files()],
    ['fewer revisions', etcd({ revision: 9 }), files(), /fewer revisions/],
    ['a member that may catch up', etcd({ revision: 9, hash: 2, hasMajority: false }), files()],
    ['a later compaction', etcd({ hash: 2, compactRevision: 1 }), files()],
    ['the same compaction', etcd({ hash: 2, compactRevision: 5 }), compacted],
    ['an earlier compaction', etcd({ compactRevision: 4 }), compacted, lacksCompaction],
    ['a compaction that may be applied later', etcd({ hash: 2, hasMajority: false }), compacted],
    ['later revisions without the compaction', etcd({ revision: 11, hasMajority: false }), compacted, lacksCompaction],
  ]);
});
