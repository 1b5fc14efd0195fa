import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { LoadMember, MemberLoad } from '@quorate/api';
import { ClusterView, type MetricsDetails } from '@quorate/doctor';
import { listedMemberOf, reportedReading } from './reported-members.ts';

test('the page of a healthy member does not count a member whose disk hangs', () => {
  const reported = ['1', '2', '3'].map((id) => {
    const load = { leader: '1', ...(id === '3' && { isUnhealthy: true }) } as MemberLoad;
    const member: LoadMember = {
      id,
      name: id,
      isLearner: false,
      peerUrls: [],
      clientUrls: [],
      state: 'reporting',
      load,
    };
    return { member, now: reportedReading(member, load, {} as MetricsDetails) };
  });
  const members = reported.map(({ member }) => listedMemberOf(member));
  const responders = reported.map(({ now }) => ({ endpoint: `${now.id}`, isGiven: false, members, now, before: now }));
  assert.deepEqual(
    new ClusterView(responders, []).working.map(({ id }) => id),
    [1n, 2n],
  );
});
