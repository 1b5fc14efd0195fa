import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk } from '@quorate/base';
import { double, ManualClock } from '@quorate/base/testing';
import { DirectoryMonitor, type DirectoryMonitorDeps } from './directory-monitor.ts';
import { GuardedDisk } from './guarded-disk.ts';

test('the monitor does not swallow what onFatal throws', async (t) => {
  const clock = new ManualClock();
  const defer = t.mock.method(clock, 'defer', (_: () => void) => {});
  const deps = double<DirectoryMonitorDeps>({
    clock,
    disk: {},
    directory: { layout: { root: '/data', lock: '/data/lock' }, isLockLost: async () => true },
    wal: { lastIndex: 1, findLostSegment: async () => undefined },
    onFatal(error: unknown) {
      throw error;
    },
  });
  new DirectoryMonitor(deps).start();
  for (let i = 0; i < 5; i++) await clock.advanceAsync(1_000);
  assert.equal(defer.mock.callCount(), 1);
  assert.throws(() => defer.mock.calls[0]?.arguments[0]?.(), { code: 'member/directory-lost' });
});

test('a member that has lost its directory changes no path, even if a later check would find nothing', async () => {
  const disk = new GuardedDisk(new MemoryDisk());
  const failures: unknown[] = [];
  let isLost = false;
  const deps = double<DirectoryMonitorDeps>({
    clock: new ManualClock(),
    disk,
    directory: { layout: { root: '/data', lock: '/data/lock' }, isLockLost: async () => isLost },
    wal: { lastIndex: 1, findLostSegment: async () => undefined },
    onFatal: (error: unknown) => failures.push(error),
  });
  const monitor = new DirectoryMonitor(deps);
  const lost = { code: 'member/directory-lost' };
  monitor.start();
  await disk.makeDirectory('/data');
  isLost = true;
  await assert.rejects(disk.removeAll('/data'), lost);
  isLost = false;
  await assert.rejects(disk.removeAll('/data'), lost);
  monitor.stop();
  await assert.rejects(disk.removeAll('/data'), lost);
  assert.deepEqual([await disk.exists('/data'), failures.length], [true, 1]);
});
