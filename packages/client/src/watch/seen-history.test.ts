import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb, mvccpb, services } from '@quorate/api';
import { double } from '@quorate/base/testing';
import type { Caller } from '../connection/caller.ts';
import { errorOfStatus } from '../errors.ts';
import { Status, statusOf } from '../testing/scripted-members.ts';
import { SeenHistory } from './seen-history.ts';

const { Range } = services.KV.methods;
const kvAt = (modRevision: number, more: object = {}) =>
  mvccpb.KeyValue.create({ key: Uint8Array.of(1), modRevision, version: 1, value: Uint8Array.of(2), ...more });
const put = (revision: number, more?: object) => mvccpb.Event.create({ kv: kvAt(revision, more) });
const deletion = (revision: number) => mvccpb.Event.create({ type: 1, kv: kvAt(revision, { version: 0 }) });
const found = (...kvs: mvccpb.KeyValue[]) => ({ kvs });

/** The watch has seen revision 9 of cluster 7. The cluster gives these responses in their order. */
function setUp(...responses: object[]) {
  const requests: etcdserverpb.RangeRequest[] = [];
  const call = async (_: unknown, request: etcdserverpb.RangeRequest) => {
    const response = responses[requests.push(request) - 1] ?? assert.fail('a further read');
    if (response instanceof Status) throw errorOfStatus(response.code, response.message);
    return Range.response.create({ header: { clusterId: 7n, memberId: 1n, revision: 9, raftTerm: 1 }, ...response });
  };
  const history = new SeenHistory(double<Caller>({ call }), { key: Uint8Array.of(1), rangeEnd: Uint8Array.of(9) });
  for (const [clusterId, revision] of [
    [7n, 9],
    [7n, 3],
    [0n, 50],
  ] as const)
    history.addHeader(etcdserverpb.ResponseHeader.create({ clusterId, revision }));
  return { history, requests };
}

test('a cluster has the history if it has the id, the revision, the last put and the last delete', async () => {
  const compacted = statusOf('ErrGRPCCompacted');
  const cases: [mvccpb.Event[], object[], boolean][] = [
    [[], [{}], true],
    [[], [{ header: { clusterId: 8n, revision: 9 } }], false],
    [[], [{ header: { clusterId: 7n, revision: 8 } }], false],
    [[], [compacted], true],
    [[put(4), put(5)], [found(kvAt(5))], true],
    [[put(5)], [found()], false],
    [[put(5)], [found(kvAt(4))], false],
    [[put(5)], [found(kvAt(5, { version: 2 }))], false],
    [[put(5)], [found(kvAt(5, { value: Uint8Array.of(3) }))], false],
    [[put(5)], [statusOf('ErrGRPCFutureRev')], false],
    [[put(5)], [compacted, {}], true],
    [[deletion(6)], [found()], true],
    [[put(5), deletion(6)], [found(kvAt(5)), found(kvAt(5))], false],
    [[put(5), deletion(6)], [found(kvAt(5)), found(kvAt(6))], false],
    [[put(5), deletion(5)], [found(), found()], true],
    [[deletion(5), put(5)], [found(kvAt(5)), found(kvAt(5))], true],
  ];
  for (const [i, [events, responses, expected]] of cases.entries()) {
    const { history, requests } = setUp(...responses);
    history.addEvents(events, false);
    assert.deepEqual([await history.isInCluster(), requests.length], [expected, responses.length], `case ${i}`);
    assert.equal(requests[0]?.countOnly, events.length === 0);
  }
  const { history } = setUp(statusOf('ErrGRPCPermissionDenied'));
  history.addEvents([put(5)], false);
  await assert.rejects(history.isInCluster(), { name: 'PermissionDeniedError' });
});

test('a watch that knows all keys compares their number, and looks for puts after its newest one', async () => {
  for (const [name, response, expected] of [
    ['the same number of keys', { count: 4 }, true],
    ['a missing key', { count: 3 }, false],
    ['a newer put', { count: 4, ...found(kvAt(9)) }, false],
    ['a compacted revision', statusOf('ErrGRPCCompacted'), true],
  ] as const) {
    const { history, requests } = setUp({ count: 3 }, response);
    assert.equal(await history.hasSameKeys(9), true, name);
    history.addPage([kvAt(4), kvAt(2)]);
    history.addPage([kvAt(3)]);
    assert.equal(await history.hasSameKeys(4), true, name);
    history.addEvents([put(5), put(6), deletion(7)], true);
    assert.equal(await history.hasSameKeys(6), true, name);
    history.addEvents([put(7, { version: 2 })], false);
    assert.equal(await history.hasSameKeys(9), expected, name);
    const sent = requests.map(({ revision, minModRevision, keysOnly, limit }) => [
      revision,
      minModRevision,
      keysOnly,
      limit,
    ]);
    assert.deepEqual(
      sent,
      [
        [4, 5, true, 1],
        [9, 8, true, 1],
      ],
      name,
    );
  }
});
