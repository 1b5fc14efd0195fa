import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type MvccStore, Quota } from '@quorate/state-machine';
import { AutopilotFixture, ownHash, store } from '../testing/autopilot-fixture.ts';

const voters = { quotaBytes: 1000, indexBytes: 1000 };

for (const [name, quotaBytes, limitBytes, inUseBytes, reason] of [
  ['whose smaller quota is too small', 100, 1000, 90, /quota of this member is only 100 B/],
  ['whose smaller memory is too small', 1000, 100, 90, /only 100 B of memory/],
  ['whose smaller limits hold the data', 500, 500, 90, undefined],
  ['that is as full as the voters', 1000, 1000, 1000, undefined],
] as const)
  test(`a learner ${name} ${reason ? 'stays a learner, and says why' : 'is promoted'}`, async () => {
    const backend = { ...store.backend, sizeInUse: () => inUseBytes };
    const filled = { ...store, backend } as MvccStore;
    const fixture = new AutopilotFixture('learner', 3, 0, {
      member: { voterLimits: () => voters, store: () => filled },
      deps: { quota: new Quota(() => 0, quotaBytes), index: { inUseBytes, historyBytes: 0, limitBytes } },
    });
    fixture.hashes = [ownHash, ownHash];
    fixture.getReady();
    await fixture.advance(10);
    assert.deepEqual([fixture.requests, fixture.isUsable], [reason ? [] : ['promote'], true]);
    if (reason) assert.match(String(fixture.warnings[0]?.reason), reason);
  });
