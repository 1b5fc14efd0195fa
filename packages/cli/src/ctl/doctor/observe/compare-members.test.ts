import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type etcdserverpb, mvccpb } from '@quorate/api';
import { double, ManualClock } from '@quorate/base/testing';
import { ClusterView, isFailure, type KeyComparison } from '@quorate/doctor';
import { type Changes, codes, examine, responder, textOf } from '@quorate/doctor/testing';
import { compareMembers } from './compare-members.ts';
import type { ReaderDeps } from './prober.ts';

type Request = etcdserverpb.RangeRequest;

interface Member {
  readonly pairs?: readonly mvccpb.KeyValue[];
  /** Returns the state at a reading. The examination begins with the reading 0. */
  readonly state?: (reading: number) => Changes;
  readonly reject?: (request: Request) => object | undefined;
}

const nameOf = (i: number): string => `k${String(i).padStart(4, '0')}`;
const pairsOf = (count: number, valueBytes = 1): mvccpb.KeyValue[] => {
  const value = new Uint8Array(valueBytes);
  return Array.from({ length: count }, (_, i) => mvccpb.KeyValue.create({ key: Buffer.from(nameOf(i)), value }));
};
const pairs = pairsOf(300);
const changed = (at: number, change: Partial<mvccpb.KeyValue>) =>
  pairs.map((pair, i) => (i === at ? { ...pair, ...change } : pair));
const compacted = { problem: 'compacted', symbol: 'ErrGRPCCompacted' };

/** Compares three simulated members. Each page takes `pageMs`. */
async function compare(members: readonly Member[], { pageMs = 0, isMoveRequested = true } = {}) {
  const clock = new ManualClock();
  const requests: Request[] = [];
  const readings = [0, 0, 0];
  const responderAt = (i: number) =>
    responder(BigInt(i + 1), { authRevision: 1, endpoint: String(i), ...members[i]?.state?.(readings[i] ?? 0) });
  const read = async (endpoint: string) => {
    const i = Number(endpoint);
    readings[i] = (readings[i] ?? 0) + 1;
    return responderAt(i).now;
  };
  const call = async (endpoint: string, { name }: { name: string }, request: Request) => {
    if (name === 'Authenticate') return { problem: '', symbol: 'ErrGRPCAuthFailed' };
    const member = members[Number(endpoint)];
    if (endpoint === '0') requests.push(request);
    if (endpoint === '0') clock.advance(pageMs);
    const found = (member?.pairs ?? pairs).filter(({ key }) => Buffer.compare(key, request.key) >= 0);
    const page = { kvs: found.slice(0, request.limit), more: found.length > request.limit };
    return member?.reject?.(request) ?? { header: { memberId: BigInt(endpoint) + 1n }, ...page };
  };
  const responders = [0, 1, 2].map(responderAt);
  const deps = double<ReaderDeps>({ clock, prober: { read, call, timeoutMs: 5_000 } });
  const options = { hashes: new Map(), isQuick: false, isMoveRequested };
  const comparing = compareMembers(deps, new ClusterView(responders, []), options);
  await clock.settleAsync();
  while (clock.timerCount > 0) await clock.advanceAsync(100);
  const observed = await comparing;
  // No member is idle, so only the comparison can find a difference.
  const diagnosis = examine(
    responders.map((one) => ({ ...one, before: { ...one.now, appliedIndex: one.now.appliedIndex - 1 } })),
    observed,
  );
  const { keyComparison } = observed;
  assert.ok(keyComparison === undefined || !isFailure(keyComparison));
  return { comparison: keyComparison as KeyComparison, requests, codes: codes(diagnosis), text: textOf(diagnosis) };
}

test('equal members are confirmed after serializable reads of all keys at one revision', async () => {
  const { text, requests } = await compare([]);
  assert.match(text, /^Healthy.*All 3 members have the same keys: compared 300 keys at revision 40,/s);
  assert.match(text, /All 3 members have the same auth revision: 1\./);
  assert.deepEqual(
    requests.map(({ limit, revision, serializable }) => [limit, revision, serializable]),
    [32, 64, 128, 256].map((limit) => [limit, 40, true]),
  );
});

test('members of one release are not read without a reason', async () => {
  const { text, requests } = await compare([], { isMoveRequested: false });
  assert.deepEqual([requests, text.split('\n').length], [[], 2]);
  const beside = await compare([{ state: () => ({ version: '3.5.21' }) }], { isMoveRequested: false });
  assert.match(beside.text, /have the same keys/);
});

test('each field of a key is compared', async () => {
  const changes = [
    { value: Buffer.from('x') },
    { modRevision: 2 },
    { createRevision: 2 },
    { version: 2 },
    { lease: 2n },
  ];
  const fields = [];
  for (const change of changes) {
    const result = await compare([{}, {}, { pairs: changed(299, change) }]);
    assert.deepEqual(result.codes, ['critical key-mismatch 3'], Object.keys(change).join());
    fields.push(/"k0299": different (\w+)/.exec(result.text)?.[1]);
  }
  assert.deepEqual(fields, ['value', 'revisions', 'revisions', 'revisions', 'lease']);
});

