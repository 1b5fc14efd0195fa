import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errors } from '@quorate/api';
import { CodedError, findDamage } from '@quorate/base';
import { double, ManualClock } from '@quorate/base/testing';
import type { PeerHash } from '@quorate/rafthttp';
import { ownHash, revisions, urlOf } from '../testing/autopilot-fixture.ts';
import { HashComparison, type HashComparisonDeps } from './hash-comparison.ts';

type Response = Partial<PeerHash> | Error | 'hangs';

/** Member 1 has revision 5. Each other voter sends its response, which by default equals the hash of member 1. */
function setUp(responses: Response[], version: string | undefined = '3.6.0') {
  const clock = new ManualClock();
  const voters = [{}, ...responses].map((_, i) => ({ id: BigInt(i + 1), peerUrls: [urlOf(i + 1)] }));
  const state = { server: '3.6.0', catchUp: async () => true, hashMs: 0, appliedIndex: 0 };
  const [requests, warnings] = [[] as (readonly [revision: number, timeoutMs: number])[], [] as object[]];
  const find = () => {
    clock.skip(state.hashMs);
    return { ...revisions, hash: ownHash, otherHash: 77 };
  };
  const backend = { sizeInUse: () => 20e6, protection: { damagedPages: [] as number[], mendedCount: 0 } };
  const store = { currentRevision: 5, compactRevision: 0, compactionHashes: { find }, backend };
  const peerClient = {
    version: async () => ({ server: state.server }),
    isDowngradeEnabled: async () => false,
    hashKeys: async (url: string, revision: number, _clusterId: bigint, timeoutMs: number) => {
      requests.push([revision, timeoutMs]);
      const response = responses[voters.findIndex(({ peerUrls }) => peerUrls.includes(url)) - 1];
      if (response instanceof Error) throw response;
      return response === 'hangs' ? new Promise<never>(() => {}) : { ...revisions, hash: ownHash, ...response };
    },
  };
  const cluster = { voters, members: voters, version };
  const member = {
    memberId: 1n,
    cluster,
    store: () => store,
    catchUp: () => state.catchUp(),
    appliedIndex: () => state.appliedIndex++,
  };
  const log = { warn: (_: string, fields: object) => warnings.push(fields) };
  const deps = double<HashComparisonDeps>({ clock, member, peerClient, log });
  const comparison = new HashComparison(deps, { electionMs: 1_000, peerAccess: 'members' });
  /** Returns the verdict, or the kind of the damage. */
  const check = async () => {
    const result = comparison.check().catch((error) => findDamage(error)?.kind ?? error);
    await clock.advanceAsync(100);
    return result;
  };
  return { clock, state, store, requests, warnings, comparison, check };
}

test('hashes count only at the same revisions, and a majority with other revisions outvotes a member', async () => {
  const future = new CodedError('peer/refused', errors.ErrGRPCFutureRev.message.replace('etcdserver: ', ''));
  for (const [response, expected] of [
    [{}, 'agrees'],
    [{ hash: 77 }, 'agrees'],
    [{ hash: 2 }, 'different'],
    [{ hash: 2, hashRevision: 4 }, 'unknown'],
    [{ hash: 2, compactRevision: 3 }, 'unknown'],
    [{ revision: 4 }, 'ahead'],
    [{ revision: 6 }, 'different'],
    [future, 'ahead'],
    [new Error('no response'), 'unknown'],
  ] as const)
    assert.equal(await setUp([response, response]).check(), expected, JSON.stringify(response));
});

test('a later revision of another member counts against this one only after it has caught up again', async () => {
  for (const hasCaughtUp of [true, false]) {
    const { state, store, requests, check } = setUp([{ revision: 6 }, { revision: 6 }]);
    state.catchUp = async () => {
      if (requests.length > 0 && hasCaughtUp) store.currentRevision = 6;
      return requests.length === 0 || hasCaughtUp;
    };
    assert.equal(await check(), hasCaughtUp ? 'agrees' : 'unknown');
  }
});

test('a member fails only if a second comparison outvotes it too', async () => {
  const responses: Response[] = [{ hash: 2 }, { hash: 2 }];
  const { clock, comparison } = setUp(responses);
  const verdict = comparison.check();
  await clock.advanceAsync(99);
  responses.fill({});
  await clock.advanceAsync(1);
  assert.equal(await verdict, 'agrees');
});

test('the log names the members with other keys, and whether a majority has those of this member', async () => {
  for (const [other, expected] of [
    [{}, ['at revision 5, 2 has hash 2', 'has the keys of this member']],
    [new Error('no response'), ['at revision 5, 2 has hash 2', 'none']],
  ] as const) {
    const { check, warnings } = setUp([{ hash: 2 }, other]);
    await check();
    assert.deepEqual(
      warnings.flatMap((fields) => Object.values(fields).slice(0, 2)),
      expected,
    );
  }
  const { check, warnings } = setUp([{}, new Error('no response')]);
  assert.deepEqual([await check(), warnings], ['agrees', []]);
});

test('nothing is compared in an old cluster, with an old member, without a majority or with a damaged page', async () => {
  const different = [{ hash: 2 }, { hash: 2 }];
  for (const version of ['3.5.0', '3.0.0', '3.6.0']) {
    const { comparison, check } = setUp(different, version);
    assert.deepEqual(
      [comparison.demandMajority(), await check()],
      version === '3.5.0' ? [false, 'agrees'] : [true, 'different'],
    );
  }
  const [old, alone, damaged] = [setUp(different), setUp(different), setUp(different)];
  old.state.server = '3.5.9';
  alone.state.catchUp = async () => false;
  damaged.store.backend.protection.damagedPages.push(3);
  for (const { check, requests } of [old, alone, damaged]) assert.deepEqual([await check(), requests], ['unknown', []]);
});

test('the others get more time for a larger database, and read their files at the revision of a compaction', async () => {
  const { store, requests, check } = setUp([{}]);
  await check();
  store.compactRevision = 5;
  await check();
  assert.deepEqual(
    requests.map(([revision, timeoutMs]) => [revision, Math.round(timeoutMs)]),
    [
      [5, 4_000],
      [0, 4_000],
    ],
  );
});

test('a voter that hangs does not delay a member whose keys a majority has', async () => {
  const { clock, comparison } = setUp([{}, 'hangs']);
  void comparison.runIfDue();
  await clock.advanceAsync(0);
  assert.deepEqual(
    [comparison.verdict, await Promise.race([comparison.passed.promise, 'waits'])],
    ['agrees', undefined],
  );
});

test('the hashes of all members take at most a hundredth of the time, and a tenth without an agreement', async () => {
  for (const [response, pauseMs, attempts] of [
    [{}, 2 * 500 * 100, 1],
    [{ hash: 2 }, 500 * 10, 4],
  ] as const) {
    const { clock, state, requests, comparison } = setUp([response]);
    clock.skip(7);
    state.hashMs = 500;
    const counts: number[] = [];
    for (const skippedMs of [0, pauseMs - 1, 1]) {
      clock.skip(skippedMs);
      await comparison.runIfDue();
      counts.push(requests.length);
    }
    assert.deepEqual(counts, [attempts, attempts, attempts + 1]);
  }
});
