import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errors, etcdserverpb } from '@quorate/api';
import type { History, KeyValueRequest, Operation, Outcome } from '../history/history.ts';
import type { ModelRequest } from '../model/state.ts';
import { compact, del, grant, put, range, revoke, txn } from '../model/testing/requests.ts';
import { checkRealTime } from './real-time.ts';
import { replayLog } from './replay.ts';
import { checkResponses } from './responses.ts';
import { HistoryBuilder } from './testing/history-builder.ts';

function responseViolationsOf(history: History): string[] {
  return checkResponses(history, replayLog(history.log)).map(({ text }) => text);
}

function realTimeViolationsOf(history: History): string[] {
  return checkRealTime(history, replayLog(history.log)).map(({ text }) => text);
}

const setRevision = (revision: number) => (response: { message: { header: { revision: number } | undefined } }) => {
  if (response.message.header !== undefined) response.message.header.revision = revision;
};

test('a correct history with every kind of request passes', () => {
  const builder = new HistoryBuilder()
    .entry(grant(1n))
    .call(put('a', '1', { lease: 1n }))
    .call(put('b', '2', { lease: 2n }))
    .call(range('a', '\0'))
    .call(txn([], [put('c', '3'), del('a'), range('a', '\0')]))
    .call(txn([], [range('a'), range('c')]))
    .call(del('x'))
    .call(del('x'))
    .entry(revoke(1n))
    .lost(put('d', '4'), true)
    .lost(put('e', '5'), false)
    .call(range('a', '\0', { revision: 2 }))
    .call(compact(3))
    .call(compact(3))
    .call(range('a', '\0', { revision: 2 }))
    .call(range('a', '', { revision: 9 }));
  assert.deepEqual(responseViolationsOf(builder.history()), []);
  assert.deepEqual(realTimeViolationsOf(builder.history()), []);
  assert.equal(builder.operations.filter(({ outcome }) => outcome.kind === 'rejected').length, 4);
});

test('an acknowledged write that is missing from the log is reported', () => {
  const builder = new HistoryBuilder().call(put('a', '1')).call(put('b', '2'));
  builder.log.pop();
  const name = 'operation 2 (client 1 at m1, put "b")';
  assert.deepEqual(responseViolationsOf(builder.history()), [
    `${name} was acknowledged at revision 3, but is not in the log`,
  ]);
});

test('an acknowledged write at another revision of the log is reported', () => {
  const builder = new HistoryBuilder().call(put('a', '1')).call(put('b', '2')).call(put('c', '3'));
  const [name, there] = ['operation 3 (client 1 at m1, put "c")', 'entry 2 at revision 3 (put "b")'];
  assert.deepEqual(responseViolationsOf(builder.withLast(setRevision(3))), [
    `${name} was acknowledged at revision 3, but that is ${there}; in the log it is entry 3 at revision 4`,
  ]);
});

test('an acknowledged write that failed when it was applied is reported', () => {
  const builder = new HistoryBuilder().call(put('a', '1'));
  builder.lost(put('b', '', { lease: 3n }), true, builder.operations[0]?.outcome);
  assert.deepEqual(responseViolationsOf(builder.history()), [
    'operation 2 (client 1 at m1, put "b") was acknowledged, but entry 2 (put "b") was rejected',
  ]);
});

test('two acknowledged calls for a single log entry are reported', () => {
  const builder = new HistoryBuilder().call(del('a')).call(del('a'));
  builder.log.pop();
  assert.deepEqual(responseViolationsOf(builder.history()), [
    'operation 2 (client 1 at m1, delete "a") was acknowledged by entry 1, which is that of operation 1 (client 1 at m1, delete "a")',
  ]);
});

test('a write that is applied twice, or although it was rejected, is reported', () => {
  const twice = new HistoryBuilder().lost(put('a', '1'), true).entry(put('a', '1'));
  assert.deepEqual(responseViolationsOf(twice.history()), [
    'operation 1 (client 1 at m1, put "a") was sent once, but is in the log 2 times: entry 1 at revision 2, entry 2 at revision 3',
  ]);
  const rejected = (symbol: 'ErrGRPCLeaseNotFound' | 'ErrGRPCNoSpace'): Outcome => {
    return { kind: 'rejected', code: errors[symbol].code, text: errors[symbol].message };
  };
  const done = new HistoryBuilder().lost(put('a', '1'), true, rejected('ErrGRPCLeaseNotFound'));
  assert.deepEqual(responseViolationsOf(done.history()), [
    'operation 1 (client 1 at m1, put "a") was rejected (etcdserver: requested lease not found), but was applied: entry 1 at revision 2',
  ]);
  const beyondQuota = new HistoryBuilder().lost(put('a', '1'), true, rejected('ErrGRPCNoSpace'));
  assert.match(responseViolationsOf(beyondQuota.history()).join(), /space exceeded\), but was applied/);
});

