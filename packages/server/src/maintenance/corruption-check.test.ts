import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ErrorSymbol } from '@quorate/api';
import { hasCode } from '@quorate/base';
import type { CompactionHash, KeyHashResult } from '@quorate/state-machine';
import { CorruptionCheck } from './corruption-check.ts';
import type { PeerHashResult } from './peer-hashes.ts';
import { MaintenanceSetup } from './testing/maintenance-setup.ts';

/**
 * Parses `revision/compact revision/hash`, with an optional `/other hash`. The revision of the hash is also the store's
 * revision.
 */
function hashOf(text: string): KeyHashResult {
  const [revision = 0, compactRevision = 0, hash = 0, otherHash] = text.split('/').map(Number);
  const result = { hash, compactRevision, hashRevision: revision, currentRevision: revision };
  return otherHash === undefined ? result : { ...result, otherHash };
}

/** Creates the results of members 2, 3 and so on. A text that is no hash is the reason why there is none. */
function peersOf(...texts: string[]): PeerHashResult[] {
  return texts.map((text, i) => {
    const found = text.includes('/') ? hashOf(text) : undefined;
    const hash = found === undefined ? undefined : { ...found, revision: found.currentRevision };
    const reason = hash === undefined ? (text as PeerHashResult['reason']) : 'received';
    return { id: BigInt(i + 2), urls: [`http://m${i + 2}:1`], hash, reason };
  });
}

/** Creates the check of member 1. `own` contains its hashes, one for each call; the last one is repeated. */
function checkOf(own: readonly (KeyHashResult | ErrorSymbol)[], peers: readonly PeerHashResult[]) {
  const setup = new MaintenanceSetup();
  const raised: bigint[] = [];
  const requestedRevisions: number[] = [];
  let remaining = own;
  let stored: readonly CompactionHash[] = [];
  let peerHashes = () => peers;
  const check = new CorruptionCheck({
    logger: setup.logger,
    memberId: 1n,
    hash: async () => {
      const hash = remaining[0] as KeyHashResult | ErrorSymbol;
      if (remaining.length > 1) remaining = remaining.slice(1);
      return hash;
    },
    compactionHashes: () => stored,
    fetchPeerHashes: async (revision) => {
      requestedRevisions.push(revision);
      return peerHashes();
    },
    catchUp: () => Promise.resolve(),
    raise: (id) => raised.push(id),
    requestTimeoutMs: 7_000,
  });
  return {
    check,
    setup,
    raised,
    requestedRevisions,
    store: (...texts: string[]) => {
      stored = texts.map(hashOf);
    },
    setPeers: (next: () => readonly PeerHashResult[]) => {
      peerHashes = next;
    },
  };
}

const initial: readonly [peers: string[], line: string | undefined][] = [
  [['9/3/77', '9/3/77'], undefined],
  [['9/5/78', '9/3/77'], 'warn: found different compact revision values from remote peer'],
  [['behind', '9/3/77'], 'warn: cannot fetch hash from slow remote peer'],
  [['compacted', 'unreachable'], 'warn: cannot fetch hash from remote peer; local member is behind'],
  [['other-cluster', '9/3/77'], 'warn: cluster ID mismatch'],
];
for (const [peers, line] of initial) {
  test(`the initial check passes with peers ${peers.join(' ')}`, async () => {
    const { check, setup, requestedRevisions } = checkOf([hashOf('9/3/77')], peersOf(...peers));
    await check.initialCheck();
    assert.deepEqual(requestedRevisions, [9]);
    assert.deepEqual(setup.lines, [
      'starting initial corruption check',
      ...(line === undefined ? [] : [line]),
      'initial corruption checking passed; no corruption',
    ]);
  });
}

test('a peer that has compacted at the revision, and one that has not yet, have the same data', async () => {
  const own = '9/3/77/78';
  const run = checkOf([hashOf(own)], peersOf('9/3/78', '9/3/77', '9/3/78'));
  await run.check.initialCheck();
  await run.check.periodicCheck();
  run.store(own);
  await run.check.compactHashCheck();
  assert.deepEqual(run.raised, []);
  assert.equal(run.setup.lines.at(-2), 'successfully checked hash on whole cluster');
  const other = checkOf([hashOf(own)], peersOf('9/3/79', '9/3/77', '9/3/78'));
  await assert.rejects(other.check.initialCheck());
  await other.check.periodicCheck();
  other.store(own);
  await other.check.compactHashCheck();
  assert.deepEqual(other.raised, [2n, 2n]);
});

