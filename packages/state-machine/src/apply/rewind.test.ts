import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { latin1ToBytes } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { entriesAfter, entriesInDoubt, rewindToIndex } from './rewind.ts';
import { TestMachine } from './testing/test-machine.ts';

const { InternalRaftRequest, PutRequest, AlarmAction, AlarmType } = etcdserverpb;
type Request = Partial<etcdserverpb.InternalRaftRequest>;

const clock = new NodeClock();
const put = (lease = 0n): Request => ({ put: PutRequest.create({ key: latin1ToBytes('k'), lease }) });
const grant: Request = { leaseGrant: { id: 7n, ttl: 60 } };
const alarm = (action: number): Request => ({ alarm: { action, memberId: 1n, alarm: AlarmType.NOSPACE } });
const [raise, disarm] = [alarm(AlarmAction.ACTIVATE), alarm(AlarmAction.DEACTIVATE)];

const stateOf = ({ store, lessor, alarms }: TestMachine) => [store.currentRevision, lessor.size, alarms.hasNoSpace];

/**
 * Applies all requests, but stores only the index of those `before`, as etcd 3.4 does. Returns the states before and
 * after a restart, and the entries in doubt.
 */
async function restart(before: readonly Request[], after: readonly Request[], firstKeptIndex = 1) {
  const header = etcdserverpb.RequestHeader.create({ id: 1n });
  const entries = [...before, ...after].map((request, i) => ({
    index: i + 1,
    term: 1,
    data: InternalRaftRequest.encode(InternalRaftRequest.create({ ...request, header })),
  }));
  const first = await TestMachine.open(clock);
  for (const entry of entries) first.applier.apply(entry);
  const { backend } = first;
  await backend.commit();
  Object.assign(backend, { consistentIndex: before.length });
  const later = entriesAfter(before.length, entries.slice(firstKeptIndex - 1), firstKeptIndex === 1);
  rewindToIndex(backend, later);
  const doubtful = [...entriesInDoubt(backend, later).keys()];
  const second = await TestMachine.open(clock, { backend });
  for (const entry of entries.slice(before.length)) second.applier.apply(entry);
  return [stateOf(first), stateOf(second), doubtful] as const;
}

const cases: readonly [string, before: Request[], after: Request[], firstKeptIndex?: number][] = [
  ['a put before the grant of its lease', [put()], [put(7n), grant]],
  ['a put during an alarm that has ended', [put(), raise], [put(), disarm], 2],
  ['a grant before an alarm', [put()], [grant, raise]],
  ['a second grant of a lease that has keys', [grant, put(7n)], [grant]],
  ['a second grant whose first entry is no longer in the log', [grant, put(7n)], [raise, grant], 3],
  ['an alarm whose first entry is no longer in the log', [raise, grant], [put(), raise], 3],
];
for (const [name, before, after, firstKeptIndex] of cases) {
  test(`a database of etcd 3.4 keeps its state if its last entries have ${name}`, async () => {
    const [expected, actual, doubtful] = await restart(before, after, firstKeptIndex);
    assert.deepEqual(actual, expected);
    assert.deepEqual(doubtful, []);
  });
}

const revoke: Request = { leaseRevoke: { id: 7n } };
const doubts: typeof cases = [
  ['a lease that is granted again', [grant, revoke], [put(7n), grant]],
  ['the end of an alarm whose first entry is no longer in the log', [put(), raise], [put(), disarm], 3],
  ['a revocation before an alarm', [grant, put()], [revoke, grant, raise], 3],
];
for (const [name, before, after, firstKeptIndex] of doubts) {
  test(`an entry that the log cannot decide is named: ${name}`, async () => {
    const [expected, actual, doubtful] = await restart(before, after, firstKeptIndex);
    assert.notDeepEqual(actual, expected);
    assert.deepEqual(doubtful, [3]);
  });
}