test('a missing key is the only difference, wherever it is in a page', async () => {
  for (const at of [0, 30, 31, 32, 33, 95, 96, 299]) {
    const { comparison, text } = await compare([{}, { pairs: pairs.toSpliced(at, 1) }]);
    assert.deepEqual([comparison.keys, comparison.differingKeys, comparison.groups], [300, 1, [[1n, 3n], [2n]]]);
    assert.ok(text.includes(`"${nameOf(at)}": missing at m2`), text);
    assert.doesNotMatch(text, /have the same keys/);
  }
});

test('the comparison names ten keys, and goes on until it knows all sides', async () => {
  const { comparison, text } = await compare([{ pairs: pairs.slice(100) }, {}, { pairs: pairs.slice(0, -1) }]);
  assert.deepEqual([comparison.firstDiffering.length, comparison.groups.length], [10, 3]);
  assert.match(text, /101 of 300 keys differ.*"k0009": missing at m1\s+- and 91 more/s);
});

test('a member that lags is awaited, and is left out if it stays behind', async () => {
  const behind = { committedIndex: 4_990, appliedIndex: 4_990, revision: 30, authRevision: 0 };
  const late = await compare([{}, {}, { state: (reading) => (reading < 6 ? behind : {}) }]);
  assert.match(late.text, /^Healthy.*All 3 members have the same keys.*All 3 members have the same auth revision/s);
  const stuck = await compare([{}, {}, { state: () => behind, pairs: [] }]);
  assert.deepEqual(stuck.codes, []);
  assert.match(stuck.text, /m1 and m2 have the same keys.*Skipped keys and auth-revisions: m3: the member is too far/s);
});

test('a member that drops writes differs, also while the log grows', async () => {
  const busy = (revisionOf: (reading: number) => number) => (reading: number) => ({
    committedIndex: 5_000 + reading,
    appliedIndex: 5_000 + reading,
    revision: revisionOf(reading),
  });
  const growing = { state: busy((reading) => 40 + reading) };
  assert.deepEqual((await compare([growing, growing, growing])).codes, []);
  const { codes: found, text } = await compare([growing, growing, { state: busy(() => 38), pairs: pairs.slice(1) }]);
  assert.deepEqual(found, ['critical revision-mismatch 3']);
  assert.match(text, /revision 38 at m3 and to 41 elsewhere, and 1 of 300 keys differs/);
});

test('after a compaction the comparison continues at a newer revision, five times at most', async () => {
  const state = (reading: number) => ({ revision: reading > 3 ? 50 : 40 });
  const reject = ({ revision, limit }: Request) => (revision === 40 && limit > 32 ? compacted : undefined);
  const resumed = await compare([{ state }, { state, reject }, { state }]);
  assert.match(resumed.text, /^Healthy.*compared 300 keys at revision 50/s);
  const { requests, text } = await compare([{ reject: () => compacted }]);
  assert.equal(requests.length, 6);
  assert.match(text, /^No problem found, but.*ended after 0 keys, because compactions interrupt it/s);
});

test('a member that denies the read or is not the expected one does not differ', async () => {
  const denies = { reject: () => ({ problem: 'permission denied' }) };
  assert.match(
    (await compare([denies, denies, denies])).text,
    /^No problem found.*Skipped keys: permission denied\n$/s,
  );
  const other = { reject: () => ({ header: { memberId: 9n }, kvs: [], more: false }) };
  assert.match((await compare([{}, other])).text, /^No problem.*m1 and m3 have the same keys.*m2: the endpoint leads/s);
});

test('a difference stays if its member fails later', async () => {
  const reject = ({ limit }: Request) => (limit > 32 ? { problem: 'timeout' } : undefined);
  assert.deepEqual((await compare([{}, {}, { pairs: pairs.slice(1), reject }])).codes, ['critical key-mismatch 3']);
  const denies = { reject: () => ({ problem: 'permission denied' }) };
  const lower = await compare([denies, denies, { ...denies, state: () => ({ revision: 38 }) }]);
  assert.deepEqual(lower.codes, ['critical revision-mismatch 3']);
});

test('the comparison ends at the timeout, and then confirms nothing', async () => {
  const { text } = await compare([], { pageMs: 3_000 });
  assert.match(text, /Skipped keys: the comparison has ended after 96 keys, because it needs more than 5s/);
  assert.doesNotMatch(text, /same keys/);
});

test('pages of large values are short, and pages of small values have a limit', async () => {
  const limitsFor = async (all: mvccpb.KeyValue[]) =>
    (await compare([{ pairs: all }, { pairs: all }, { pairs: all }])).requests.map(({ limit }) => limit);
  assert.deepEqual(await limitsFor(pairsOf(40, 1_000_000)), [32, 4, 4]);
  assert.equal(Math.max(...(await limitsFor(pairsOf(7_000)))), 2_048);
});

test('auth revisions differ only if a change of users cannot explain it', async () => {
  const higher = await compare([{}, {}, { state: () => ({ authRevision: 2 }) }], { isMoveRequested: false });
  assert.deepEqual(higher.codes, ['critical auth-revision-mismatch 3']);
  assert.match(higher.text, /2 at m3; 1 at m1 and m2.*send them only to m3/s);
  const changing = await compare([{}, {}, { state: (reading) => ({ authRevision: reading < 3 ? 1 : 2 }) }]);
  assert.deepEqual(changing.codes, []);
  assert.match(changing.text, /Skipped auth-revisions: users or roles are changing/);
});
