import assert from 'node:assert/strict';
import { test } from 'node:test';
import { restartCode } from '@quorate/autopilot';
import { CodedError, silentLogger } from '@quorate/base';
import { type MemberConfig, makeConfig, parseArguments } from '../parts.ts';
import type { RunningMember, StartOptions } from './running-member.ts';
import { superviseMember } from './supervise-member.ts';

test('a member that fails before it is ready neither forms nor forces a cluster at its next start', async () => {
  const starts: unknown[] = [];
  const start = async ({ autopilot, forceNewCluster }: MemberConfig, { onReady }: StartOptions) => {
    if (starts.push([autopilot?.hasRun, forceNewCluster]) === 1) throw new CodedError(restartCode, 'no directory');
    const member = { memberId: 7n } as RunningMember;
    onReady?.(member);
    return member;
  };
  const config = makeConfig(parseArguments(['--autopilot', '--force-new-cluster']));
  const member = await superviseMember(start, config, { logger: silentLogger, onFatal: assert.ifError });
  assert.equal(member.memberId, 7n);
  assert.deepEqual(starts, [
    [undefined, true],
    [true, false],
  ]);
});
