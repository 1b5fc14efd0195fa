import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberInfo } from '@quorate/api';
import { hasServed } from './member.ts';
import {
  isHealthyForAdd,
  isHealthyForRemove,
  isReadyToAddVoter,
  isReadyToPromote,
  isReadyToRemove,
} from './reconfiguration.ts';

const memberOf = (id: number, isStarted: boolean, isLearner = false): MemberInfo => {
  return { id: BigInt(id), name: isStarted ? 'x' : '', peerUrls: [], clientUrls: [], isLearner };
};
const isMajority = (count: number, all: number) => 2 * count > all;

test('a change is allowed if the started or connected voters are a majority afterwards, whatever the learners do', () => {
  for (let voters = 1; voters <= 6; voters++) {
    for (let ready = 0; ready <= voters; ready++) {
      const learner = memberOf(99, true, true);
      const members = [...Array.from({ length: voters }, (_, i) => memberOf(i, i < ready)), learner];
      const mayGrow = isMajority(ready, voters + 1);
      const check = (actual: boolean, expected: boolean) => assert.equal(actual, expected, `${ready} of ${voters}`);
      check(isReadyToAddVoter(members), mayGrow || (voters === 1 && ready === 1));
      check(isHealthyForAdd(members, ready), mayGrow || voters === 1);
      check(isReadyToPromote(members), isMajority(ready + 1, voters + 1));
      check(isHealthyForRemove(members, ready), isMajority(ready - 1, voters - 1));
      check(isReadyToRemove(members, 0n), isMajority(Math.max(ready - 1, 0), voters - 1));
      check(isReadyToRemove(members, learner.id), true);
    }
  }
});

test('only a member with client URLs has served', () => {
  const member = memberOf(1, true);
  assert.deepEqual([undefined, member, { ...member, clientUrls: ['u'] }].map(hasServed), [false, false, true]);
});
