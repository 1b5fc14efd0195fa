import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ComparingMember, compareMembers } from './compare-members.ts';
import { encodeInstanceMessage, type InstanceReport } from './instance-protocol.ts';

const instance = { origin: 'founded', id: '00000000000000a1' } as const;
const report = (changes: Partial<InstanceReport>): InstanceReport => ({
  ...{ clusterId: 7n, memberId: 2n, instance, standing: 'served', log: 'unknown', objects: false },
  ...{ hasCaughtUp: false, appliedIndex: 9, revision: 5, last: { index: 10, term: 3 } },
  ...changes,
});

/** The own log ends with entry 10 of term 3. */
function compare(others: Readonly<Record<string, InstanceReport | 'etcd' | 'silent'>>) {
  const own: ComparingMember = {
    memberId: 1n,
    clusterId: 7n,
    instance: { current: instance },
    revision: () => 5,
    lastEntry: () => ({ index: 10, term: 3 }),
    peerClient: {
      members: async () => ({ clusterId: 7n, members: [] }),
      async instance(url) {
        const other = others[url] ?? 'silent';
        if (other === 'silent') throw new Error('refused');
        return other === 'etcd' ? undefined : encodeInstanceMessage(other);
      },
    },
  };
  return compareMembers(own, Object.keys(others), 100);
}

test('a log is newer by its term first, and then by its last entry', async () => {
  for (const [index, term, age] of [
    [11, 3, 'newer'],
    [9, 4, 'newer'],
    [10, 3, 'equally new'],
    [99, 2, 'older'],
  ] as const) {
    const { evidence } = await compare({ a: report({ last: { index, term } }) });
    assert.ok(evidence.includes(`at a has revision 5, and its log is ${age}:`), evidence);
  }
});

test('the log of another history is neither newer nor older', async () => {
  for (const changes of [{ clusterId: 8n }, { instance: { ...instance, id: '00000000000000b2' } }]) {
    const { evidence } = await compare({ a: report({ ...changes, last: { index: 1, term: 1 } }) });
    assert.match(evidence, /of another history/);
    assert.doesNotMatch(evidence, /older/);
  }
});

test('a silent member and a member of etcd count as data of unknown age', async () => {
  const { evidence, respondingUrls } = await compare({ a: 'etcd', b: 'silent' });
  assert.deepEqual(respondingUrls, ['a']);
  assert.match(evidence, /at a responds, but does not tell.*No member responds at b, where the data may be newer/);
});