test('a response that differs from the result in the log is reported', () => {
  const builder = new HistoryBuilder().call(put('a', '1')).call(put('a', '2', { prevKv: true }));
  const wrong = builder.withLast((response) => {
    if (response.method === 'put' && response.message.prevKv !== undefined) response.message.prevKv.version = 2;
  });
  assert.deepEqual(responseViolationsOf(wrong), [
    'operation 2 (client 1 at m1, put "a") has another response than entry 2 at revision 3: prevKv.version is 2, must be 1',
  ]);
  const nested = new HistoryBuilder().call(put('a', '1')).call(txn([], [del('a')]));
  const nothingDeleted = nested.withLast((response) => {
    const deleted = response.method === 'txn' && response.message.responses[0]?.responseDeleteRange;
    if (deleted) deleted.deleted = 0;
  });
  assert.match(
    responseViolationsOf(nothingDeleted).join(),
    /responses\[0\].responseDeleteRange.deleted is 0, must be 1$/,
  );
});

test('a read that does not return the state of its revision is reported', () => {
  const builder = new HistoryBuilder().call(put('a', '1')).call(put('b', '2')).call(range('a', '\0'));
  const name = 'operation 3 (client 1 at m1, range ["a", "\\u0000"))';
  assert.deepEqual(responseViolationsOf(builder.withLast(setRevision(2))), [
    `${name} does not return the state of revision 2: kvs has "b"="2"@3 as [1]`,
  ]);
  assert.deepEqual(responseViolationsOf(builder.withLast(setRevision(4))), [
    `${name} returned revision 4, but the last one is 3`,
  ]);
  const future = new HistoryBuilder().call(put('a', '1')).call(range('a', '', { revision: 2 }));
  assert.match(responseViolationsOf(future.withLast(setRevision(1))).join(), /should have failed.*future revision/);
});

test('a read that is older than a revision known to any client or watch is reported', () => {
  const times = { invokedMs: 20, returnedMs: 24 };
  const builder = new HistoryBuilder()
    .call(put('a', '1'))
    .call(put('b', '2'))
    .call(range('a'), { client: 2, ...times, invokedMs: 26 });
  const stale = builder.withLast(setRevision(2));
  const name = 'operation 3 (client 2 at m1, range "a")';
  const known = 'but 3 was known before it began (operation 2 (client 1 at m1, put "b"))';
  assert.deepEqual(realTimeViolationsOf(stale), [`${name} is stale: it returned revision 2, ${known}`]);
  const concurrent = new HistoryBuilder()
    .call(put('a', '1'))
    .call(put('b', '2'))
    .call(range('a'), { client: 2, ...times });
  assert.deepEqual(realTimeViolationsOf(concurrent.withLast(setRevision(2))), []);
});

test('concurrent requests of one client may complete in any order', () => {
  const builder = new HistoryBuilder().call(put('a', '1')).call(put('b', '2'), { returnedMs: 50 }).call(range('a'));
  assert.deepEqual(realTimeViolationsOf(builder.withLast(setRevision(2))), []);
  const after = new HistoryBuilder().call(put('a', '1')).call(put('b', '2'), { returnedMs: 30 }).call(range('a'));
  assert.match(
    realTimeViolationsOf(after.withLast(setRevision(2))).join(),
    /is stale: it returned revision 2, but 3 was known/,
  );
});

test('serializable reads may be stale but never go back on one member', () => {
  const builder = new HistoryBuilder()
    .call(put('a', '1'))
    .call(put('b', '2'))
    .call(range('a', '', { serializable: true }), { member: 'm2' });
  assert.deepEqual(realTimeViolationsOf(builder.withLast(setRevision(2))), []);
  builder.call(range('a', '', { serializable: true }), { member: 'm2' });
  assert.deepEqual(realTimeViolationsOf(builder.withLast(setRevision(2))), [
    'operation 4 (client 1 at m2, range "a") returned revision 2, but m2 had returned 3 to this client (operation 3 (client 1 at m2, range "a"))',
  ]);
});

