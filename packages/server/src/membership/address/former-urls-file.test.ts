import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk, SeededRandom, silentLogger } from '@quorate/base';
import { double } from '@quorate/base/testing';
import type { MemberInfo } from '@quorate/state-machine';
import { FormerUrlsFile } from './former-urls-file.ts';

/** A process advertises a URL, starts with the first list, and applies the others. A list has a letter for each URL. */
type Run = readonly [advertised: string, ...lists: string[]];

async function startsAtFormerUrl(runs: readonly Run[]): Promise<boolean> {
  const disk = new MemoryDisk();
  let isFormer = false;
  for (const [advertised, first = '', ...later] of runs) {
    let list = first;
    const cluster = { member: () => (list === '' ? undefined : double<MemberInfo>({ peerUrls: [...list] })) };
    const deps = { disk, cluster, logger: silentLogger, memberId: 1n };
    const file = new FormerUrlsFile(deps, { directory: '/member', advertisedUrls: [advertised] });
    await disk.makeDirectory('/member');
    await disk.syncDirectory('/');
    file.start();
    isFormer = await file.hasAdvertisedUrls();
    for (list of later) file.membershipChanged();
    await file.stop();
    disk.crash(new SeededRandom(1), 'synced');
  }
  return isFormer;
}

test('an address is a former one only if the list has replaced it while the member advertised it', async () => {
  const updated: Run = ['a', 'a', 'b'];
  const cases: Record<string, readonly [boolean, ...Run[]]> = {
    'the old flags after an update': [true, updated, ['a', 'b']],
    'a second start with the old flags': [true, updated, ['a', 'b'], ['a', 'b']],
    'an update in the first run': [true, ['a', '', 'a', 'b'], ['a', 'b']],
    'the new flags': [false, updated, ['b', 'b']],
    'the default of the flag': [false, updated, ['d', 'b']],
    'a new address without an update': [false, ['a', 'a'], ['b', 'a'], ['b', 'a']],
    'an update of a member that never advertised a listed URL': [false, ['d', 'a', 'b'], ['d', 'b']],
    'an added URL': [false, ['a', 'a', 'ab'], ['a', 'ab']],
    'a move back after the member has moved': [false, updated, ['b', 'b'], ['a', 'b']],
    'a move back after the autopilot has moved the member': [false, ['a', 'a'], ['b', 'a', 'b'], ['a', 'b']],
  };
  for (const [name, [expected, ...runs]] of Object.entries(cases))
    assert.equal(await startsAtFormerUrl(runs), expected, name);
});
