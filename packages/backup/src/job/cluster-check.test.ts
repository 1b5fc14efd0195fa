import assert from 'node:assert/strict';
import { test } from 'node:test';
import { double, ManualClock } from '@quorate/base/testing';
import { ClusterCheck } from './cluster-check.ts';
import type { ClusterReads } from './cluster-reads.ts';
import { Scope } from './scope.ts';
import { isTimelineEnd } from './timeline-end.ts';

const same = { clusterId: 'aa', member: '1', revision: 5, raftTerm: 2, instance: 'one', raftIndex: 15, corrupt: [] };
const position = { revision: 4, sum: 0, raftTerm: 2, indexLead: 10 };

test('a cluster continues a timeline only if its ids are the saved ones and none of its numbers is lower', async () => {
  for (const [change, expected] of [
    [{}, 'continued after 0 ms'],
    [{ instance: undefined, corrupt: ['2'] }, 'continued after 0 ms'],
    [{ clusterId: 'bb' }, 'other after 0 ms'],
    [{ clusterId: 'bb', instance: 'two' }, 'other after 0 ms'],
    [{ instance: 'two' }, 'restored after 0 ms'],
    [{ revision: 4 }, 'restored after 0 ms'],
    [{ raftTerm: 1 }, 'restored after 0 ms'],
    [{ raftIndex: 14 }, 'restored after 200 ms'],
    [{ revision: 4, corrupt: ['1'] }, 'backup/corrupt after 0 ms'],
    [{ corrupt: ['0'] }, 'backup/corrupt after 0 ms'],
  ] as const) {
    const clock = new ManualClock({ turns: 'automatic' });
    const read = async () => ({ ...same, ...change });
    const reads = double<ClusterReads>({ head: read, status: read, endpointKind: async () => 'member' });
    const check = new ClusterCheck({ reads, scope: new Scope(clock), known: () => ({ ...same, position }) });
    const verdict = check
      .checkAll()
      .then(
        () => 'continued',
        (error) => (isTimelineEnd(error) ? error.data : error.code),
      )
      .then((text) => `${text} after ${clock.nowMs()} ms`);
    await clock.advanceAsync(0);
    await clock.advanceAsync(1000);
    assert.equal(await verdict, expected, JSON.stringify(change));
  }
});
