import assert from 'node:assert/strict';
import { test } from 'node:test';
import { double, ManualClock } from '@quorate/base/testing';
import { makeConfig } from '../config/config.ts';
import { parseArguments } from '../config/parse.ts';
import type { Member } from '../member/member.ts';
import { AddressMonitor } from './address-monitor.ts';
import { RecordedLog } from './testing/observations.ts';

const advertised = 'http://10.0.0.1:2380';

function monitor(url = advertised, withoutPeers = false) {
  const [clock, logger] = [new ManualClock(), new RecordedLog()];
  const config = makeConfig(parseArguments([`--initial-advertise-peer-urls=${url}`]), { withoutPeers });
  const members: { id: bigint; name: string; peerUrls: string[] }[] = [];
  const member = { clock, logger, config, memberId: 1n, cluster: { members, member: () => members[0] } };
  const resolver = { resolve: async (host: string) => (host === 'alias' ? '10.0.0.1' : '10.0.0.9') };
  const warningsAfter = async (seconds: number, listed: string | undefined) => {
    members.splice(0, 1, ...(listed === undefined ? [] : [{ id: 1n, name: 'a', peerUrls: [listed] }]));
    await clock.advanceAsync(seconds * 1000);
    return logger.takeProblems().length;
  };
  return { clock, resolver, warningsAfter, addresses: new AddressMonitor(double<Member>(member), resolver) };
}

test('a member warns of each other URL in the member list at once, and again after a minute', async () => {
  const { warningsAfter } = monitor();
  const steps = [
    [10, advertised, 0],
    [10, undefined, 0],
    [10, 'http://alias:2380', 0],
    [2, 'http://former:2380', 1],
    [58, 'http://former:2380', 0],
    [2, 'http://former:2380', 1],
    [2, 'not a URL', 1],
    [2, advertised, 0],
    [2, 'not a URL', 1],
  ] as const;
  for (const [seconds, listed, warnings] of steps) assert.equal(await warningsAfter(seconds, listed), warnings, listed);
});

test('a member without a fixed peer port has no URL to compare', async () => {
  for (const { warningsAfter } of [monitor('http://10.0.0.1:0'), monitor(advertised, true)])
    assert.equal(await warningsAfter(10, 'http://former:2380'), 0);
});

test('a member that stops during a lookup does not warn', async () => {
  const { clock, resolver, addresses, warningsAfter } = monitor();
  resolver.resolve = async () => {
    addresses.close();
    return '10.0.0.9';
  };
  assert.deepEqual([await warningsAfter(2, 'http://former:2380'), clock.timerCount], [0, 0]);
});