test('a write whose log position contradicts the order that clients saw is reported', () => {
  const builder = new HistoryBuilder().call(put('a', '1')).call(put('b', '2'));
  const [first, second] = builder.operations as [Operation, Operation];
  const later = { invokedMs: 100, returnedMs: 105 };
  assert.deepEqual(
    realTimeViolationsOf(
      builder.history([
        { ...first, ...later },
        { ...second, client: 2 },
      ]),
    ),
    [
      'operation 1 (client 1 at m1, put "a") was applied at revision 2, but 3 was known before it began (operation 2 (client 2 at m1, put "b"))',
    ],
  );
  // The same holds for a write whose client received no response.
  const lost = new HistoryBuilder().lost(put('a', '1'), true).call(put('b', '2'));
  const [unknown, known] = lost.operations as [Operation, Operation];
  const operations = [
    { ...unknown, invokedMs: 100 },
    { ...known, client: 2 },
  ];
  assert.match(
    realTimeViolationsOf(lost.history(operations)).join(),
    /^operation 1 .* was applied at revision 2, but 3 was known/,
  );
});

test('a compaction or future-revision error without a reason is reported', () => {
  const text = (request: KeyValueRequest, symbol: 'ErrGRPCFutureRev' | 'ErrGRPCCompacted') => {
    const builder = new HistoryBuilder().call(put('a', '1')).call(put('a', '2'));
    const outcome: Outcome = { kind: 'rejected', code: errors[symbol].code, text: errors[symbol].message };
    return realTimeViolationsOf(builder.lost(request, false, outcome).history()).join();
  };
  assert.match(
    text(range('a', '', { revision: 3 }), 'ErrGRPCFutureRev'),
    /failed with a future revision, but 3 was known/,
  );
  assert.equal(text(range('a', '', { revision: 4 }), 'ErrGRPCFutureRev'), '');
  assert.match(
    text(range('a', '', { revision: 2 }), 'ErrGRPCCompacted'),
    /failed as compacted, but the last compaction is at -1/,
  );
  assert.match(text(compact(2), 'ErrGRPCCompacted'), /failed as compacted, but the last compaction is at -1/);
});

test('a read of a compacted revision is reported', () => {
  const builder = new HistoryBuilder()
    .call(put('a', '1'))
    .call(put('a', '2'))
    .call(range('a', '', { revision: 2 }));
  const [first, second, read] = builder.operations as [Operation, Operation, Operation];
  const later = new HistoryBuilder().call(put('a', '1')).call(put('a', '2')).call(compact(3));
  const compaction = later.operations[2] as Operation;
  const history: History = {
    ...later.history([first, second, compaction, { ...read, id: 4, invokedMs: 50, returnedMs: 55 }]),
  };
  assert.deepEqual(realTimeViolationsOf(history), [
    'operation 4 (client 1 at m1, range "a") returned 2, but that was compacted before it began (operation 3 (client 1 at m1, compact 3))',
  ]);
});

test('a write without permission changes nothing when it is applied', () => {
  const add = (request: Partial<etcdserverpb.InternalRaftRequest>) => {
    const entry = etcdserverpb.InternalRaftRequest.create(request);
    builder.log.push({ index: builder.log.length + 1, term: 1, data: etcdserverpb.InternalRaftRequest.encode(entry) });
  };
  const builder = new HistoryBuilder().call(put('a', '1'));
  add({ authUserAdd: etcdserverpb.AuthUserAddRequest.create({ name: 'root' }) });
  add({ authUserGrantRole: etcdserverpb.AuthUserGrantRoleRequest.create({ user: 'root', role: 'root' }) });
  add({ authEnable: etcdserverpb.AuthEnableRequest.create() });
  builder.call(put('b', '1'));
  assert.deepEqual(responseViolationsOf(builder.history()), [
    'operation 2 (client 1 at m1, put "b") was acknowledged, but entry 5 (put "b") was rejected',
  ]);
});

test('replay skips entries that do not concern keys', () => {
  const builder = new HistoryBuilder().call(put('a', '1'));
  builder.log.push({ index: 2, term: 1, data: new Uint8Array(0) });
  const requests: ModelRequest[] = [grant(1n), revoke(1n)];
  for (const request of requests) builder.entry(request);
  assert.equal(replayLog(builder.log).revision, 2);
});
