import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@quorate/base/testing';
import { DirectoryMonitor, type DirectoryMonitorDeps } from './directory-monitor.ts';

test('the monitor does not swallow what onFatal throws', async (t) => {
  const clock = new ManualClock();
  const defer = t.mock.method(clock, 'defer', (_: () => void) => {});
  const deps = {
    clock,
    disk: {},
    directory: { layout: { root: '/data', lock: '/data/lock' }, isLockLost: async () => true },
    wal: { lastIndex: 1, findLostSegment: async () => undefined },
    onFatal(error: unknown) {
      throw error;
    },
  };
  new DirectoryMonitor(deps as unknown as DirectoryMonitorDeps).start();
  for (let i = 0; i < 5; i++) await clock.advanceAsync(1_000);
  assert.equal(defer.mock.callCount(), 1);
  assert.throws(() => defer.mock.calls[0]?.arguments[0]?.(), { code: 'member/directory-lost' });
});