test('the initial check fails when a peer has another hash at the same compact revision', async () => {
  const { check, setup } = checkOf([hashOf('9/3/77')], peersOf('9/3/77', '12/3/78'));
  await assert.rejects(check.initialCheck(), (error: Error) => {
    assert.ok(hasCode(error, 'member/inconsistent'));
    return error.message === '1 found data inconsistency with peers';
  });
  assert.equal(setup.lines[1], 'warn: found different hash values from remote peer');
  assert.deepEqual(setup.fields[1], {
    'local-member-id': '1',
    'local-member-revision': 9,
    'local-member-compact-revision': 3,
    'local-member-hash': 77,
    'remote-peer-id': '3',
    'remote-peer-endpoints': ['http://m3:1'],
    'remote-peer-revision': 12,
    'remote-peer-compact-revision': 3,
    'remote-peer-hash': 78,
  });
});

const periodic: readonly [own: string[], peers: string[], raised: bigint[], line: string | undefined][] = [
  [['9/3/77'], ['9/3/77', '9/3/77'], [], undefined],
  [['9/3/77', '12/3/80'], ['9/3/77', 'unreachable'], [], undefined],
  // A compaction runs between the requests.
  [['9/3/77', '9/5/70'], ['9/5/70', '9/3/77'], [], undefined],
  [['9/3/77', '9/3/78'], ['9/3/77', '9/3/77'], [1n], 'warn: found hash mismatch'],
  [['9/3/77'], ['9/3/77', '9/3/78'], [3n], 'warn: same compact revision then hashes must match'],
  [['9/3/77'], ['10/3/77', '9/3/77'], [2n], "warn: revision from follower must be less than or equal to leader's"],
  [
    ['9/3/77'],
    ['9/4/70', '9/3/77'],
    [2n],
    "warn: compact revision from follower must be less than or equal to leader's",
  ],
  // One check raises at most one alarm.
  [['9/3/77'], ['9/3/78', '9/3/79'], [2n], 'warn: same compact revision then hashes must match'],
];
for (const [own, peers, raised, line] of periodic) {
  test(`the periodic check of ${own.join(' then ')} against ${peers.join(' ')} raises ${raised.join() || 'nothing'}`, async () => {
    const run = checkOf(own.map(hashOf), peersOf(...peers));
    await run.check.periodicCheck();
    assert.deepEqual(run.raised, raised);
    assert.equal(run.setup.lines[0], line ?? 'finished peer corruption check');
    assert.equal(run.setup.lines.at(-1), 'finished peer corruption check');
    assert.deepEqual(run.setup.fields.at(-1), {
      'number-of-peers-checked': peers.filter((one) => one.includes('/')).length,
    });
  });
}

const compactions: readonly [peers: string[], raised: bigint[]][] = [
  [['9/3/77', '9/3/77'], []],
  [['9/3/77', '9/3/78'], [3n]],
  [['9/3/78', '9/3/78'], [1n]],
  [['9/3/78', '9/3/79'], [0n]],
  [['9/3/78', 'unreachable'], [0n]],
  [
    ['9/3/77', '9/3/78', '9/3/79', '9/3/77'],
    [3n, 4n],
  ],
];
for (const [peers, raised] of compactions) {
  test(`the compaction check of 9/3/77 against ${peers.join(' ')} raises ${raised.join() || 'nothing'}`, async () => {
    const run = checkOf([hashOf('9/3/77')], peersOf(...peers));
    run.store('9/3/77');
    await run.check.compactHashCheck();
    assert.deepEqual(run.raised, raised);
    assert.equal(run.setup.lines[0], 'starting compact hash check');
    assert.equal(run.setup.lines.at(-1), 'finished compaction hash check');
    const hasError = run.setup.lines.includes('error: Detected compaction hash mismatch');
    assert.equal(hasError, raised.length > 0);
  });
}

test('the compaction check goes back to a revision that all members can compare, and does not check it again', async () => {
  const run = checkOf([hashOf('20/9/1')], []);
  run.store('20/9/3', '9/3/77', '3/-1/5');
  run.setPeers(() =>
    run.requestedRevisions.at(-1) === 20 ? peersOf('20/9/3', 'behind') : peersOf('9/3/77', '9/3/77'),
  );
  await run.check.compactHashCheck();
  assert.deepEqual(run.requestedRevisions, [20, 9]);
  assert.deepEqual(run.setup.fields.at(-1), { 'number-of-hashes-checked': 2 });
  run.setPeers(() => peersOf('20/9/3', 'behind'));
  await run.check.compactHashCheck();
  assert.deepEqual(run.requestedRevisions, [20, 9, 20]);
  run.setPeers(() => peersOf('20/9/3', '20/9/3'));
  await run.check.compactHashCheck();
  await run.check.compactHashCheck();
  assert.deepEqual(run.requestedRevisions, [20, 9, 20, 20]);
  assert.deepEqual(run.raised, []);
});
